// The state that all views share. The server's feed (live.ts) or a saved report writes it, and views only read it. A
// saved report is the console as one HTML file, with its data embedded (runtime/web/report.ts).

import { computed, signal } from "@preact/signals";
import type { StatusEvent } from "../../model/status/schema.ts";
import type { SessionInfo, Snapshot } from "../../web/contract.ts";

/** Whether the page shows the present. */
export type Freshness =
  | { readonly state: "connecting" }
  | { readonly state: "live"; readonly node: string }
  | { readonly state: "stale"; readonly title: string; readonly reason: string }
  | { readonly state: "report" };

export const freshness = signal<Freshness>({ state: "connecting" });
/** Undefined in a report. */
export const session = signal<SessionInfo | undefined>(undefined);
export const snapshot = signal<Snapshot | undefined>(undefined);
/** The latest events that the server has pushed since the page opened, oldest first. */
export const liveEvents = signal<readonly StatusEvent[]>([]);

export const isAdministrator = computed(() => session.value?.viewer.role === "administrator");
/** Changes with the configuration. A key for `useQuery`. */
export const configurationVersion = computed(() => {
  const version = snapshot.value?.status.version;
  return `${version?.adminEpoch}.${version?.epoch}`;
});
/** Changes with the configuration and with the status section. A key for `useQuery`. */
export const cibVersion = computed(() => `${configurationVersion.value}.${snapshot.value?.status.version.numUpdates}`);

// Messages about remote nodes between their owners and the coordinator.

import type { Infer } from "../wire/fields.ts";
import type { leaseMessageSchemas, remoteOrderSchema, remoteReportSchemas, sessionSchema } from "../wire/members.ts";

/** The meta attribute that gives the start or arrival of a connection its epoch. */
export const EPOCH_META = "systole_epoch";

/** The meta attribute that gives it the detection time, before any monitor does. */
export const DETECTION_META = "systole_detection_ms";

/** For a connection without a monitor. */
export const DEFAULT_DETECTION_MS = 30_000;

/** The ids of a new owner's results start above this. The history that it inherits is renumbered to stay below. */
export const INHERITED_CALL_IDS = 100;

/** Names one member's ownership of a remote node. The epoch takes the place of a member's incarnation. */
export interface Session extends Infer<typeof sessionSchema> {}

export type RemoteOrder = Infer<typeof remoteOrderSchema>;

/** Repeated in each view, like results. */
export type RemoteReport = Infer<(typeof remoteReportSchemas)[number]>;

/** Between the member that fences a remote node by its watchdog, and each member of its view. */
export type LeaseMessage = Infer<(typeof leaseMessageSchemas)[number]>;

type Agent = { readonly [Part in "class" | "provider" | "type"]?: string | undefined };

export function isConnection({ class: agentClass, provider, type }: Agent): boolean {
  return agentClass === "ocf" && provider === "pacemaker" && type === "remote";
}

// Reads the cluster status once or continuously, and rates it for monitoring systems.

import { setTimeout as sleep } from "node:timers/promises";
import { withRedactedAttributes } from "../../model/status/attributes.ts";
import { type Finding, findingsOf, silentSlots } from "../../model/status/check.ts";
import type { ClusterStatus, StatusEvent } from "../../model/status/schema.ts";
import { SystoleError } from "../../os/errors.ts";
import type { ApiClient } from "../connection.ts";
import { readStatus } from "../read-status.ts";
import { statusOfReport } from "../status-of-report.ts";

const RECENT_EVENTS = 20;
/** Monitoring systems give a check 10 seconds or more. */
const CHECK_TIMEOUT_MS = 8_000;
const MIN_REFRESH_MS = 100;
/** The status contains ages, so it is refreshed even without a change. */
const MAX_REFRESH_MS = 2_000;

/** The status with the most recent events. Secret attribute values are redacted. */
export async function statusWithEvents(client: ApiClient): Promise<ClusterStatus> {
  return withEvents(client, await client.subscribe(RECENT_EVENTS, () => {}));
}

async function withEvents(client: ApiClient, events: readonly StatusEvent[]): Promise<ClusterStatus> {
  const status = await readStatus(client);
  return { ...status, nodes: status.nodes.map(withRedactedAttributes), events: [...events] };
}

export interface WatchOptions {
  readonly signal: AbortSignal;
  /** Called with the most recent events, then with each new one. */
  readonly onEvent?: (event: StatusEvent) => void;
  /** Called at once and after each change. */
  readonly onStatus?: (status: ClusterStatus) => void;
}

/** Resolves when `signal` aborts. @throws SystoleError `connection-lost` */
export async function watchStatus(client: ApiClient, { signal, onEvent, onStatus }: WatchOptions): Promise<void> {
  let events: readonly StatusEvent[] = [];
  let changed = new AbortController();
  let closeCause: string | undefined;
  events = await client.subscribe(RECENT_EVENTS, (push) => {
    if (push.push === "event") {
      events = [...events.slice(1 - RECENT_EVENTS), push.event];
      onEvent?.(push.event);
    }
    changed.abort();
  });
  for (const event of events) onEvent?.(event);
  const wake = (): void => changed.abort();
  signal.addEventListener("abort", wake, { once: true });
  void client.closed.then((cause) => {
    closeCause = cause;
    wake();
  });
  while (!signal.aborted) {
    if (closeCause !== undefined) throw new SystoleError("connection-lost", `${closeCause} "systole status" tries again.`);
    changed = new AbortController();
    onStatus?.(await withEvents(client, events));
    await sleep(MIN_REFRESH_MS);
    // Rejects only on abort.
    await sleep(MAX_REFRESH_MS - MIN_REFRESH_MS, undefined, { signal: changed.signal }).catch(() => {});
  }
}

export interface StatusCheck {
  readonly status: ClusterStatus;
  /** Most severe first. */
  readonly findings: readonly Finding[];
}

export async function checkStatus(client: ApiClient): Promise<StatusCheck> {
  const status = await readStatus(client, CHECK_TIMEOUT_MS);
  const findings = findingsOf(status);
  if (findings[0]?.level === 2 || silentSlots(status).length === 0) return { status, findings };
  // The whole CIB and the scheduler are costly, and most checks need neither.
  const { dueReplicas } = await import("./due-replicas.ts");
  const report = await client.call("status", {}, { timeoutMs: CHECK_TIMEOUT_MS });
  const current = statusOfReport(report);
  return { status: current, findings: [...findingsOf(current), ...dueReplicas(report.cib, current)] };
}

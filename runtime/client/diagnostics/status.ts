// Reads the cluster status once or continuously, and rates it for monitoring systems.

import { withRedactedAttributes } from "../../model/status/attributes.ts";
import { type Finding, findingsOf, silentSlots } from "../../model/status/check.ts";
import type { ClusterStatus, StatusEvent } from "../../model/status/schema.ts";
import { SystoleError } from "../../os/errors.ts";
import type { Push } from "../../protocol/control/schema.ts";
import type { Connection } from "../connection.ts";
import { readStatus, withAssessment } from "../read-status.ts";
import { watch } from "../watch.ts";

const RECENT_EVENTS = 20;
/** Monitoring systems give a check 10 seconds or more. */
const CHECK_TIMEOUT_MS = 8_000;
const MIN_REFRESH_MS = 100;

/** The status with the most recent events. Secret attribute values are redacted. */
export async function statusWithEvents(connection: Connection): Promise<ClusterStatus> {
  return withEvents(connection, await connection.subscribe(RECENT_EVENTS, () => {}));
}

async function withEvents(connection: Connection, events: readonly StatusEvent[]): Promise<ClusterStatus> {
  const status = await readStatus(connection);
  return { ...status, nodes: status.nodes.map(withRedactedAttributes), events: [...events] };
}

export interface WatchOptions {
  readonly signal: AbortSignal;
  /** Called with the most recent events, then with each new one. */
  readonly onEvent?: (event: StatusEvent) => void;
  /** Called at once, after each change, and at least every few seconds. */
  readonly onStatus?: (status: ClusterStatus) => void;
}

/** Resolves when `signal` aborts. @throws SystoleError `connection-lost` */
export async function watchStatus(connection: Connection, { signal, onEvent, onStatus }: WatchOptions): Promise<void> {
  let events: readonly StatusEvent[] = [];
  let closeCause: string | undefined;
  void connection.closed.then((cause) => {
    closeCause = cause;
  });
  const onPush = (push: Push): void => {
    if (push.push !== "event") return;
    events = [...events.slice(1 - RECENT_EVENTS), push.event];
    onEvent?.(push.event);
  };
  events = await connection.subscribe(RECENT_EVENTS, onPush, signal);
  for (const event of events) onEvent?.(event);
  for await (const _ of watch(connection, {
    timeoutMs: Number.POSITIVE_INFINITY,
    signal,
    throttleMs: MIN_REFRESH_MS,
  })) {
    if (signal.aborted) return;
    if (closeCause !== undefined)
      throw new SystoleError("connection-lost", `${closeCause} "systole status" tries again.`);
    onStatus?.(await withEvents(connection, events));
  }
}

export interface StatusCheck {
  readonly status: ClusterStatus;
  /** Most severe first. */
  readonly findings: readonly Finding[];
}

export async function checkStatus(connection: Connection): Promise<StatusCheck> {
  const first = await readStatus(connection, CHECK_TIMEOUT_MS);
  // The assessment can only turn OK into WARNING.
  const status = findingsOf(first).length === 0 ? await withAssessment(connection, first) : first;
  const findings = findingsOf(status);
  if (findings[0]?.level === 2 || silentSlots(status).length === 0) return { status, findings };
  // The whole CIB and the scheduler are costly, and most checks need neither.
  const { dueReplicas } = await import("./due-replicas.ts");
  const { statusOfReport } = await import("../status-of-report.ts");
  const report = await connection.call("status", {}, { timeoutMs: CHECK_TIMEOUT_MS });
  const current = statusOfReport(report);
  return { status: current, findings: [...findingsOf(current), ...dueReplicas(report.cib, current)] };
}

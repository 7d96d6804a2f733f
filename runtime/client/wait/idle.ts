// Waits until the cluster has nothing left to do, whoever has caused the work.

import { scheduleOptionsAt } from "../../advice/schedule-options.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { isPartialView } from "../../model/acl/partial.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { schedule } from "../../services/scheduler/mod.ts";
import type { Connection } from "../connection.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";
import { watch } from "../watch.ts";
import { outsideFailureLoops } from "./repeated-failures.ts";
import { snapshotOf } from "./snapshot.ts";
import { isWork, STABLE_MS } from "./verdict.ts";

const THROTTLE_MS = 100;
/** How long a cluster that was never seen busy must stay idle: the time that a change needs to reach the nodes. */
const CONFIRMATION_MS = 250;

const ALL = (_resource: string): boolean => true;

/** The actions that the scheduler wants for this CIB, and that can run. */
export function plannedWork(cib: Element, epochMs: number, isAwaited = ALL): string[] {
  return schedule(cib, scheduleOptionsAt(epochMs))
    .graph.synapses.map(({ action }) => action)
    .filter((action) => action.kind !== "pseudo" && (isWork(action) || action.operation === "stonith"))
    .filter(({ primitive }) => primitive === undefined || isAwaited(primitive.id))
    .map(({ operationKey, node }) => `${operationKey} on ${node}`);
}

/** What keeps the cluster from being idle. The report should have been requested with `pending`. */
export function pendingWork(report: StatusReport, isAwaited = ALL): string[] {
  const { cib, epochMs, standing, pending, fencingHistory } = report;
  if (standing?.established !== true) return ["forming the cluster"];
  return [
    ...(pending?.complete === false ? ["waiting for the state of another node"] : []),
    ...fencingHistory.filter(({ state }) => state === "pending").map(({ target }) => `fencing of ${target}`),
    ...(pending?.resources ?? []).filter(isAwaited).map((resource) => `an operation of ${resource}`),
    ...(isPartialView(cib) ? [] : plannedWork(cib, epochMs, isAwaited)),
  ];
}

interface IdleOptions {
  readonly signal?: AbortSignal;
  /** The caller's request may have started a service just now. */
  readonly wasBusy?: boolean;
  readonly ignoresFailureLoops?: boolean;
  /** Gets each CIB, and ends the wait by throwing. */
  readonly check?: (cib: Element) => void;
}

/** Resolves to what is still pending at the timeout; to nothing once the cluster is idle. */
export async function awaitIdle(
  connection: Connection,
  timeoutMs: number,
  { signal, wasBusy, ignoresFailureLoops, check }: IdleOptions = {},
): Promise<string[]> {
  let work: string[] = [];
  let quietMs = wasBusy ? STABLE_MS : CONFIRMATION_MS;
  let dueAtMs: number | undefined;
  for await (const _ of watch(connection, { timeoutMs, signal, throttleMs: THROTTLE_MS, dueAtMs: () => dueAtMs })) {
    const askedMs = performance.now();
    const report = await connection.call("status", { pending: true }, { timeoutMs: QUERY_TIMEOUT_MS });
    check?.(report.cib);
    work = pendingWork(report, ignoresFailureLoops ? outsideFailureLoops(snapshotOf(report.cib, report.epochMs)) : ALL);
    // If ACLs hide a part of the CIB, there is no plan, and the pause between two operations looks idle. Wait longer.
    if (isPartialView(report.cib)) quietMs = STABLE_MS;
    // The cluster counts as idle once it has had no work for `quietMs`. Any work restarts that period.
    if (work.length > 0) [quietMs, dueAtMs] = [STABLE_MS, undefined];
    else if (dueAtMs === undefined) dueAtMs = performance.now() + quietMs;
    else if (askedMs >= dueAtMs) break;
  }
  return work;
}

// Compares the recorded durations of a primitive's operations with their timeouts.

import type { Element } from "../../kernel/cib/element.ts";
import { baseId } from "../../model/cib/resources.ts";
import { nodeStates } from "../../model/cib/status-section.ts";
import { historiesOf } from "../../model/history/entries.ts";
import type { StatusEvent } from "../../model/status/schema.ts";
import type { OperationDetails } from "./details.ts";

/** Beyond this share of its timeout, an operation may time out on a busy node. */
const NEAR_TIMEOUT = 0.75;

export interface Run {
  readonly resource: string;
  readonly operation: string;
  readonly intervalMs: number;
  readonly node: string;
  readonly epochMs: number;
  readonly durationMs: number;
}

export interface TimedOperation extends OperationDetails {
  readonly resource: string;
  /** Absent if no run is recorded. */
  readonly recorded?: {
    readonly runs: number;
    readonly latest: Run;
    readonly slowest: Run;
    /** How the slowest run compares with the present timeout. */
    readonly margin: "ample" | "near" | "exceeded";
  };
}

type OperationEvent = Pick<StatusEvent, "code" | "epochMs" | "node" | "resource" | "durationMs">;

/**
 * The recorded runs of these primitives, from two sources. The events have every start and stop, but no monitors. The
 * status section has the last result of each operation on each node.
 */
export function recordedRuns(cib: Element, events: readonly OperationEvent[], ids: ReadonlySet<string>): Run[] {
  const logged = events.flatMap(({ code, epochMs, node, resource = "", durationMs }): Run[] => {
    const operation = /^(start|stop|promote|demote)-(?:done|failed)$/.exec(code)?.[1];
    if (operation === undefined || node === undefined || durationMs === undefined) return [];
    return [{ resource: baseId(resource), operation, intervalMs: 0, node, epochMs, durationMs }];
  });
  const known = new Set(logged.map(keyOf));
  const all = [...logged, ...runsInStatus(cib, ids).filter((run) => !known.has(keyOf(run)))];
  return all.filter(({ resource }) => ids.has(resource));
}

function keyOf({ resource, operation, node }: Run): string {
  return `${resource} ${operation} ${node}`;
}

function runsInStatus(cib: Element, ids: ReadonlySet<string>): Run[] {
  const runs = new Map<string, Run>();
  for (const state of nodeStates(cib)) {
    const node = state.attributes["uname"] ?? "";
    for (const history of historiesOf(state)) {
      const resource = baseId(history.attributes["id"] ?? "");
      if (!ids.has(resource)) continue;
      for (const { attributes } of history.children) {
        const { operation = "", interval = "0", "exec-time": took, "last-rc-change": changed = "0" } = attributes;
        const durationMs = Number(took);
        const epochMs = Number(changed) * 1_000;
        // A pending operation has no duration yet.
        if (attributes["op-status"] === "-1" || !Number.isFinite(durationMs + epochMs)) continue;
        // The entry of a healthy recurring monitor can have 0 here, which is not a measurement.
        if (operation === "monitor" && durationMs === 0) continue;
        // A failure is stored twice, with one call id.
        const key = `${node} ${history.attributes["id"]} ${attributes["call-id"]}`;
        runs.set(key, { resource, operation, intervalMs: Number(interval), node, epochMs, durationMs });
      }
    }
  }
  return [...runs.values()];
}

export function timedOperation(resource: string, operation: OperationDetails, all: readonly Run[]): TimedOperation {
  const { name, intervalMs, timeoutMs } = operation;
  const runs = all.filter(
    (run) => run.resource === resource && run.operation === name && run.intervalMs === intervalMs,
  );
  if (runs.length === 0) return { ...operation, resource };
  const latest = runs.reduce((a, b) => (b.epochMs >= a.epochMs ? b : a));
  const slowest = runs.reduce((a, b) => (b.durationMs > a.durationMs ? b : a));
  const share = slowest.durationMs / timeoutMs;
  const margin = share >= 1 ? "exceeded" : share >= NEAR_TIMEOUT ? "near" : "ample";
  return { ...operation, resource, recorded: { runs: runs.length, latest, slowest, margin } };
}

// Counts and durations of fences and operations since this node started, for the metrics. The number of series does not
// grow with the number of resources.

import type { ResourceIdentity } from "../../services/calls.ts";
import type { FenceRecord } from "../../services/fencer/types.ts";
import type { OperationResult } from "../../services/operation.ts";

/** The upper bounds of the buckets, from a quick monitor to the recovery of a database. */
export const BUCKETS_MS: readonly number[] = [10, 100, 500, 1_000, 5_000, 20_000, 60_000, 300_000];
/** Further agents are counted together, as "other". */
export const MAX_AGENTS = 32;

/** `confirmed`: an operator has confirmed that the node is off. */
export const FENCE_RESULTS = ["done", "failed", "confirmed"] as const;
export type FenceResult = (typeof FENCE_RESULTS)[number];

export class Histogram {
  /** Cumulative, one for each of BUCKETS_MS. */
  readonly buckets = BUCKETS_MS.map((boundMs) => ({ boundMs, count: 0 }));
  count = 0;
  sumMs = 0;

  add(durationMs: number): void {
    for (const bucket of this.buckets) if (durationMs <= bucket.boundMs) bucket.count += 1;
    this.count += 1;
    this.sumMs += durationMs;
  }
}

/** The part of `Statistics` that is sent to the thread that renders the metrics. */
export type Counts = Pick<Statistics, "operations" | "fences" | "fenceDurations">;

export class Statistics {
  /** By agent, then by operation. */
  readonly operations = new Map<string, Map<string, Histogram>>();
  /** By the fenced node, then by result. */
  readonly fences = new Map<string, Map<FenceResult, number>>();
  readonly fenceDurations = { done: new Histogram(), failed: new Histogram() } as const;
  readonly #counted = new WeakSet<FenceRecord>();
  #lastCallId = 0;

  /**
   * Counts an operation once, although its result is reported again to each new coordinator. A recurring monitor has a
   * result only when its outcome changes, so its runs are counted through `add`.
   */
  addResult({ operation, callId, status, execTimeMs }: OperationResult): void {
    if (callId <= this.#lastCallId) return;
    this.#lastCallId = callId;
    if (status === "cancelled" || operation.intervalMs > 0) return;
    this.add(operation.resource, operation.action === "monitor" ? "probe" : operation.action, execTimeMs);
  }

  add(resource: ResourceIdentity, operation: string, durationMs: number): void {
    const name = [resource.class, resource.provider, resource.type].filter((part) => part !== undefined).join(":");
    const agent = this.operations.has(name) || this.operations.size < MAX_AGENTS ? name : "other";
    const byOperation = this.operations.get(agent) ?? new Map<string, Histogram>();
    const histogram = byOperation.get(operation) ?? new Histogram();
    this.operations.set(agent, byOperation.set(operation, histogram));
    histogram.add(durationMs);
  }

  /** Counts new records. A joining node receives older records, which must not look like new fences. */
  addFences(history: readonly FenceRecord[], startedEpochMs: number): void {
    for (const record of history) {
      const { target, action, state, epochMs, durationMs = 0, cause } = record;
      if (state === "pending" || action === "on" || epochMs < startedEpochMs || this.#counted.has(record)) continue;
      this.#counted.add(record);
      const result = cause?.code === "confirmed" ? "confirmed" : state;
      const byResult = this.fences.get(target) ?? new Map<FenceResult, number>();
      this.fences.set(target, byResult.set(result, (byResult.get(result) ?? 0) + 1));
      if (result !== "confirmed") this.fenceDurations[result].add(durationMs);
    }
  }
}

// Reports the results of operations: numbers each result, adds it to the resource's history, and keeps it until a
// coordinator acknowledges that it is committed.

import type { ResourceIdentity } from "../calls.ts";
import { isActive } from "../controller/status/history.ts";
import { hasNotRun, type Operation, type OperationResult } from "../operation.ts";
import { identityIn } from "../start-records/reported.ts";
import type { ExecutorConfig, ExecutorEffect } from "./contract.ts";
import { isRecorded, recordResult, withDoubt, withNotes } from "./history.ts";
import type { ExitStatus } from "./ocf.ts";
import { ServiceProgress } from "./progress.ts";
import type { ResourceState } from "./resource-state.ts";

/** The most results that are kept for resending. Beyond that, the oldest are dropped. */
export const MAX_UNACKNOWLEDGED_RESULTS = 8192;

interface RunTimes {
  readonly startedMs: number;
  readonly execTimeMs: number;
  readonly queueTimeMs: number;
}

export class Results {
  /** The wall clock minus the executor's monotonic clock. */
  epochOffsetMs = 0;
  readonly #config: ExecutorConfig;
  readonly #emit: (effect: ExecutorEffect) => void;
  /** The results that no coordinator has acknowledged, by their `callId`, oldest first. */
  readonly #unacknowledged = new Map<number, OperationResult>();
  readonly #unobserved: Map<string, ResourceIdentity>;
  readonly #progress: ServiceProgress;
  #lastId: number;

  constructor(config: ExecutorConfig, emit: (effect: ExecutorEffect) => void) {
    this.#config = config;
    this.#emit = emit;
    this.#lastId = config.lastResultId ?? 0;
    this.#unobserved = new Map(config.recorded?.map((resource) => [resource.id, resource]));
    this.#progress = new ServiceProgress(config.recorded);
  }

  /** The resources that may be running but have no history, as after a cleanup or a restart of the node. */
  get unobserved(): ReadonlyMap<string, ResourceIdentity> {
    return this.#unobserved;
  }

  get unacknowledgedOperations(): readonly Operation[] {
    return [...this.#unacknowledged.values()].map(({ operation }) => operation);
  }

  isUnacknowledged(transitionKey: string): boolean {
    for (const result of this.#unacknowledged.values())
      if (result.operation.transitionKey === transitionKey) return true;
    return false;
  }

  report(state: ResourceState, operation: Operation, { doubt, ...exit }: ExitStatus, times: RunTimes): void {
    this.#lastId += 1;
    const result: OperationResult = {
      operation: withDoubt(withNotes(this.#progress.follow(operation, exit), state.notes), doubt),
      node: this.#config.self,
      incarnation: this.#config.incarnation,
      callId: this.#lastId,
      ...exit,
      startedEpochMs: Math.max(0, times.startedMs + this.epochOffsetMs),
      execTimeMs: times.execTimeMs,
      queueTimeMs: times.queueTimeMs,
    };

    if (!hasNotRun(result)) {
      state.history = recordResult(state.history, result, this.#config.name, this.#config.digest);
      if (isRecorded(operation)) this.#unobserved.delete(state.id);
    }

    this.#unacknowledged.set(result.callId, result);
    if (this.#unacknowledged.size > MAX_UNACKNOWLEDGED_RESULTS) {
      const oldest = this.#unacknowledged.keys().next();
      if (!oldest.done) this.#unacknowledged.delete(oldest.value);
    }
    this.#emit({ type: "operation-result", result });
  }

  /** Reports a result for which the operation did not have to run, or could not. */
  reportWithoutRun(state: ResourceState, operation: Operation, exit: ExitStatus, nowMs: number): void {
    this.report(state, operation, exit, { startedMs: nowMs, execTimeMs: 0, queueTimeMs: 0 });
  }

  acknowledge(callId: number): void {
    this.#unacknowledged.delete(callId);
  }

  resend(): void {
    for (const result of this.#unacknowledged.values()) this.#emit({ type: "operation-result", result });
  }

  dropUnacknowledged(resource: string): void {
    for (const [callId, result] of [...this.#unacknowledged]) {
      if (result.operation.resource.id === resource) this.#unacknowledged.delete(callId);
    }
  }

  /** Deletes a resource's history. If the history showed it as active, the resource becomes unobserved. */
  clearHistory(state: ResourceState): void {
    if (state.history !== undefined && isActive(state.history))
      this.#unobserved.set(state.id, identityIn(state.history));
    state.history = undefined;
  }

  /** Forgets an unobserved resource, because an operator has declared that it does not run here. */
  release(resource: string): void {
    this.#unobserved.delete(resource);
    this.#progress.forget(resource);
  }
}

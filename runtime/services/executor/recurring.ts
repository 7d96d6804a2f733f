// Begins and ends recurring operations, which are usually monitors. timetable.ts decides when each run is due.
//
// The coordinator waits for the first result of a recurring operation. So each one reports a first result, even if it
// is cancelled before it has run.

import { type Operation, sameParameters } from "../operation.ts";
import { expectedRc, forgetOperation } from "./history.ts";
import { dropQueuedRecurring, MAX_QUEUED, type Recurring, type ResourceState } from "./resource-state.ts";
import type { Results } from "./results.ts";
import { ENDED_BEFORE } from "./rules.ts";
import type { Observation } from "./run.ts";
import { periodMs, type Timetable } from "./timetable.ts";

export class RecurringOperations {
  readonly #timetable: Timetable;
  readonly #results: Results;

  constructor(timetable: Timetable, results: Results) {
    this.#timetable = timetable;
    this.#results = results;
  }

  /** Schedules a recurring operation, in place of any with the same key. */
  accept(state: ResourceState, operation: Operation, nowMs: number): void {
    const replaced = state.recurring.get(operation.operationKey)?.operation ?? operation;
    this.cancel(state, operation.operationKey, nowMs);

    const recurring: Recurring = { operation, dueMs: nowMs, last: undefined };
    state.recurring.set(operation.operationKey, recurring);
    this.#timetable.schedule(recurring, nowMs + operation.startDelayMs);

    const observed = reusableObservation(state, operation, nowMs);
    if (observed === undefined || !sameParameters(replaced.parameters, operation.parameters)) return;

    // The observation counts as the first run, which saves a call after each start.
    this.#timetable.schedule(recurring, observed.atMs + operation.intervalMs);
    this.#timetable.recheck(state, nowMs);
    recurring.last = { rc: observed.rc, status: "done", reason: "" };
    this.#results.reportWithoutRun(state, operation, recurring.last, nowMs);
  }

  /** Queues a run that is due, and returns true. If the resource's queue is full, skips this run. */
  tryEnqueue(state: ResourceState, recurring: Recurring, nowMs: number): boolean {
    const { operation } = recurring;
    if (state.queue.length >= MAX_QUEUED) {
      this.#timetable.schedule(recurring, nowMs + periodMs(operation));
      return false;
    }

    state.queue.push({ operation, arrivedMs: nowMs, recurring: true });
    return true;
  }

  /** Ends one recurring operation, and removes it from the history. */
  cancel(state: ResourceState | undefined, operationKey: string, nowMs: number): void {
    if (state === undefined || !state.recurring.has(operationKey)) return;

    this.end(state, nowMs, operationKey);
    if (state.history !== undefined) state.history = forgetOperation(state.history, operationKey);
  }

  /** Ends the recurring operation with this key, or without a key all of the resource's. */
  end(state: ResourceState, nowMs: number, operationKey?: string): void {
    for (const [key, recurring] of [...state.recurring]) {
      if (operationKey !== undefined && operationKey !== key) continue;
      state.recurring.delete(key);
      this.#timetable.remove(recurring);
      if (recurring.last === undefined) this.#results.reportWithoutRun(state, recurring.operation, ENDED_BEFORE, nowMs);
    }
    dropQueuedRecurring(state, operationKey);
  }
}

/** The resource's last observed state, if it can serve as the first result of this monitor. */
function reusableObservation(state: ResourceState, operation: Operation, nowMs: number): Observation | undefined {
  const { observed } = state;
  if (observed === undefined) return undefined;

  const isFresh = nowMs - observed.atMs < operation.intervalMs;
  const mayChange = state.running !== undefined || state.queue.length > 0;
  const needsOwnRun = operation.startDelayMs > 0 || "OCF_CHECK_LEVEL" in operation.parameters;
  return isFresh && !mayChange && !needsOwnRun && observed.rc === expectedRc(operation) ? observed : undefined;
}

// Tracks the busy resources: those with a running, queued or aborted operation. With hundreds of them, a step of the
// executor visits only those that have changed, unless a deadline is due.

import { isIdle, type ResourceState } from "./resource-state.ts";

/** With at most this many busy resources, every step visits them all. */
export const FEW_BUSY = 32;

export class BusyResources {
  readonly #all = new Set<ResourceState>();
  /** The resources that have changed since the last visit. */
  readonly #dirty = new Set<ResourceState>();
  #dueMs = Number.POSITIVE_INFINITY;

  get all(): ReadonlySet<ResourceState> {
    return this.#all;
  }

  /** A lower bound for the next deadline. */
  get dueMs(): number {
    return this.#dueMs;
  }

  markDirty(state: ResourceState): void {
    this.#all.add(state);
    this.#dirty.add(state);
  }

  /** Calls `attend` for each resource that may have work to do. */
  visit(nowMs: number, attend: (state: ResourceState) => void): void {
    const isAll = this.#all.size <= FEW_BUSY || this.#dueMs <= nowMs;
    let dueMs = isAll ? Number.POSITIVE_INFINITY : this.#dueMs;
    for (const state of isAll ? this.#all : this.#dirty) {
      attend(state);
      const { running, otherCall } = state;
      if (running !== undefined) dueMs = Math.min(dueMs, running.run.deadlineMs, running.pauseUntilMs ?? dueMs);
      if (otherCall !== undefined) dueMs = Math.min(dueMs, otherCall.untilMs);
      if (isIdle(state)) this.#all.delete(state);
    }
    if (this.#dirty.size > 0) this.#dirty.clear();
    this.#dueMs = dueMs;
  }
}

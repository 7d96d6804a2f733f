// The set of resources with a running, queued or aborted operation. With hundreds of them, a step visits only those that changed.

import { isIdle, type Managed } from "./managed.ts";

/** Up to this many are all visited in every step. */
export const FEW_BUSY = 32;

export class Busy {
  readonly #all = new Set<Managed>();
  /** Changed since the last visit. */
  readonly #stirred = new Set<Managed>();
  #dueMs = Number.POSITIVE_INFINITY;

  get all(): ReadonlySet<Managed> {
    return this.#all;
  }

  /** A lower bound for the next deadline. */
  get dueMs(): number {
    return this.#dueMs;
  }

  stir(managed: Managed): void {
    this.#all.add(managed);
    this.#stirred.add(managed);
  }

  /** Calls `attend` for each resource that may have work to do. */
  look(nowMs: number, attend: (managed: Managed) => void): void {
    const isAll = this.#all.size <= FEW_BUSY || this.#dueMs <= nowMs;
    let dueMs = isAll ? Number.POSITIVE_INFINITY : this.#dueMs;
    for (const managed of isAll ? this.#all : this.#stirred) {
      attend(managed);
      const { running, awaited } = managed;
      if (running !== undefined) dueMs = Math.min(dueMs, running.run.deadlineMs, running.pauseUntilMs ?? dueMs);
      if (awaited !== undefined) dueMs = Math.min(dueMs, awaited.untilMs);
      if (isIdle(managed)) this.#all.delete(managed);
    }
    if (this.#stirred.size > 0) this.#stirred.clear();
    this.#dueMs = dueMs;
  }
}

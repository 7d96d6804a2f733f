// The resources with an operation that runs, waits or was aborted. Only they have something due. When they are hundreds, the end of one monitor must
// not be a reason to look at all the others.

import { isIdle, type Managed } from "./managed.ts";

/** Up to so many are all looked at in each step. */
export const FEW_BUSY = 32;

/** See the head of the file. */
export class Busy {
  readonly #all = new Set<Managed>();
  /** Something has happened to these since the last look. */
  readonly #stirred = new Set<Managed>();
  #dueMs = Number.POSITIVE_INFINITY;

  get all(): ReadonlySet<Managed> {
    return this.#all;
  }

  /** Nothing is due before. Among many, what was due then may have ended. */
  get dueMs(): number {
    return this.#dueMs;
  }

  /** It has a new operation, or one has taken a step. */
  stir(managed: Managed): void {
    this.#all.add(managed);
    this.#stirred.add(managed);
  }

  /** Hands over each one that may have something to do now. */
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

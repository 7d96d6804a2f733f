// Decides when the process of an agent that has nothing to do exits. Each use postpones that, so a flapping link keeps
// it running instead of restarting it.

import type { Timers } from "../../kernel/driver.ts";

/** After an operation, or a sign that one may follow. */
export const KEEP_MS = 30_000;
/** After a preflight, which only another preflight follows. */
export const KEEP_BRIEFLY_MS = 2_000;
/** For a process that is still needed. */
const RECHECK_MS = 10_000;

export interface IdleExitDeps {
  readonly timers: Pick<Timers, "after" | "nowMs">;
  readonly isNeeded: () => boolean;
  readonly exit: () => void;
}

export class IdleExit {
  readonly #deps: IdleExitDeps;
  #untilMs = Number.NEGATIVE_INFINITY;
  #cancel: (() => void) | undefined;

  constructor(deps: IdleExitDeps) {
    this.#deps = deps;
  }

  /** Never brings the exit forward. */
  keepFor(durationMs: number): void {
    const { timers } = this.#deps;
    this.#untilMs = Math.max(this.#untilMs, timers.nowMs() + durationMs);
    this.#cancel ??= timers.after(durationMs, () => this.#check());
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  #check(): void {
    this.#cancel = undefined;
    const leftMs = this.#untilMs - this.#deps.timers.nowMs();

    if (leftMs > 0) this.keepFor(leftMs);
    else if (this.#deps.isNeeded()) this.#cancel = this.#deps.timers.after(RECHECK_MS, () => this.#check());
    else this.#deps.exit();
  }
}

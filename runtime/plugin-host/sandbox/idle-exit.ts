// Decides when the process of an idle agent exits. Each use postpones the exit, so a flapping link keeps the process
// running instead of restarting it again and again.

import type { Timers } from "../../kernel/driver.ts";

/** How long a process is kept after an operation, or after a sign that one may follow. */
export const KEEP_MS = 30_000;
/** How long a process is kept after a check such as a preflight, which only another check follows. */
export const KEEP_BRIEFLY_MS = 2_000;
/** How often the exit is reconsidered while the process is still needed. */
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

  /** Keeps the process for at least this long. It never brings the exit forward. */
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

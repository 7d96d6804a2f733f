// The cut-offs that a storage device may still carry out, although their fence was dropped or their coordinator is
// gone.
//
// A node that has rebooted needs no fence, and unfences itself. A late "off" would then remove its new key. An abort
// does not take back a command that was sent, so the attempt is left to finish, and the unfencing waits for it. A fence
// waits for a power-on in the same way (power-ons.ts). Nobody learns the outcome of a former coordinator's attempt, so
// the unfencing waits for its timeout.

import { earliest } from "../../kernel/machine.ts";
import type { Fence } from "./fence.ts";

export interface InheritedCutOff {
  readonly target: string;
  readonly endsMs: number;
}

export class LateCutOffs {
  #fences: Fence[] = [];
  #inherited: InheritedCutOff[] = [];

  get all(): readonly Fence[] {
    return this.#fences;
  }

  get deadlineMs(): number | undefined {
    return earliest(...this.#inherited.map(({ endsMs }) => endsMs));
  }

  inherit(cutOffs: readonly InheritedCutOff[]): void {
    this.#inherited.push(...cutOffs);
  }

  /** Ends the work of a dropped fence. A cut-off that was sent finishes its attempt, and anything else is aborted. */
  finishOrAbort(fence: Fence, why: string): void {
    const { switching, phase, want } = fence;
    if (phase === "device" && want === "off" && switching?.order.device.cutsOff === true) {
      switching.endAfterAttempt();
      this.#fences.push(fence);
    } else switching?.abort(why);
  }

  delays({ target, want }: Fence): boolean {
    return want === "on" && [...this.#fences, ...this.#inherited].some((late) => late.target === target);
  }

  /** Removes the cut-offs that have finished. */
  collect(nowMs: number): void {
    this.#inherited = this.#inherited.filter(({ endsMs }) => endsMs > nowMs);
    this.#fences = this.#fences.filter(({ switching }) => switching?.result === undefined);
  }
}

// Holds CIB changes back from the kernel while the coordinator computes a plan, so that they cannot make that plan
// stale again (controller/planning/background-plan.ts). To the clients, the delay looks like a slow network.

import type { KernelInput } from "../kernel/messages.ts";

function isChange(input: KernelInput): boolean {
  return input.type === "change" || (input.type === "message" && input.message.type === "change");
}

export class HeldChanges {
  readonly #held: KernelInput[] = [];

  /** The inputs that the kernel gets now, in order. A change may be bound to its view, so a new view releases all. */
  admit(input: KernelInput, isHolding: boolean): readonly KernelInput[] {
    if (input.type === "view") return [...this.release(), input];
    if (!isChange(input)) return [input];
    this.#held.push(input);
    return isHolding ? [] : this.release();
  }

  release(): readonly KernelInput[] {
    return this.#held.splice(0);
  }
}

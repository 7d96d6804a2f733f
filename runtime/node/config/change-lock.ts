// A lock for changes of the nodes or the key that a node of feature level 4 or less leads. Later nodes order them in the log.

import { nowMs } from "../../os/clock.ts";
import type { SettingsStep } from "../../protocol/peer/settings.ts";

/** The node that began a change may be gone before it has ended it. */
const TURN_MS = 90_000;

export class Turns {
  #turn: { readonly change: string; readonly untilMs: number } | undefined;

  /** Why the step was refused; undefined when it was taken. */
  take({ step, change }: Extract<SettingsStep, { what: "turn" }>): string | undefined {
    const isOther = this.#turn !== undefined && this.#turn.change !== change && nowMs() < this.#turn.untilMs;
    if (step === "begin" && isOther) return "another change of the nodes or the key is under way";
    if (!isOther) this.#turn = step === "begin" ? { change, untilMs: nowMs() + TURN_MS } : undefined;
    return undefined;
  }
}

// Lock for membership and key changes that a node of feature level 4 or lower leads. Newer nodes order such changes in
// the log.

import { nowMs } from "../../os/clock.ts";
import type { SettingsStep } from "../../protocol/peer/settings.ts";

/** The lock expires, because its holder may die before releasing it. */
const LOCK_EXPIRY_MS = 90_000;

export class ChangeLock {
  #holder: { readonly change: string; readonly untilMs: number } | undefined;

  /** Returns the reason for a refusal, or undefined. */
  take({ step, change }: Extract<SettingsStep, { what: "turn" }>): string | undefined {
    const isOther = this.#holder !== undefined && this.#holder.change !== change && nowMs() < this.#holder.untilMs;
    if (step === "begin" && isOther) return "another change of the nodes or the key is under way";
    if (!isOther) this.#holder = step === "begin" ? { change, untilMs: nowMs() + LOCK_EXPIRY_MS } : undefined;
    return undefined;
  }
}

// Emits events that explain why resources were stopped, restarted or moved.
// Explaining costs more than planning, so it runs a moment later, when the plan's first actions are under way.

import type { DisturbingPlan } from "../../services/messages.ts";
import type { UntimedEvent } from "../../services/node-events.ts";
import type { Disturbance } from "../../services/scheduler/mod.ts";
import type { ObserverScope } from "../observers.ts";

const DELAY_MS = 1_000;
/** If plans come faster than they are explained, the oldest are skipped. */
const MAX_WAITING = 10;
/** Plans kept for a report. They share most of their elements. */
const KEPT_PLANS = 5;

export interface PlanCausesDeps {
  readonly timers: ObserverScope["timers"];
  readonly explain: (plan: DisturbingPlan) => Promise<readonly Disturbance[]>;
  readonly emit: (event: UntimedEvent & { readonly epochMs: number }) => void;
}

export class PlanCauses {
  readonly #deps: PlanCausesDeps;
  #waiting: DisturbingPlan[] = [];
  #latest: readonly DisturbingPlan[] = [];
  #explained: { readonly epochMs: number; readonly texts: readonly string[] } = { epochMs: 0, texts: [] };
  #isScheduled = false;

  constructor(deps: PlanCausesDeps) {
    this.#deps = deps;
  }

  /** Oldest first. */
  get latest(): readonly DisturbingPlan[] {
    return this.#latest;
  }

  add(plan: DisturbingPlan): void {
    this.#latest = [...this.#latest.slice(1 - KEPT_PLANS), plan];
    this.#waiting = [...this.#waiting.slice(1 - MAX_WAITING), plan];
    this.#wait();
  }

  #wait(): void {
    if (!this.#isScheduled) this.#deps.timers.after(DELAY_MS, () => this.#explainNext());
    this.#isScheduled = true;
  }

  async #explainNext(): Promise<void> {
    const { explain, emit } = this.#deps;
    const plan = this.#waiting.shift();
    if (plan === undefined) return;
    const { epochMs } = plan;
    const disturbances = await explain(plan);
    // A plan that replaces the one before it has mostly the same reasons.
    const known = epochMs - this.#explained.epochMs < DELAY_MS ? this.#explained.texts : [];
    this.#explained = { epochMs, texts: disturbances.map(({ text }) => text) };
    for (const disturbance of disturbances.filter(({ text }) => !known.includes(text)))
      emit({ ...disturbance, epochMs, kind: "transition", code: "because", severity: "info" });
    this.#isScheduled = false;
    if (this.#waiting.length > 0) this.#wait();
  }
}

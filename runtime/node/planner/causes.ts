// Emits events that explain why resources were stopped, restarted or moved.
// Explaining costs more than planning, so it runs a moment later, when the plan's first actions are under way.

import type { DisturbingPlan, OwnEvent } from "../../services/messages.ts";
import type { Planner } from "./planner.ts";

const DELAY_MS = 1_000;
/** If plans come faster than they are explained, the oldest are skipped. */
const MAX_WAITING = 10;
/** Plans kept for a report. They share most of their elements. */
const KEPT_PLANS = 5;

export interface PlanCausesDeps {
  readonly planner: Pick<Planner, "explain">;
  readonly emit: (event: OwnEvent) => void;
  readonly onBug: (error: unknown) => void;
}

export class PlanCauses {
  readonly #deps: PlanCausesDeps;
  #waiting: DisturbingPlan[] = [];
  #latest: readonly DisturbingPlan[] = [];
  #explained: { readonly epochMs: number; readonly texts: readonly string[] } = { epochMs: 0, texts: [] };
  #timer: NodeJS.Timeout | undefined;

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

  stop(): void {
    clearTimeout(this.#timer);
    this.#waiting = [];
  }

  #wait(): void {
    this.#timer ??= setTimeout(() => this.#next().catch(this.#deps.onBug), DELAY_MS).unref();
  }

  async #next(): Promise<void> {
    const { planner, emit } = this.#deps;
    const plan = this.#waiting.shift();
    if (plan === undefined) return;
    const { cib, epochMs } = plan;
    const disturbances = await planner.explain(cib, Math.floor(epochMs / 1000));
    // A plan that replaces the one before it has mostly the same reasons.
    const known = epochMs - this.#explained.epochMs < DELAY_MS ? this.#explained.texts : [];
    this.#explained = { epochMs, texts: disturbances.map(({ text }) => text) };
    for (const disturbance of disturbances.filter(({ text }) => !known.includes(text)))
      emit({ ...disturbance, epochMs, kind: "transition", code: "because", severity: "info" });
    this.#timer = undefined;
    if (this.#waiting.length > 0) this.#wait();
  }
}

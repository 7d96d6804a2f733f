// A plan that another thread makes, because it takes long. The node goes on meanwhile, but no action begins.
//
// What members report meanwhile is held back until the plan has begun, as if it had been longer on its way. Anything else that matters makes
// the plan stale, and a stale plan is never carried out. A cluster that changes all the time would then get nothing done: so after some stale
// plans, one is made on the spot.

import type { Element } from "../../../kernel/cib/element.ts";
import type { Plan } from "../../messages.ts";
import type { ControllerInput } from "../inputs.ts";

/** So many plans with something to do may be stale in a row. */
export const MAX_STALE_PLANS = 2;
/** The other thread is not waited for longer. */
export const PLAN_PATIENCE_MS = 10_000;

/** What a member says of its operations. */
export type Report = Extract<ControllerInput, { type: "operation-result" | "operations-under-way" }>;

/** A plan that is being made. */
export interface Awaited {
  readonly id: number;
  readonly cib: Element;
  readonly reason: string;
  readonly sinceMs: number;
  readonly epochMs: number;
}

/** See the head of the file. */
export class PlanAside {
  awaited: Awaited | undefined;
  #held: Report[] = [];
  #lastId = 0;
  #stale = 0;

  /** Whether the next plan may be made aside. */
  get isWorthIt(): boolean {
    return this.#stale < MAX_STALE_PLANS;
  }

  get deadlineMs(): number | undefined {
    return this.awaited === undefined ? undefined : this.awaited.sinceMs + PLAN_PATIENCE_MS;
  }

  /** Returns the number under which the plan is expected. */
  ask(wanted: Omit<Awaited, "id">): number {
    this.#lastId += 1;
    this.awaited = { ...wanted, id: this.#lastId };
    return this.#lastId;
  }

  hold(report: Report): void {
    this.#held.push(report);
  }

  /** What was held back, in order. */
  release(): readonly Report[] {
    return this.#held.splice(0);
  }

  /** Something had to be done, and the plan was stale or did not come. */
  missed(plan: Plan | undefined): void {
    this.#stale = plan === undefined ? MAX_STALE_PLANS : this.#stale + 1;
  }

  /** A plan has begun, or none is wanted any more. */
  settled(): void {
    this.awaited = undefined;
    this.#stale = 0;
  }
}

// State of a slow plan that the scheduler thread computes in the background. No action starts meanwhile.
//
// Members' reports are held until the plan begins, as if the network had delayed them. Any other relevant input makes
// the plan stale, and it is discarded. To avoid starvation under constant change, CIB changes are held during the next
// attempts (held-changes.ts). The last resort is a synchronous plan, which blocks the main thread of a large cluster
// for seconds.

import type { Element } from "../../../kernel/cib/element.ts";
import type { Plan } from "../../messages.ts";
import type { RemoteReport } from "../../remote/messages.ts";
import type { ControllerInput } from "../inputs.ts";

/**
 * Consecutive non-empty plans that may be discarded. Views, fences, requests and changes that were already in the log
 * cannot be held.
 */
export const MAX_STALE_PLANS = 5;
/**
 * After this, the plan is computed synchronously. The planner gives up on its thread earlier, so this is only a
 * backstop.
 */
export const PLAN_TIMEOUT_MS = 60_000;

export type MemberReport = Extract<
  ControllerInput,
  { type: "operation-result" | "operations-under-way" | RemoteReport["type"] }
>;

export interface PendingPlan {
  readonly id: number;
  readonly cib: Element;
  readonly reason: string;
  readonly sinceMs: number;
  readonly epochMs: number;
}

export class BackgroundPlan {
  pending: PendingPlan | undefined;
  #held: MemberReport[] = [];
  #lastId = 0;
  #stale = 0;

  get isAllowed(): boolean {
    return this.#stale < MAX_STALE_PLANS;
  }

  get holdsChanges(): boolean {
    return this.pending !== undefined && this.#stale > 0;
  }

  get deadlineMs(): number | undefined {
    return this.pending === undefined ? undefined : this.pending.sinceMs + PLAN_TIMEOUT_MS;
  }

  /** Returns the plan's id. */
  request(wanted: Omit<PendingPlan, "id">): number {
    this.#lastId += 1;
    this.pending = { ...wanted, id: this.#lastId };
    return this.#lastId;
  }

  hold(report: MemberReport): void {
    this.#held.push(report);
  }

  release(): readonly MemberReport[] {
    return this.#held.splice(0);
  }

  /** A needed plan was stale or timed out. */
  missed(plan: Plan | undefined): void {
    this.#stale = plan === undefined ? MAX_STALE_PLANS : this.#stale + 1;
  }

  /** A plan has begun, or none is needed any more. */
  settled(): void {
    this.pending = undefined;
    this.#stale = 0;
  }
}

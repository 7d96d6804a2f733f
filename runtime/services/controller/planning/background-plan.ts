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
 * After this many non-empty plans in a row were stale, the next is computed synchronously. Holding changes does not
 * always suffice: views, fences, requests and changes that are already in the log cannot be held.
 */
export const MAX_STALE_PLANS = 5;
/**
 * After this, the plan is computed synchronously. The planner gives up on its thread earlier, so this is only a
 * backstop.
 */
export const PLAN_TIMEOUT_MS = 60_000;

/** What a member tells the coordinator about operations or remote nodes. */
export type Report = Extract<
  ControllerInput,
  { type: "operation-result" | "operations-under-way" | RemoteReport["type"] }
>;

export interface PendingPlan {
  readonly id: number;
  readonly cib: Element;
  readonly reason: string;
  readonly sinceMs: number;
  readonly epochMs: number;
  /** The plan only answers a question, and is never run (retry-trials.ts). */
  readonly isTrial?: true;
}

export class BackgroundPlan {
  pending: PendingPlan | undefined;
  #held: Report[] = [];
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

  hold(report: Report): void {
    this.#held.push(report);
  }

  release(): readonly Report[] {
    return this.#held.splice(0);
  }

  /**
   * Counts a needed plan that was stale. Without a plan, as after a timeout, the next one is computed synchronously.
   */
  missed(plan: Plan | undefined): void {
    this.#stale = plan === undefined ? MAX_STALE_PLANS : this.#stale + 1;
  }

  /** A plan has begun, or none is needed any more. */
  settled(): void {
    this.pending = undefined;
    this.#stale = 0;
  }
}

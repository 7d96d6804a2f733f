// Keeps the retries of a failed start from repeating its alerts. A retry that succeeds is announced like any start.

import type { Element } from "../../kernel/cib/element.ts";
import { BACKOFF_RESET_MS, repeatsFailure } from "../../model/records/retries.ts";
import { isFailure } from "../executor/history.ts";
import type { OperationResult } from "../operation.ts";

export class FailedRetries {
  /** The nodes and resources whose retry has failed, until the stop that follows. */
  readonly #stopping = new Set<string>();
  /** When the last promotion has failed, by node and resource. One that bans no node is repeated without a record. */
  readonly #failedPromotionsMs = new Map<string, number>();

  /** Whether the result is the failure of a retry, or a successful step of the recovery from it. */
  includes(result: OperationResult, node: string, cib: Element | undefined, nowMs: number): boolean {
    const { action, resource } = result.operation;
    const key = `${node} ${resource.id}`;
    if (action === "stop") return this.#stopping.delete(key) && !isFailure(result);

    const promotesAgain = action === "promote" && this.#notePromotion(key, isFailure(result), nowMs);
    if (!isFailure(result)) return action === "demote" && this.#stopping.has(key);

    const isRepeated = promotesAgain || (cib !== undefined && repeatsFailure(cib, node, resource.id, action));
    if (isRepeated) this.#stopping.add(key);
    return isRepeated;
  }

  /** Returns whether the promotion follows one that has just failed. */
  #notePromotion(key: string, hasFailed: boolean, nowMs: number): boolean {
    const lastMs = this.#failedPromotionsMs.get(key) ?? Number.NEGATIVE_INFINITY;
    if (hasFailed) this.#failedPromotionsMs.set(key, nowMs);
    else this.#failedPromotionsMs.delete(key);
    return nowMs - lastMs <= BACKOFF_RESET_MS;
  }
}

// Keeps the retries of a failed start from repeating its alerts. A retry that succeeds is announced like any start.

import type { Element } from "../../kernel/cib/element.ts";
import { BACKOFF_RESET_MS, repeatsFailure } from "../../model/records/retries.ts";
import { isFailure } from "../executor/history.ts";
import type { OperationResult } from "../operation.ts";
import { isConnection } from "../remote/messages.ts";

export class FailedRetries {
  /** The nodes and resources whose retry has failed, until the stop that follows. */
  readonly #stopping = new Set<string>();
  /**
   * When an operation that is repeated without a record has last failed, by node and resource: a promotion that bans no
   * node, or the start of a remote node's connection.
   */
  readonly #failedMs = new Map<string, number>();

  /** Whether the result is the failure of a retry, or a successful step of the recovery from it. */
  includes(result: OperationResult, node: string, cib: Element | undefined, nowMs: number): boolean {
    const { action, resource } = result.operation;
    const key = `${node} ${resource.id}`;
    if (action === "stop") return this.#stopping.delete(key) && !isFailure(result);

    const hasNoRecord = action === "promote" || (action === "start" && isConnection(resource));
    const followsFailure = hasNoRecord && this.#note(key, isFailure(result), nowMs);
    if (!isFailure(result)) return action === "demote" && this.#stopping.has(key);

    const isRepeated = followsFailure || (cib !== undefined && repeatsFailure(cib, node, resource.id, action));
    if (isRepeated) this.#stopping.add(key);
    return isRepeated;
  }

  /** Returns whether the operation follows one that has just failed. */
  #note(key: string, hasFailed: boolean, nowMs: number): boolean {
    const lastMs = this.#failedMs.get(key) ?? Number.NEGATIVE_INFINITY;
    if (hasFailed) this.#failedMs.set(key, nowMs);
    else this.#failedMs.delete(key);
    return nowMs - lastMs <= BACKOFF_RESET_MS;
  }
}

// Keeps the retries of a failed start from repeating its alerts. A retry that succeeds is announced like any start.

import type { Element } from "../../kernel/cib/element.ts";
import { repeatsFailure } from "../../model/records/retries.ts";
import { isFailure } from "../executor/history.ts";
import type { OperationResult } from "../operation.ts";

export class FailedRetries {
  /** The nodes and resources whose retry has failed, until the stop that follows. */
  readonly #stopping = new Set<string>();

  /** Whether the result is the failure of a retry, or a successful step of the recovery from it. */
  includes(result: OperationResult, node: string, cib: Element | undefined): boolean {
    const { action, resource } = result.operation;
    const key = `${node} ${resource.id}`;
    if (action === "stop") return this.#stopping.delete(key) && !isFailure(result);
    if (!isFailure(result)) return action === "demote" && this.#stopping.has(key);

    const isRepeated = cib !== undefined && repeatsFailure(cib, node, resource.id, action);
    if (isRepeated) this.#stopping.add(key);
    return isRepeated;
  }
}

// Splits a member's list of pending operations into messages, and joins them on the coordinator. The list can be far
// larger than the CIB: each operation carries all parameters of its resource, and one template may give large
// parameters to thousands of resources.

import { MESSAGE_LIMITS } from "../../../kernel/limits.ts";
import type { NodeId } from "../../../kernel/membership/view.ts";
import type { ServiceMessage } from "../../messages.ts";
import type { Operation } from "../../operation.ts";

export type OperationList = Extract<ServiceMessage, { type: "operations-under-way" }>;

/** The messages that carry the list to the coordinator. */
export function splitOperationList(list: OperationList): OperationList[] {
  const messages: OperationList[] = [];
  let operations: Operation[] = [];
  let characters = 0;
  for (const operation of list.operations) {
    const { length } = JSON.stringify(operation);
    if (operations.length > 0 && characters + length > MESSAGE_LIMITS.operationListCharacters) {
      messages.push({ ...list, operations, isContinued: true });
      [operations, characters] = [[], 0];
    }
    operations.push(operation);
    characters += length;
  }
  return [...messages, { ...list, operations }];
}

export class OperationLists {
  readonly #begun = new Map<NodeId, OperationList>();

  /** Takes one message, and returns the whole list if it was the last. Parts from an earlier view are discarded. */
  add(from: NodeId, { isContinued, ...part }: OperationList): OperationList | undefined {
    const begun = this.#begun.get(from);
    this.#begun.delete(from);
    const before = begun?.viewNumber === part.viewNumber ? begun.operations : [];
    const list = { ...part, operations: [...before, ...part.operations] };
    if (isContinued === undefined) return list;

    this.#begun.set(from, list);
    return undefined;
  }
}

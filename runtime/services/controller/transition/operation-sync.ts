// Barrier at the start of a view: each member reports its pending operations before any action is dispatched. Otherwise
// a start could overlap a stop that another coordinator ordered.

import type { NodeId } from "../../../kernel/membership/view.ts";

/** A member that is silent for this long is hung, and is not waited for. */
export const OPERATION_SYNC_MS = 2000;

export class OperationSync {
  readonly #missing = new Set<NodeId>();
  #untilMs: number | undefined;

  begin(members: readonly { readonly id: NodeId }[], nowMs: number): void {
    this.#missing.clear();
    for (const { id } of members) this.#missing.add(id);
    this.#untilMs = nowMs + OPERATION_SYNC_MS;
  }

  received(node: NodeId): void {
    this.#missing.delete(node);
  }

  expire(nowMs: number): void {
    if (this.#untilMs !== undefined && this.#untilMs <= nowMs) this.clear();
  }

  clear(): void {
    this.#missing.clear();
    this.#untilMs = undefined;
  }

  awaits(node: NodeId): boolean {
    return this.#missing.has(node);
  }

  get isOver(): boolean {
    return this.#missing.size === 0;
  }

  get deadlineMs(): number | undefined {
    return this.isOver ? undefined : this.#untilMs;
  }
}

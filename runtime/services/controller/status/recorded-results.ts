// Deduplicates operation results. Nodes resend a result until it is acknowledged, and everything after a view change.

import type { Incarnation } from "../../../kernel/membership/view.ts";
import type { NodeKey } from "../../operation.ts";

/** The number of call ids that are remembered for a node. Results arrive in order, so the oldest id is evicted. */
export const MAX_SEEN_PER_NODE = 16_384;

export class RecordedResults {
  readonly #nodes = new Map<NodeKey, { readonly incarnation: Incarnation; readonly calls: Map<number, boolean> }>();

  /** Remembers a result. Returns "new" the first time, then "taken" until it is committed, and "noted" afterwards. */
  check(node: NodeKey, incarnation: Incarnation, callId: number): "new" | "taken" | "noted" {
    let entry = this.#nodes.get(node);
    if (entry?.incarnation !== incarnation) {
      entry = { incarnation, calls: new Map() };
      this.#nodes.set(node, entry);
    }
    const isCommitted = entry.calls.get(callId);
    if (isCommitted !== undefined) return isCommitted ? "noted" : "taken";
    entry.calls.set(callId, false);
    if (entry.calls.size > MAX_SEEN_PER_NODE) {
      const oldest = entry.calls.keys().next();
      if (!oldest.done) entry.calls.delete(oldest.value);
    }
    return "new";
  }

  /** The result is committed. */
  markCommitted(node: NodeKey, incarnation: Incarnation, callId: number): void {
    const entry = this.#nodes.get(node);
    if (entry?.incarnation === incarnation && entry.calls.has(callId)) entry.calls.set(callId, true);
  }

  clear(): void {
    this.#nodes.clear();
  }
}

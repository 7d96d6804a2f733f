// Buffers messages from members that installed a view before this node did.

import { compareViewIds, type NodeId, type ViewId } from "../membership/view.ts";
import type { KernelMessage } from "../messages.ts";

/** The limit for each sender. Further messages are dropped. */
const MAX_EARLY_MESSAGES = 4096;

export class EarlyMessages {
  readonly #bySender = new Map<NodeId, KernelMessage[]>();

  /** Buffers a message, keeping only those of the sender's newest view. */
  keep(from: NodeId, message: KernelMessage): void {
    const kept = this.#bySender.get(from);
    const [first] = kept ?? [];
    const order = first === undefined ? 1 : compareViewIds(message.view, first.view);
    if (kept === undefined || order > 0) this.#bySender.set(from, [message]);
    else if (order === 0 && kept.length < MAX_EARLY_MESSAGES) kept.push(message);
  }

  /** Removes and returns the messages of this or an older view, in FIFO order per sender. */
  take(view: ViewId): { readonly from: NodeId; readonly message: KernelMessage }[] {
    const taken: { readonly from: NodeId; readonly message: KernelMessage }[] = [];
    for (const from of [...this.#bySender.keys()].sort((a, b) => a - b)) {
      const kept = this.#bySender.get(from) ?? [];
      const [first] = kept;
      if (first === undefined || compareViewIds(first.view, view) > 0) continue;
      this.#bySender.delete(from);
      for (const message of kept) taken.push({ from, message });
    }
    return taken;
  }
}

// Violation: after a takeover, a remote node's daemon begins a call of a former owner, or accepts that owner again.

import type { Ownership } from "../../../runtime/services/remote/contract.ts";
import type { Checker, NodeFacts, Observation } from "../observations.ts";

export class FormerOwnerObeyed implements Checker {
  readonly name = "former-owner-obeyed";
  readonly sees = ["remote-attached", "remote-call", "started"] as const;
  readonly #current = new Map<NodeFacts, Ownership>();
  /** What the daemon's next incarnation can know. */
  readonly #saved = new Map<NodeFacts, Ownership>();

  see(seen: Observation): string | undefined {
    if (seen.seen === "started") {
      const saved = this.#saved.get(seen.node);
      if (saved === undefined) this.#current.delete(seen.node);
      else this.#current.set(seen.node, saved);
    }

    if (seen.seen === "remote-attached") {
      const { node, ownership, isSaved } = seen;
      const before = this.#current.get(node);
      this.#current.set(node, ownership);
      if (isSaved) this.#saved.set(node, ownership);
      if (before === undefined || ownership.epoch > before.epoch || isSame(ownership, before)) return undefined;
      return `${node.name} accepts ${describe(ownership)} after ${describe(before)}`;
    }

    if (seen.seen !== "remote-call") return undefined;
    const { node, call, sender } = seen;
    const current = this.#current.get(node);
    if (isSame(sender, current)) return undefined;
    return `${node.name} does ${call.verb} of ${call.resource.id} for ${describe(sender)}, and belongs to ${describe(current)}`;
  }
}

function isSame(one: Ownership | undefined, other: Ownership | undefined): boolean {
  return one !== undefined && one.epoch === other?.epoch && one.owner === other.owner;
}

function describe(ownership: Ownership | undefined): string {
  return ownership === undefined ? "nobody" : `${ownership.owner} in epoch ${ownership.epoch}`;
}

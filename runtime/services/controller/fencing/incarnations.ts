// Tracks the incarnation of each node that may have left resources running.
//
// Services outlive a crashed Systole process. So a node that returns before its earlier incarnation left cleanly or was
// fenced counts as lost until it is fenced, unless its machine has rebooted. Every member tracks this: any may become
// coordinator, and a joining node's state overwrites that of its earlier incarnation.

import type { Element } from "../../../kernel/cib/element.ts";
import type { Incarnation, NodeId } from "../../../kernel/membership/view.ts";
import type { NodeIncarnation, QuorumState } from "../../../kernel/messages.ts";
import { nodeState } from "../../../model/cib/status-section.ts";
import { BOOT, INCARNATION, isDown } from "../status/node-states.ts";

export class OpenIncarnations {
  readonly #open = new Map<NodeId, Incarnation>();
  /** The machine and boot of each open incarnation, where known. */
  readonly #boots = new Map<
    NodeId,
    { readonly incarnation: Incarnation; readonly machine: string; readonly boot: string }
  >();

  /**
   * Closes departed and fenced incarnations, and opens the members of a primary view. A clean leave counts even in a
   * view that is never established, because no later view repeats it once the node is back.
   */
  standing(quorumState: QuorumState): void {
    for (const { id, incarnation, cause } of quorumState.view.departures)
      if (cause === "left") this.#left(id, incarnation);
    if (!quorumState.established) return;
    for (const { id, incarnation, account } of quorumState.missing) {
      if (account === "left") this.#left(id, incarnation);
      else if (account === "fenced") this.close(id, incarnation);
    }
    if (!quorumState.primary) return;
    for (const { id, incarnation } of quorumState.view.members)
      if (!this.#open.has(id)) this.#open.set(id, incarnation);
  }

  /** Closes the incarnations that the status shows as down. */
  cib(cib: Element): void {
    for (const id of [...this.#open.keys()]) {
      const state = nodeState(cib, `${id}`);
      if (state === undefined) continue;
      if (isDown(state)) this.close(id, Number(state.attributes[INCARNATION] ?? 0));
      else this.#trackBoot(id, state);
    }
  }

  /** A later incarnation on another boot of the same machine closes the open one. */
  #trackBoot(id: NodeId, state: Element): void {
    const [incarnation = "", machine = "", boot = ""] = state.attributes[BOOT]?.split(".") ?? [];
    const open = this.#open.get(id);
    if (open === undefined || boot === "") return;
    const known = this.#boots.get(id);
    if (Number(incarnation) === open) this.#boots.set(id, { incarnation: open, machine, boot });
    else if (
      Number(incarnation) > open &&
      known?.incarnation === open &&
      known.machine === machine &&
      known.boot !== boot
    )
      this.close(id, open);
  }

  /** A clean leave says nothing about an earlier incarnation, whose resources it may never have probed. */
  #left(id: NodeId, incarnation: Incarnation): void {
    if (this.#open.get(id) === incarnation) this.#open.delete(id);
  }

  /** Closes this incarnation and all earlier ones. */
  close(id: NodeId, incarnation: Incarnation): void {
    if ((this.#open.get(id) ?? Number.POSITIVE_INFINITY) <= incarnation) this.#open.delete(id);
  }

  reopen(id: NodeId, incarnation: Incarnation): void {
    if (!this.#open.has(id)) this.#open.set(id, incarnation);
  }

  /** Opens an incarnation that this node never saw active. */
  inherit(id: NodeId, incarnation: Incarnation): void {
    this.#open.set(id, Math.min(incarnation, this.#open.get(id) ?? incarnation));
  }

  /** The open incarnation before this one, if any. */
  earlier(id: NodeId, incarnation: Incarnation): Incarnation | undefined {
    const open = this.#open.get(id);
    return open !== undefined && open < incarnation ? open : undefined;
  }
}

/** The member's earlier incarnation that the status shows as unclean, if any. */
export function uncleanBefore(cib: Element, { id, incarnation }: NodeIncarnation): Incarnation | undefined {
  const state = nodeState(cib, `${id}`);
  if (state?.attributes["in_ccm"] !== "false" || isDown(state)) return undefined;
  const recorded = Number(state.attributes[INCARNATION]);
  return recorded < incarnation ? recorded : undefined;
}

// Which life of each node may have left something running.
//
// A process that dies does not take its services with it, and a start that it had begun may still be going on. So when a node comes back
// in a later life before the earlier one was accounted for (left cleanly, or read as off), it is not taken in as if nothing had happened:
// it counts as lost until it was fenced, just as if it had stayed away; unless its machine has booted anew, which ends all that ran on it. Every member keeps this account, because any may be the next
// coordinator, and what a newcomer says of itself replaces what the status had of its earlier life.

import type { Element } from "../../../kernel/cib/element.ts";
import type { Incarnation, NodeId } from "../../../kernel/membership/view.ts";
import type { NodeLife, Standing } from "../../../kernel/messages.ts";
import { nodeState } from "../../attributes/edits.ts";
import { BOOT, INCARNATION, isDown } from "../status/node-states.ts";

/** The lives that this node has seen act and that are not over for certain. */
export class Lives {
  readonly #open = new Map<NodeId, Incarnation>();
  /** On which boot of which machine the open life of a node runs, where that is known. */
  readonly #boots = new Map<
    NodeId,
    { readonly incarnation: Incarnation; readonly machine: string; readonly boot: string }
  >();

  /**
   * What went cleanly or is off is over, who is a member of a primary view may act from now on. A clean leave counts even in a view that is never
   * established: when the node is back in the next one, no view names that leave again.
   */
  standing(standing: Standing): void {
    for (const { id, incarnation, cause } of standing.view.departures)
      if (cause === "left") this.#left(id, incarnation);
    if (!standing.established) return;
    for (const { id, incarnation, account } of standing.missing) {
      if (account === "left") this.#left(id, incarnation);
      else if (account === "fenced") this.close(id, incarnation);
    }
    if (!standing.primary) return;
    for (const { id, incarnation } of standing.view.members) if (!this.#open.has(id)) this.#open.set(id, incarnation);
  }

  /** A coordinator has written that a life is over. */
  cib(cib: Element): void {
    for (const id of [...this.#open.keys()]) {
      const state = nodeState(cib, `${id}`);
      if (state === undefined) continue;
      if (isDown(state)) this.close(id, Number(state.attributes[INCARNATION] ?? 0));
      else this.#takeBoot(id, state);
    }
  }

  /** A later life says on which boot of its machine it runs: if that is another one than the open life's, that one is over. */
  #takeBoot(id: NodeId, state: Element): void {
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

  /** This life has stopped what it ran. It says nothing of an earlier one, which it may never have looked for. */
  #left(id: NodeId, incarnation: Incarnation): void {
    if (this.#open.get(id) === incarnation) this.#open.delete(id);
  }

  /** This life, and any before it, is over. */
  close(id: NodeId, incarnation: Incarnation): void {
    if ((this.#open.get(id) ?? Number.POSITIVE_INFINITY) <= incarnation) this.#open.delete(id);
  }

  /** It was taken for over, and is not. */
  reopen(id: NodeId, incarnation: Incarnation): void {
    if (!this.#open.has(id)) this.#open.set(id, incarnation);
  }

  /** An earlier life is not accounted for, although this node has not seen it act. */
  inherit(id: NodeId, incarnation: Incarnation): void {
    this.#open.set(id, Math.min(incarnation, this.#open.get(id) ?? incarnation));
  }

  /** A life before this one that is not accounted for. */
  earlier(id: NodeId, incarnation: Incarnation): Incarnation | undefined {
    const open = this.#open.get(id);
    return open !== undefined && open < incarnation ? open : undefined;
  }
}

/** The earlier life of a member for which the status holds it unclean; undefined if there is none. */
export function uncleanBefore(cib: Element, { id, incarnation }: NodeLife): Incarnation | undefined {
  const state = nodeState(cib, `${id}`);
  if (state?.attributes["in_ccm"] !== "false" || isDown(state)) return undefined;
  const recorded = Number(state.attributes[INCARNATION]);
  return recorded < incarnation ? recorded : undefined;
}

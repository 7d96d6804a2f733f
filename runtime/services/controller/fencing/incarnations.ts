// Tracks each node's "open" incarnation: the earliest one that may have left resources running.
//
// Services outlive a crashed Systole process. So an incarnation stays open until it has left cleanly, was fenced, its
// machine has rebooted, or the probes of a later incarnation have accounted for it (admission.ts). Then it is "closed".
//
// The coordinator records the open incarnation in the status, as `systole-open`. But a node that joins overwrites its
// own state, and any member may become the coordinator, so every member keeps a copy. Between two records, a member
// also updates its copy from the views and boots that it sees.

import type { Element } from "../../../kernel/cib/element.ts";
import type { Incarnation, NodeId } from "../../../kernel/membership/view.ts";
import type { CibEdit, QuorumState } from "../../../kernel/messages.ts";
import { nodeState, nodeStatePath, nodeStates } from "../../../model/cib/status-section.ts";
import { BOOT, type BootMark, compareBoots, formatBootMark, parseBootMark } from "../../../model/fencing/boots.ts";
import { unsettledIncarnation } from "../../../model/fencing/waits.ts";
import { OPEN_INCARNATION } from "../../../model/status/nodes.ts";
import { INCARNATION, isDown } from "../status/node-states.ts";

export class OpenIncarnations {
  readonly #self: NodeId;
  /** The open incarnation of each node, with the id of the boot on which it ran, or "" if that is unknown. */
  readonly #open = new Map<NodeId, BootMark>();
  /** This incarnation and all earlier ones are accounted for, so an outdated record cannot open them again. */
  readonly #closed = new Map<NodeId, Incarnation>();
  /** The last incarnation that has left cleanly. */
  readonly #left = new Map<NodeId, Incarnation>();
  /** The nodes that the status last showed as down. */
  readonly #down = new Set<NodeId>();

  constructor(self: NodeId) {
    this.#self = self;
  }

  /**
   * Closes departed and fenced incarnations, and opens the members of a primary view. A clean leave counts even in a
   * view that is never established, because no later view repeats it once the node is back.
   */
  setQuorumState(quorumState: QuorumState): void {
    for (const { id, incarnation, cause } of quorumState.view.departures)
      if (cause === "left") this.#leave(id, incarnation);
    if (!quorumState.established) return;
    for (const { id, incarnation, account } of quorumState.missing) {
      if (account === "left") this.#leave(id, incarnation);
      else if (account === "fenced") this.close(id, incarnation);
    }
    if (!quorumState.primary) return;
    for (const { id, incarnation } of quorumState.view.members) this.open(id, incarnation);
  }

  /** Follows the coordinator's records, and closes the incarnations that the status shows as ended. */
  cib(cib: Element): void {
    for (const state of nodeStates(cib)) {
      if (state.attributes["remote_node"] === "true") continue;

      const id = Number(state.attributes["id"]);
      if (isDown(state)) {
        this.close(id, Number(state.attributes[INCARNATION] ?? 0));
        this.#down.add(id);
      } else {
        // A node that was down is back. Its incarnation may have to be opened again, if a fence device has falsely
        // reported it as off.
        if (this.#down.delete(id)) this.#closed.delete(id);
        this.#follow(id, parseBootMark(state.attributes[OPEN_INCARNATION]));
        this.#trackBoot(id, parseBootMark(state.attributes[BOOT]));
      }
    }
  }

  /**
   * Adopts the coordinator's record of this node's own open incarnation, so that it still holds if this node takes
   * over. `own` is this node's present incarnation. The earliest candidate counts: `own`, an incarnation that the
   * status shows as lost, and one whose restart is not yet accounted for.
   */
  followOwn(cib: Element, own: Incarnation): void {
    const state = nodeState(cib, `${this.#self}`);
    const isUnclean = state?.attributes["in_ccm"] === "false" && !isDown(state);
    const unclean = isUnclean ? Number(state.attributes[INCARNATION] ?? own) : own;
    const open = Math.min(own, unclean, unsettledIncarnation(state) ?? own);
    const recorded = parseBootMark(state?.attributes[OPEN_INCARNATION]);

    this.#open.set(this.#self, recorded.incarnation === open ? recorded : { incarnation: open, boot: "" });
  }

  /**
   * Adopts the record about another node. The record about this node is left to `followOwn`: here it may be outdated,
   * and would get this node fenced after a restart of all nodes.
   */
  #follow(id: NodeId, recorded: BootMark): void {
    const { incarnation } = recorded;
    const isCurrent = incarnation > (this.#closed.get(id) ?? 0);
    if (id === this.#self || !isCurrent) return;

    this.close(id, incarnation - 1);
    if (this.#left.get(id) === incarnation) this.close(id, incarnation);
    else if (recorded.boot === "") this.open(id, incarnation);
    else this.#open.set(id, recorded);
  }

  /** A later incarnation on another boot of the same machine closes the open one. */
  #trackBoot(id: NodeId, reported: BootMark): void {
    const open = this.#open.get(id);
    if (open === undefined || reported.boot === "") return;

    const hasRebooted = compareBoots(open.boot, reported.boot) === "rebooted";
    if (reported.incarnation === open.incarnation) this.#open.set(id, reported);
    else if (reported.incarnation > open.incarnation && hasRebooted) this.close(id, open.incarnation);
  }

  /**
   * Closes an incarnation that has left cleanly. An earlier one stays open, because its resources may not have been
   * probed.
   */
  #leave(id: NodeId, incarnation: Incarnation): void {
    this.#left.set(id, incarnation);
    if (this.#openOf(id) === incarnation) this.close(id, incarnation);
  }

  /** Closes this incarnation and all earlier ones. */
  close(id: NodeId, incarnation: Incarnation): void {
    this.#closed.set(id, Math.max(incarnation, this.#closed.get(id) ?? 0));
    if (this.#openOf(id) <= incarnation) this.#open.delete(id);
  }

  /** Opens an incarnation, unless an earlier one is open. */
  open(id: NodeId, incarnation: Incarnation): void {
    if (incarnation < this.#openOf(id)) this.#open.set(id, { incarnation, boot: "" });
  }

  /** The open incarnation before this one, if any. */
  earlier(id: NodeId, incarnation: Incarnation): Incarnation | undefined {
    const open = this.#openOf(id);
    return open < incarnation ? open : undefined;
  }

  #openOf(id: NodeId): Incarnation {
    return this.#open.get(id)?.incarnation ?? Number.POSITIVE_INFINITY;
  }

  /** The edits that update `systole-open`. An `admitted` incarnation closes all earlier ones. */
  recordEdits(cib: Element, id: NodeId, admitted: Incarnation | undefined): CibEdit[] {
    const state = nodeState(cib, `${id}`);
    if (state === undefined || isDown(state)) return [];

    if (admitted !== undefined && this.#openOf(id) !== admitted) {
      this.close(id, admitted - 1);
      this.open(id, admitted);
    }
    if (this.#open.get(id)?.boot === "") this.#trackBoot(id, parseBootMark(state.attributes[BOOT]));

    const open = this.#open.get(id);
    const record = open && formatBootMark(open);
    if (record === undefined || record === state.attributes[OPEN_INCARNATION]) return [];
    return [{ edit: "set", path: nodeStatePath(`${id}`), attributes: { [OPEN_INCARNATION]: record } }];
  }
}

// Tracks the incarnation of each node that may have left resources running.
//
// Services outlive a crashed Systole process. So a node that returns before its earlier incarnation left cleanly or was
// fenced counts as lost until it is fenced, unless its machine has rebooted. The coordinator records its verdict in the
// status, and all members follow that record. Each keeps a copy, because any may become coordinator, and a joining
// node's state overwrites the record. A member also draws its own conclusions, for the time until the next record.

import type { Element } from "../../../kernel/cib/element.ts";
import type { Incarnation, NodeId } from "../../../kernel/membership/view.ts";
import type { CibEdit, QuorumState } from "../../../kernel/messages.ts";
import { nodeState, nodeStatePath, nodeStates } from "../../../model/cib/status-section.ts";
import { OPEN_INCARNATION } from "../../../model/status/nodes.ts";
import { BOOT, INCARNATION, isDown } from "../status/node-states.ts";

/** The machine and the boot are empty where they are not known. */
interface BootedIncarnation {
  /** INCARNATION.MACHINE.BOOT, or INCARNATION alone. */
  readonly text: string;
  readonly incarnation: Incarnation;
  readonly machine: string;
  readonly boot: string;
}

function parseIncarnation(text = ""): BootedIncarnation {
  const [incarnation, machine = "", boot = ""] = text.split(".");
  return { text, incarnation: Number(incarnation), machine, boot };
}

export class OpenIncarnations {
  readonly #self: NodeId;
  readonly #open = new Map<NodeId, BootedIncarnation>();
  /** This incarnation and all earlier ones are accounted for, so an outdated record cannot open them again. */
  readonly #closed = new Map<NodeId, Incarnation>();
  /** The last incarnation that has left cleanly. */
  readonly #left = new Map<NodeId, Incarnation>();
  readonly #down = new Set<NodeId>();

  constructor(self: NodeId) {
    this.#self = self;
  }

  /**
   * Closes departed and fenced incarnations, and opens the members of a primary view. A clean leave counts even in a
   * view that is never established, because no later view repeats it once the node is back.
   */
  standing(quorumState: QuorumState): void {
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
        // It may be the same incarnation, if a fence device has falsely reported it as off.
        if (this.#down.delete(id)) this.#closed.delete(id);
        this.#follow(id, parseIncarnation(state.attributes[OPEN_INCARNATION]));
        this.#trackBoot(id, parseIncarnation(state.attributes[BOOT]));
      }
    }
  }

  /** Takes another coordinator's verdict on this node, so that it still holds if this node takes over. */
  followOwn(cib: Element, own: Incarnation): void {
    const state = nodeState(cib, `${this.#self}`);
    const isUnclean = state?.attributes["in_ccm"] === "false" && !isDown(state);
    const open = isUnclean ? Math.min(own, Number(state.attributes[INCARNATION] ?? own)) : own;
    const recorded = parseIncarnation(state?.attributes[OPEN_INCARNATION]);

    this.#open.set(this.#self, recorded.incarnation === open ? recorded : parseIncarnation(`${open}`));
  }

  /** The record about this node may be outdated, and would get it fenced after a restart of all nodes. */
  #follow(id: NodeId, recorded: BootedIncarnation): void {
    const { incarnation } = recorded;
    const isCurrent = incarnation > (this.#closed.get(id) ?? 0);
    if (id === this.#self || !isCurrent) return;

    this.close(id, incarnation - 1);
    if (this.#left.get(id) === incarnation) this.close(id, incarnation);
    else if (recorded.boot === "") this.open(id, incarnation);
    else this.#open.set(id, recorded);
  }

  /** A later incarnation on another boot of the same machine closes the open one. */
  #trackBoot(id: NodeId, reported: BootedIncarnation): void {
    const open = this.#open.get(id);
    if (open === undefined || reported.boot === "") return;

    const hasRebooted = open.machine === reported.machine && open.boot !== reported.boot;
    if (reported.incarnation === open.incarnation) this.#open.set(id, reported);
    else if (reported.incarnation > open.incarnation && hasRebooted) this.close(id, open.incarnation);
  }

  /** A clean leave says nothing about an earlier incarnation, whose resources it may never have probed. */
  #leave(id: NodeId, incarnation: Incarnation): void {
    this.#left.set(id, incarnation);
    if (this.#openOf(id) === incarnation) this.close(id, incarnation);
  }

  /** Closes this incarnation and all earlier ones. */
  close(id: NodeId, incarnation: Incarnation): void {
    this.#closed.set(id, Math.max(incarnation, this.#closed.get(id) ?? 0));
    if (this.#openOf(id) <= incarnation) this.#open.delete(id);
  }

  /** Has no effect while an earlier incarnation is open. */
  open(id: NodeId, incarnation: Incarnation): void {
    if (incarnation < this.#openOf(id)) this.#open.set(id, parseIncarnation(`${incarnation}`));
  }

  /** The open incarnation before this one, if any. */
  earlier(id: NodeId, incarnation: Incarnation): Incarnation | undefined {
    const open = this.#openOf(id);
    return open < incarnation ? open : undefined;
  }

  #openOf(id: NodeId): Incarnation {
    return this.#open.get(id)?.incarnation ?? Number.POSITIVE_INFINITY;
  }

  /** Records the verdict of the coordinator. An `admitted` incarnation replaces all earlier ones. */
  recordEdits(cib: Element, id: NodeId, admitted: Incarnation | undefined): CibEdit[] {
    const state = nodeState(cib, `${id}`);
    if (state === undefined || isDown(state)) return [];

    if (admitted !== undefined && this.#openOf(id) !== admitted) {
      this.close(id, admitted - 1);
      this.open(id, admitted);
    }
    if (this.#open.get(id)?.boot === "") this.#trackBoot(id, parseIncarnation(state.attributes[BOOT]));

    const record = this.#open.get(id)?.text;
    if (record === undefined || record === state.attributes[OPEN_INCARNATION]) return [];
    return [{ edit: "set", path: nodeStatePath(`${id}`), attributes: { [OPEN_INCARNATION]: record } }];
  }
}

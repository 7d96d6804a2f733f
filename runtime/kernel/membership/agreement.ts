// One node's state in the two-phase view agreement: its own proposal, held proposals and its promise.
//
// A node accepts each view number at most once, in increasing order. So view ids are unique, installed numbers only
// grow, and a higher view that this node never accepted is one that excludes it.

import type { Accept, MemberRef } from "./datagram.ts";
import { compareViewIds, type NodeId, type View, type ViewId } from "./view.ts";

/** How many accepted view ids are remembered. Forgetting one only makes the node leave a view and rejoin. */
const MAX_ACCEPTED = 64;

/** The limit of held proposals. At most one is held per proposer. */
export const MAX_HELD_PROPOSALS = 128;

/** Retransmissions at the short interval, before falling back to the heartbeat interval. */
export const MAX_FAST_RETRIES = 10;

export interface OwnProposal {
  readonly id: ViewId;
  readonly members: readonly MemberRef[];
  readonly accepts: Map<NodeId, Accept>;
  /** How often the proposal was renumbered because a member had promised a higher number. */
  readonly raises: number;
  /** A member promised this number to another proposal; the next retry takes a higher one. */
  superseded: boolean;
  retries: number;
  retryAtMs: number;
}

/** A proposal left unanswered because it omits a node that is still reachable here, or names one that is not yet. */
export interface HeldProposal {
  readonly id: ViewId;
  readonly members: readonly MemberRef[];
  readonly sinceMs: number;
}

/** An accepted view that is not installed yet. */
export interface AcceptedProposal {
  readonly id: ViewId;
  readonly members: readonly MemberRef[];
  /** How often in a row these members were accepted before, under lower numbers. */
  readonly repeats: number;
  retries: number;
  retryAtMs: number;
}

export class Agreement {
  /** The highest view number this node has proposed, accepted or installed. */
  promised: number;
  own: OwnProposal | undefined;
  awaited: AcceptedProposal | undefined;
  /** The proposals that are not answered yet: one per proposer, newest last. */
  held: HeldProposal[] = [];
  #accepted: Pick<HeldProposal, "id" | "members">[] = [];

  constructor(promised: number) {
    this.promised = promised;
  }

  nextNumber(promisedByOthers: number): number {
    return Math.max(this.promised, promisedByOthers) + 1;
  }

  /** Records that this node has accepted a proposal. A proposer accepts its own. */
  promise(id: ViewId, members: readonly MemberRef[]): void {
    this.promised = Math.max(this.promised, id.number);
    this.#accepted.push({ id, members });
    if (this.#accepted.length > MAX_ACCEPTED) this.#accepted.shift();
  }

  hasAccepted(id: ViewId): boolean {
    return this.#accepted.some((accepted) => compareViewIds(accepted.id, id) === 0);
  }

  /** True if this node has accepted the view's id, and for these members. */
  hasAcceptedView(view: View): boolean {
    return this.#accepted.some(
      ({ id, members }) => compareViewIds(id, view.id) === 0 && sameMembers(members, view.members),
    );
  }

  /** Holds a proposal for a later answer. A repeated proposal of the same members keeps its original time. */
  hold(id: ViewId, members: readonly MemberRef[], nowMs: number): void {
    const before = this.held.find((held) => held.id.proposer === id.proposer);
    const sinceMs = before !== undefined && sameMembers(before.members, members) ? before.sinceMs : nowMs;
    this.held = this.held.filter((held) => held !== before);
    if (this.held.length < MAX_HELD_PROPOSALS) this.held.push({ id, members, sinceMs });
  }

  drop(proposal: HeldProposal): void {
    this.held = this.held.filter((held) => held !== proposal);
  }

  /** Discards everything older than the installed view. */
  installed(view: View): void {
    this.promised = Math.max(this.promised, view.id.number);
    this.own = undefined;
    this.awaited = undefined;
    this.held = this.held.filter((held) => held.id.number > view.id.number);
    this.#accepted = this.#accepted.filter(({ id }) => id.number > view.id.number);
  }

  /** Forgets all proposals of a proposer that has restarted, because it may reuse their numbers. */
  forgetProposer(proposer: NodeId): void {
    this.#accepted = this.#accepted.filter(({ id }) => id.proposer !== proposer);
    this.held = this.held.filter((held) => held.id.proposer !== proposer);
    if (this.awaited?.id.proposer === proposer) this.awaited = undefined;
  }

  /** Forgets all proposals after a pause of this node. Only the promised number still binds it. */
  forgetAll(): void {
    this.own = undefined;
    this.awaited = undefined;
    this.held = [];
    this.#accepted = [];
  }
}

/** Compares ids and incarnations of two lists sorted by id. */
export function sameMembers(a: readonly MemberRef[], b: readonly MemberRef[]): boolean {
  return (
    a.length === b.length && a.every((member, i) => member.id === b[i]!.id && member.incarnation === b[i]!.incarnation)
  );
}

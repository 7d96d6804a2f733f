// Chooses the next view to aim for. Failed members are removed before new nodes are admitted, so a join never delays a
// failover.
//
// A clique is a set of nodes that all reach each other (clique.ts). A peer "shows" the view that its heartbeats name. A
// voter is a node with a vote.

import { assert } from "../assert.ts";
import { chooseClique, type Voting, votesIn } from "./clique.ts";
import type { MemberRef } from "./datagram.ts";
import type { Peer } from "./peers.ts";
import type { Incarnation, NodeId, View, ViewMember } from "./view.ts";

export interface Connectivity extends Voting {
  readonly self: NodeId;
  readonly incarnation: Incarnation;
  readonly view: View;
  /** The members of `view` by id. */
  readonly memberOf: ReadonlyMap<NodeId, ViewMember>;
  /** The peers with which this node would form a view, sorted by id. */
  readonly reachable: readonly MemberRef[];
  readonly reachableIds: ReadonlySet<NodeId>;
  readonly peers: ReadonlyMap<NodeId, Peer>;
  /** A voter has just appeared beside a running cluster, and may not have found all members yet. */
  readonly isVoterArriving: boolean;
}

export type ShrinkPlan =
  | { readonly kind: "none" }
  /**
   * No decision yet. Another member has lost these nodes, and nothing has arrived from them since, so it is open
   * whether the node or only a link has failed.
   */
  | { readonly kind: "wait"; readonly unsettled: readonly NodeId[] }
  | { readonly kind: "target"; readonly members: readonly MemberRef[] };

const NONE: ShrinkPlan = { kind: "none" };

/**
 * Computes which current members can stay together. Those that this node cannot reach are dropped. If a member reports
 * the loss of a node that is still reachable here, either that node or a link has failed. The plan then waits until it
 * is known which. For failed links, it keeps this node's clique.
 */
export function planShrink(graph: Connectivity): ShrinkPlan {
  const { view, self, reachableIds } = graph;
  const stay = view.members.filter((member) => member.id === self || reachableIds.has(member.id));
  const broken = brokenPairs(graph, stay);
  if (broken.length === 0) return stay.length === view.members.length ? NONE : target(stay);

  // A member that is reachable here is lost elsewhere. Only a later datagram from it proves that a link has failed.
  const unsettled = new Set<NodeId>();
  for (const [reporter, lost] of broken) {
    if (lost === self) continue;
    const seenMs = graph.peers.get(lost)?.lastSeenMs ?? Number.NEGATIVE_INFINITY;
    const lostMs = graph.peers.get(reporter)?.reachableChangedMs ?? Number.NEGATIVE_INFINITY;
    if (seenMs <= lostMs) unsettled.add(lost);
  }
  if (unsettled.size > 0) return { kind: "wait", unsettled: [...unsettled].sort((a, b) => a - b) };

  // All are alive, so links have failed: keep this node's clique.
  const cut = new Set(broken.map(([a, b]) => pairKey(a, b)));
  const rank = seniorityRank(view);
  const order = stay.map((member) => member.id).sort((a, b) => rank(a) - rank(b));
  const linked = (a: NodeId, b: NodeId) => !cut.has(pairKey(a, b));
  const kept = new Set(chooseClique({ order, linked, sharesView: () => true }, graph, self));
  return target(stay.filter((member) => kept.has(member.id)));
}

function target(members: readonly MemberRef[]): ShrinkPlan {
  return { kind: "target", members: members.map(({ id, incarnation }) => ({ id, incarnation })) };
}

/**
 * Pairs [a, b] where a reports that it cannot reach b. Only members that show the current view count; older reports may
 * predate it.
 */
function brokenPairs(graph: Connectivity, stay: readonly ViewMember[]): (readonly [NodeId, NodeId])[] {
  const pairs: (readonly [NodeId, NodeId])[] = [];
  for (const a of stay) {
    const peer = graph.peers.get(a.id);
    if (peer?.shown === undefined || peer.shown.number !== graph.view.id.number) continue;
    if (peer.shown.proposer !== graph.view.id.proposer) continue;
    for (const b of stay) {
      if (b.id !== a.id && peer.reaches.get(b.id) !== b.incarnation) pairs.push([a.id, b.id]);
    }
  }
  return pairs;
}

function pairKey(a: NodeId, b: NodeId): string {
  return a < b ? `${a} ${b}` : `${b} ${a}`;
}

/**
 * Ranks the members by their right to stay, from 0: the longest-serving in the chain of primary views, then lower ids.
 */
export function seniorityRank(view: View): (id: NodeId) => number {
  const newest = view.members.reduce((highest, member) => Math.max(highest, member.primaryNumber), 0);
  const seniority = (member: ViewMember) =>
    newest > 0 && member.primaryNumber === newest && member.seniority > 0 ? member.seniority : Number.MAX_SAFE_INTEGER;
  const sorted = [...view.members].sort((a, b) => seniority(a) - seniority(b) || a.id - b.id);
  const places = new Map(sorted.map((member, place) => [member.id, place]));
  return (id) => places.get(id) ?? Number.MAX_SAFE_INTEGER;
}

/**
 * A better view that includes new nodes, if there is one. It may drop current members. Every node only moves to better
 * views, so this terminates.
 */
export function planGrowth(graph: Connectivity): readonly MemberRef[] | undefined {
  const { self, view, memberOf } = graph;
  if (!graph.reachable.some(({ id }) => !memberOf.has(id))) return undefined;
  if (!view.members.every((member) => member.id === self || showsView(graph.peers.get(member.id), view))) {
    return undefined;
  }
  let candidates = graph.reachable.filter(
    ({ id }) => memberOf.has(id) || graph.peers.get(id)?.reaches.get(self) === graph.incarnation,
  );
  const groups = groupVotes(graph);
  // Each round removes at least one group of candidates.
  for (let rounds = candidates.length; rounds >= 0; rounds--) {
    const chosen = bestGrowth(graph, candidates);
    if (chosen === undefined) return undefined;
    const gainsVotes = votesIn(graph, chosen) > votesIn(graph, view.members);
    assert(gainsVotes || droppedMembers(view, chosen).length === 0, "a join may cost members only if it gains votes");
    const unwilling = unwillingGroups(graph, chosen, groups);
    if (unwilling.size === 0) return chosen;
    candidates = candidates.filter(({ id }) => !unwilling.has(groupOf(graph, id)));
  }
  return undefined;
}

export function droppedMembers(
  view: { readonly members: readonly MemberRef[] },
  next: readonly MemberRef[],
): readonly MemberRef[] {
  return view.members.filter(({ id }) => !next.some((member) => member.id === id));
}

/**
 * True if `next` is worth losing members of `kept`, who will be fenced. It needs more votes. While a voter is still
 * arriving and may yet find those members, it needs more nodes too.
 */
export function outweighs(graph: Connectivity, next: readonly MemberRef[], kept: readonly MemberRef[]): boolean {
  return votesIn(graph, next) > votesIn(graph, kept) && (next.length > kept.length || !graph.isVoterArriving);
}

/** The best clique if it is worth its losses; otherwise the best view that only adds nodes, if there is one. */
function bestGrowth(graph: Connectivity, candidates: readonly MemberRef[]): readonly MemberRef[] | undefined {
  const { members } = graph.view;
  const best = bestClique(graph, candidates);
  if (outweighs(graph, best, members)) return best;

  const fitting = candidates.filter(({ id }) => members.every((member) => isLinked(graph, member.id, id)));
  const grown = bestClique(graph, fitting);
  return grown.length > members.length && droppedMembers(graph.view, grown).length === 0 ? grown : undefined;
}

/** True if two candidates for a larger view reach each other. Every candidate is linked with this node. */
function isLinked({ self, memberOf, peers }: Connectivity, a: NodeId, b: NodeId): boolean {
  if (a === self || b === self || (memberOf.has(a) && memberOf.has(b))) return true;
  const reaches = (from: NodeId, to: NodeId) => peers.get(from)?.reaches.get(to) === peers.get(to)?.incarnation;
  return reaches(a, b) && reaches(b, a);
}

function bestClique(graph: Connectivity, candidates: readonly MemberRef[]): readonly MemberRef[] {
  const { self } = graph;
  const allNodes: MemberRef[] = [...candidates, { id: self, incarnation: graph.incarnation }];
  const linked = (a: NodeId, b: NodeId) => isLinked(graph, a, b);
  const sharesView = (a: NodeId, b: NodeId) => groupOf(graph, a) === groupOf(graph, b);
  const chosen = new Set(chooseClique({ order: byGroup(graph, allNodes), linked, sharesView }, graph, self));
  return allNodes.filter(({ id }) => chosen.has(id)).sort((a, b) => a.id - b.id);
}

/** The key of a node's group. A group is the set of nodes that show the same view. */
export function groupOf(graph: Connectivity, id: NodeId): string {
  const shown = id === graph.self ? graph.view.id : graph.peers.get(id)?.shown;
  return shown === undefined ? "" : `${shown.number} ${shown.proposer}`;
}

/** The votes of the live nodes that show each view. */
function groupVotes(graph: Connectivity): Map<string, number> {
  const votes = new Map([[groupOf(graph, graph.self), votesIn(graph, graph.view.members)]]);
  for (const peer of graph.peers.values()) {
    if (peer.shown === undefined || graph.memberOf.has(peer.id)) continue;
    const group = groupOf(graph, peer.id);
    votes.set(group, (votes.get(group) ?? 0) + graph.votesOf(peer.id));
  }
  return votes;
}

/** The groups that `chosen` would split without offering more votes than they have. Their nodes would refuse. */
function unwillingGroups(
  graph: Connectivity,
  chosen: readonly MemberRef[],
  groups: ReadonlyMap<string, number>,
): Set<string> {
  const omitted = [...graph.peers.keys()].filter((id) => !chosen.some((member) => member.id === id));
  const partial = new Set(omitted.map((id) => groupOf(graph, id)));
  const votes = votesIn(graph, chosen);
  const taken = chosen.map(({ id }) => groupOf(graph, id));
  return new Set(taken.filter((group) => partial.has(group) && (groups.get(group) ?? 0) >= votes));
}

function showsView(peer: Peer | undefined, view: View): boolean {
  return peer?.shown?.number === view.id.number && peer.shown.proposer === view.id.proposer;
}

/**
 * Sorts nodes by preference: those of groups with more votes first, for stability, then lower ids. Nodes whose view was
 * proposed by a node outside `nodes` come last.
 */
function byGroup(graph: Connectivity, nodes: readonly MemberRef[]): NodeId[] {
  const votes = new Map<string, number>();
  const firsts = new Map<string, NodeId>();
  for (const { id } of nodes) {
    const group = groupOf(graph, id);
    votes.set(group, (votes.get(group) ?? 0) + graph.votesOf(id));
    firsts.set(group, Math.min(id, firsts.get(group) ?? id));
  }
  const boundElsewhere = (id: NodeId) => {
    const proposer = graph.peers.get(id)?.shown?.proposer ?? id;
    return proposer === graph.self || ids.has(proposer) ? 0 : 1;
  };
  const ids = new Set(nodes.map(({ id }) => id));
  const key = (id: NodeId) => ({
    votes: votes.get(groupOf(graph, id)) ?? 0,
    first: firsts.get(groupOf(graph, id)) ?? id,
  });
  return nodes
    .map(({ id }) => ({ id, bound: boundElsewhere(id), ...key(id) }))
    .sort((a, b) => a.bound - b.bound || b.votes - a.votes || a.first - b.first || a.id - b.id)
    .map(({ id }) => id);
}

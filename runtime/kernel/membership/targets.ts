// Chooses the next view to aim for. Failed members are removed before new nodes are admitted, so a join never delays a
// failover.

import { chooseClique } from "./clique.ts";
import type { MemberRef } from "./datagram.ts";
import type { Peer } from "./peers.ts";
import type { Incarnation, NodeId, View, ViewMember } from "./view.ts";

export interface Connectivity {
  readonly self: NodeId;
  readonly incarnation: Incarnation;
  readonly view: View;
  /** The members of `view` by id. */
  readonly memberOf: ReadonlyMap<NodeId, ViewMember>;
  /** The peers with which this node would form a view, sorted by id. */
  readonly reachable: readonly MemberRef[];
  readonly reachableIds: ReadonlySet<NodeId>;
  readonly peers: ReadonlyMap<NodeId, Peer>;
}

export type ShrinkPlan =
  | { readonly kind: "none" }
  /**
   * Another member lost these nodes, and nothing has arrived from them since: either the node or only a link has
   * failed.
   */
  | { readonly kind: "wait"; readonly unsettled: readonly NodeId[] }
  | { readonly kind: "target"; readonly members: readonly MemberRef[] };

const NONE: ShrinkPlan = { kind: "none" };

/** Computes which current members can stay together. */
export function planShrink(graph: Connectivity): ShrinkPlan {
  const { view, self, reachableIds } = graph;
  const stay = view.members.filter((member) => member.id === self || reachableIds.has(member.id));
  const broken = brokenPairs(graph, stay);
  if (broken.length === 0) return stay.length === view.members.length ? NONE : target(stay);
  const unsettled = new Set<NodeId>();
  for (const [reporter, lost] of broken) {
    if (lost === self) continue;
    const seenMs = graph.peers.get(lost)?.lastSeenMs ?? Number.NEGATIVE_INFINITY;
    const lostMs = graph.peers.get(reporter)?.reachableChangedMs ?? Number.NEGATIVE_INFINITY;
    if (seenMs <= lostMs) unsettled.add(lost);
  }
  if (unsettled.size > 0) return { kind: "wait", unsettled: [...unsettled].sort((a, b) => a - b) };
  const cut = new Set(broken.map(([a, b]) => pairKey(a, b)));
  const rank = seniorityRank(view);
  const order = stay.map((member) => member.id).sort((a, b) => rank(a) - rank(b));
  const kept = new Set(chooseClique(order, (a, b) => !cut.has(pairKey(a, b)), self));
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

/** Ranks members for eviction: the longest-serving in the chain of primary views stay first, then lower ids. */
export function seniorityRank(view: View): (id: NodeId) => number {
  const newest = view.members.reduce((highest, member) => Math.max(highest, member.primaryNumber), 0);
  const seniority = (member: ViewMember) =>
    newest > 0 && member.primaryNumber === newest && member.seniority > 0 ? member.seniority : Number.MAX_SAFE_INTEGER;
  const sorted = [...view.members].sort((a, b) => seniority(a) - seniority(b) || a.id - b.id);
  const places = new Map(sorted.map((member, place) => [member.id, place]));
  return (id) => places.get(id) ?? Number.MAX_SAFE_INTEGER;
}

/**
 * A larger view that includes new nodes, if there is one. It may drop current members. Every node only moves to larger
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
  const groups = groupSizes(graph);
  // Each round removes at least one group of candidates.
  for (let rounds = candidates.length; rounds >= 0; rounds--) {
    const chosen = bestClique(graph, candidates);
    if (chosen.length <= view.members.length) return undefined;
    const unwilling = unwillingGroups(graph, chosen, groups);
    if (unwilling.size === 0) return chosen;
    candidates = candidates.filter(({ id }) => !unwilling.has(groupOf(graph, id)));
  }
  return undefined;
}

function bestClique(graph: Connectivity, candidates: readonly MemberRef[]): readonly MemberRef[] {
  const { self, memberOf } = graph;
  const allNodes: MemberRef[] = [...candidates, { id: self, incarnation: graph.incarnation }];
  const incarnations = new Map(allNodes.map(({ id, incarnation }) => [id, incarnation]));
  const reaches = (a: NodeId, b: NodeId) =>
    a === self || b === self || graph.peers.get(a)?.reaches.get(b) === incarnations.get(b);
  const linked = (a: NodeId, b: NodeId) => (memberOf.has(a) && memberOf.has(b)) || (reaches(a, b) && reaches(b, a));
  const chosen = new Set(chooseClique(byGroup(graph, allNodes), linked, self));
  return allNodes.filter(({ id }) => chosen.has(id)).sort((a, b) => a.id - b.id);
}

/** A key for the view that a node shows. */
function groupOf(graph: Connectivity, id: NodeId): string {
  const shown = id === graph.self ? graph.view.id : graph.peers.get(id)?.shown;
  return shown === undefined ? "" : `${shown.number} ${shown.proposer}`;
}

/** The number of live nodes that show each view. */
function groupSizes(graph: Connectivity): Map<string, number> {
  const sizes = new Map<string, number>([[groupOf(graph, graph.self), graph.view.members.length]]);
  for (const peer of graph.peers.values()) {
    if (peer.shown === undefined || graph.memberOf.has(peer.id)) continue;
    const group = groupOf(graph, peer.id);
    sizes.set(group, (sizes.get(group) ?? 0) + 1);
  }
  return sizes;
}

/** Partly chosen groups that would gain nothing, and so would refuse. */
function unwillingGroups(
  graph: Connectivity,
  chosen: readonly MemberRef[],
  groups: ReadonlyMap<string, number>,
): Set<string> {
  const taken = new Map<string, number>();
  for (const { id } of chosen) {
    const group = groupOf(graph, id);
    taken.set(group, (taken.get(group) ?? 0) + 1);
  }
  const unwilling = new Set<string>();
  for (const [group, count] of taken) {
    const size = groups.get(group) ?? count;
    if (count < size && size >= chosen.length) unwilling.add(group);
  }
  return unwilling;
}

function showsView(peer: Peer | undefined, view: View): boolean {
  return peer?.shown?.number === view.id.number && peer.shown.proposer === view.id.proposer;
}

/**
 * Preference order: larger existing views first, for stability, then lower ids. Nodes whose proposer is unreachable
 * from here come last.
 */
function byGroup(graph: Connectivity, nodes: readonly MemberRef[]): NodeId[] {
  const sizes = new Map<string, number>();
  const firsts = new Map<string, NodeId>();
  for (const { id } of nodes) {
    const group = groupOf(graph, id);
    sizes.set(group, (sizes.get(group) ?? 0) + 1);
    firsts.set(group, Math.min(id, firsts.get(group) ?? id));
  }
  const boundElsewhere = (id: NodeId) => {
    const proposer = graph.peers.get(id)?.shown?.proposer ?? id;
    return proposer === graph.self || incarnations.has(proposer) ? 0 : 1;
  };
  const incarnations = new Set(nodes.map(({ id }) => id));
  const key = (id: NodeId) => ({
    size: sizes.get(groupOf(graph, id)) ?? 0,
    first: firsts.get(groupOf(graph, id)) ?? id,
  });
  return nodes
    .map(({ id }) => ({ id, bound: boundElsewhere(id), ...key(id) }))
    .sort((a, b) => a.bound - b.bound || b.size - a.size || a.first - b.first || a.id - b.id)
    .map(({ id }) => id);
}

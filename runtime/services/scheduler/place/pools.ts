// Placement of a pool, which is a clone or bundle. Each row is one copy or replica, and its lead instance chooses the
// node. Running rows keep their nodes where they can, and the others are spread over the rest.
//
// A sheet lists the terms of a score, and a bond is a colocation, written or implied. See "Terms" in ../README.md.

import { INFINITY } from "../../../model/values/score.ts";
import { hasFailed } from "../observe/queries.ts";
import type { Instance, Node, Row, Service } from "../observe/state.ts";
import { contentBans } from "./accidents.ts";
import { type Board, closureOf, nodeOf, record, sheetFor } from "./board.ts";
import { choose } from "./choice.ts";
import { follow } from "./colocation.ts";
import { isPinned } from "./holds.ts";
import { ranked } from "./lists.ts";
import { influencesOn, primaryPreferences, rankAhead } from "./look-ahead.ts";
import type { Assignment, Term } from "./placement.ts";
import { promotionAppeal } from "./promotion-score.ts";
import { currentNodeOf, homeOf, leadOf, leadsOf, swapToStay } from "./rows.ts";
import { add, ban, isMandatory, sumOn, termOf, termOn, totalOn } from "./terms.ts";
import { weigh } from "./trial.ts";

/** The state of one pool's placement. */
interface Spread {
  readonly board: Board;
  readonly service: Service;
  readonly perNode: number;
  /** One member of each row that cannot leave its node. */
  readonly pinned: readonly Instance[];
  /** The number of rows placed, by `Node.index`. */
  readonly counts: number[];
}

/** A row, as it competes for a node. */
interface Contender {
  readonly lead: Instance;
  /** The node on which it runs. */
  readonly home: Node | undefined;
  readonly healthy: boolean;
}

/** Outweighs a preference, but not a move or a ban. */
const SCORE = INFINITY / 2;

/**
 * The terms that keep the containers of one bundle on their nodes. During a rollout, a container that moves is
 * recreated out of turn. So none moves for balance or for a preference.
 */
function rolloutTerms({ cluster }: Board, containers: readonly Instance[]): Map<Instance, Term> {
  const terms = new Map<Instance, Term>();
  if (!containers.some(({ id }) => cluster.definitions.options.keptInstances?.has(id))) return terms;

  for (const instance of containers) {
    const node = currentNodeOf(instance);
    const stopsAnyway = hasFailed(instance) || instance.active.some(({ changed }) => changed !== undefined);
    if (node !== undefined && !stopsAnyway) terms.set(instance, termOn({ kind: "rollout", instance }, node, SCORE));
  }
  return terms;
}

/**
 * Places `size` rows, at most `perNode` on a node, in three passes: the containers that stay during a rollout, the
 * healthy rows that may keep their node, and all others. In each pass, `weigh` computes a row's scores, `choose`
 * proposes a node, and `settle` records it.
 */
export function placePool(board: Board, service: Service, size: number, perNode: number): void {
  const { nodes } = board.cluster;
  const isStuck = (member: Instance) => member.active.length > 0 && isPinned(board.holds, member);
  const pinned = service.rows.map((row) => membersOf(row).find(isStuck)).filter((member) => member !== undefined);
  const spread: Spread = { board, service, perNode, pinned, counts: nodes.map(() => 0) };
  const leads = leadsOf(service.rows);
  addPoolTerms(board, service, leads);

  // During a rollout, the containers that can stay are settled first.
  for (const [lead, term] of rolloutTerms(board, leads)) {
    add(sheetFor(board, lead), term);
    const home = currentNodeOf(lead);
    const choice = choose(board, lead, weigh(board, lead, fullNodeBans(spread, lead, spread.counts)), home);
    if (choice.node === home) settle(spread, lead, choice);
  }

  const shared = sheetFor(board, service);
  const open = new Set(nodes.filter((node) => closureOf(board, node) === undefined && totalOn(shared, node) >= 0));
  const contenders = byPrecedence(spread, leads.map(contenderOf), open);
  keepHomes(spread, contenders, open, size);

  for (const { lead } of contenders.filter(({ lead }) => !board.assignments.has(lead))) {
    settle(spread, lead, choose(board, lead, weigh(board, lead, fullNodeBans(spread, lead, spread.counts))));
  }
  swapToStay(service, board.assignments);
  if (service.definition.kind === "bundle") for (const lead of leads) completeReplica(board, lead);
}

/** The instances that run on the row's node. Of a replica, only the container counts. */
function membersOf(row: Row): readonly Instance[] {
  return row.instances[0]?.service.definition.kind === "bundle" ? leadsOf([row]) : row.instances;
}

function contenderOf(lead: Instance): Contender {
  const instances = membersOf(lead.row);
  return { lead, home: homeOf({ instances }), healthy: !instances.some(hasFailed) };
}

/**
 * The order in which rows keep or choose a node. The first criterion that tells two rows apart decides:
 * - The row does not run on a node where its own fixed scores, such as locations, are negative.
 * - It has the higher promotion score.
 * - It runs. Among running rows: on one node only, on a node in `open`, on a node that the pool scores higher, without
 *   a failure, and on a node that the pool's primaries score higher.
 *
 * Rows that tie stay in the order of their numbers.
 */
function byPrecedence(
  { board, service }: Spread,
  contenders: readonly Contender[],
  open: ReadonlySet<Node>,
): Contender[] {
  const shared = sheetFor(board, service);
  const bonds = board.bonds.byDependent.get(service) ?? [];
  const ofPrimaries = bonds.map((bond) => primaryPreferences(board, bond));

  return ranked(contenders, ({ lead, home, healthy }) => {
    const appeal = sheetFor(board, lead).terms.find(({ why }) => why.kind === "promotion-score");
    const promotionScore = Math.max(0, ...(appeal?.scores.values ?? []));
    const isUnwelcome = home !== undefined && sumOn(board.fixed.terms.get(lead) ?? [], home) < 0;
    const merits = [Number(!isUnwelcome), promotionScore, Number(home !== undefined)];
    if (home === undefined) return merits;

    const isSingle = lead.active.length <= 1;
    merits.push(Number(isSingle), Number(open.has(home)), totalOn(shared, home), Number(healthy));
    return [...merits, sumOn(ofPrimaries, home)];
  });
}

/** Settles the rows that are entitled to their node, up to an even share for each open node. */
function keepHomes(spread: Spread, contenders: readonly Contender[], open: ReadonlySet<Node>, size: number): void {
  const share = Math.min(spread.perNode, Math.max(1, Math.floor(size / open.size)));
  let unplaced = size - spread.counts.reduce((sum, count) => sum + count, 0);

  for (const { lead, home, healthy } of contenders) {
    if (home === undefined || !healthy || lead.row.surplus || spread.board.assignments.has(lead)) continue;
    if (!open.has(home) || (spread.counts[home.index] ?? 0) >= share) continue;

    const assignment = stayAt(spread, lead, home, unplaced - 1);
    if (assignment === undefined) continue;

    settle(spread, lead, assignment);
    unplaced -= 1;
  }
}

/** The assignment to `home`, if the row can run there and `otherRows` are enough to fill all better nodes. */
function stayAt(spread: Spread, lead: Instance, home: Node, otherRows: number): Assignment | undefined {
  if (otherRows < 0) return undefined;

  const { board, counts, perNode } = spread;
  const choice = choose(board, lead, weigh(board, lead, fullNodeBans(spread, lead, counts)), home);
  if (choice.node === home) return choice;
  if (choice.node === undefined || totalOn(sheetFor(board, lead), home) <= -INFINITY) return undefined;

  // Scores depend on which nodes are full, so the row is weighed again as if the better node were.
  const { index } = choice.node;
  const freePlaces = perNode - (counts[index] ?? 0);
  return stayAt({ ...spread, counts: counts.with(index, perNode) }, lead, home, otherRows - freePlaces);
}

/** Adds what follows from the whole to each row: the nodes that it shuns, and the promotion scores. */
function addPoolTerms(board: Board, service: Service, leads: readonly Instance[]): void {
  const { definition, pool } = service;
  const shared = sheetFor(board, service);
  for (const bond of influencesOn(board, service)) rankAhead(board, shared, bond);

  // A finite negative score must not be outweighed by an instance's own terms.
  const isShunned = (node: Node) => totalOn(shared, node) < 0 && totalOn(shared, node) > -INFINITY;
  const shunned = ban(board.cluster.nodes, { kind: "negative-for-all", service }, isShunned);
  const followsScores =
    pool?.promotable === true && definition.kind === "clone" && definition.content.kind === "primitive";

  for (const lead of leads) {
    if (followsScores) add(sheetFor(board, lead), promotionAppeal(board, lead));
    add(sheetFor(board, lead), shunned);
  }
}

/**
 * Bans the nodes that have as many rows as they may. A row that cannot leave its node counts there even before it is
 * placed, but only against the rows that can move.
 */
function fullNodeBans(
  { board, service, perNode, pinned }: Spread,
  { row }: Instance,
  counts: readonly number[],
): Term[] {
  const taken = counts.slice();
  for (const member of pinned.some((stuck) => stuck.row === row) ? [] : pinned) {
    const home = currentNodeOf(member);
    const isUncounted = nodeOf(board, leadOf(member.row)) !== home && homeOf(row) !== home;
    if (home !== undefined && isUncounted) taken[home.index] = (taken[home.index] ?? 0) + 1;
  }

  const isFull = (node: Node) => (taken[node.index] ?? 0) >= perNode;
  return [ban(board.cluster.nodes, { kind: "per-node-limit", service }, isFull)];
}

/** Records the lead's assignment. The other members of a cloned group follow at once. */
function settle(spread: Spread, lead: Instance, assignment: Assignment): void {
  const { board, service, counts } = spread;
  const { node } = assignment;

  record(board, lead, assignment);
  if (node !== undefined) counts[node.index] = (counts[node.index] ?? 0) + 1;

  for (const member of service.definition.kind === "clone" ? lead.row.instances.slice(1) : []) {
    followRow(board, member);
    const limits = fullNodeBans(spread, member, copyCounts(board, member));
    record(board, member, choose(board, member, weigh(board, member, limits), currentNodeOf(member) ?? node));
  }
}

/**
 * The placed copies of one member of a cloned group, by `Node.index`. With collocated=false, they differ from the
 * counts of the rows.
 */
function copyCounts(board: Board, member: Instance): number[] {
  const position = member.row.instances.indexOf(member);
  const counts = board.cluster.nodes.map(() => 0);
  for (const { instances } of member.service.rows) {
    const node = nodeOf(board, instances[position]);
    if (node !== undefined) counts[node.index] = (counts[node.index] ?? 0) + 1;
  }
  return counts;
}

/** Makes the instance follow its mandatory primaries within its own row. */
function followRow(board: Board, instance: Instance): void {
  for (const bond of board.bonds.byDependent.get(instance) ?? []) {
    const isInternal = "row" in bond.primary && bond.primary.row === instance.row;
    if (isInternal && isMandatory(bond.score)) follow(board, sheetFor(board, instance), instance, bond);
  }
}

/** Places a replica's address, connection and content, once all containers have their nodes. */
function completeReplica(board: Board, container: Instance): void {
  for (const instance of container.row.instances.filter((part) => part !== container)) {
    followRow(board, instance);
    const choice = choose(board, instance, weigh(board, instance, replicaLimits(board, container, instance)));
    if (nodeOf(board, container) !== undefined || choice.node === undefined || isPinned(board.holds, instance)) {
      record(board, instance, choice);
      continue;
    }

    // Without its container, a connection runs nowhere. It still counts as load, so that other resources do not shift.
    const term = ban(board.cluster.nodes, { kind: "host", primary: container });
    const terms = [...choice.terms, term];
    record(board, instance, { node: undefined, role: "Stopped", terms, scores: term.scores, why: term.why });
    board.loads[choice.node.index] = (board.loads[choice.node.index] ?? 0) + 1;
  }
}

/** The terms that bind a part of a replica to its container. The content runs on its guest node or not at all. */
function replicaLimits(board: Board, container: Instance, instance: Instance): Term[] {
  const { nodes, links } = board.cluster;
  const host = nodeOf(board, container);
  if (instance.primitive.implicit !== undefined) {
    // A container on a remote node is reached from the member that reaches that node.
    const relay = host && instance.primitive.implicit === "connection" ? links.get(host)?.connection : undefined;
    const member = nodeOf(board, relay);
    return relay === undefined ? [] : [ban(nodes, { kind: "host", primary: relay }, (node) => node !== member)];
  }

  const guest = nodes.find((node) => links.get(node)?.connection.row === instance.row);
  const state = guest === undefined || host === undefined ? "host-stopped" : closureOf(board, guest);
  // Standby has no effect on a bundle's own node.
  const replica = { container, guest: host && guest };
  if (state !== undefined && state !== "standby") return [ban(nodes, { kind: "unavailable", state, replica })];
  const pin = termOf(nodes, { kind: "bundle-node" }, (node) => (node === guest ? INFINITY : -INFINITY));
  return host === undefined ? [pin] : [pin, ...contentBans(board, instance, host)];
}

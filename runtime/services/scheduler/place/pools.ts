// Placement of a clone or bundle: running rows keep their nodes where they can, and the others are spread.

import { INFINITY } from "../../../model/values/score.ts";
import type { Instance, Node, Row, Service } from "../observe/state.ts";
import { contentBans, unlessMispaired } from "./accidents.ts";
import { type Board, closureOf, nodeOf, record, sheetFor } from "./board.ts";
import { choose } from "./choice.ts";
import { follow } from "./colocation.ts";
import { ranked } from "./lists.ts";
import { influencesOn, primaryPreferences, rankAhead } from "./look-ahead.ts";
import type { Assignment, Term } from "./placement.ts";
import { promotionAppeal } from "./promotion-score.ts";
import { currentNodeOf, hasFailed, leadOf, leadsOf } from "./rows.ts";
import { add, ban, isMandatory, sheetOf, termOf, totalOn } from "./terms.ts";
import { weigh } from "./trial.ts";

interface Spread {
  readonly board: Board;
  readonly service: Service;
  readonly perNode: number;
  /** The number of rows placed, by `Node.index`. */
  readonly counts: number[];
  /** The number of rows that may still get a node. */
  vacancies: number;
}

export function placePool(board: Board, service: Service, size: number, perNode: number): void {
  const { nodes } = board.cluster;
  const spread: Spread = { board, service, perNode, counts: nodes.map(() => 0), vacancies: size };
  const leads = leadsOf(service.rows);
  addPoolTerms(board, service, leads);

  const usable = nodes.filter((node) => isUsable(spread, node));
  const fairShare = Math.max(1, Math.floor(size / Math.max(1, usable.length)));
  const queue = ranked(leads, (lead) => meritsOf(spread, lead));

  for (const lead of queue) {
    const node = rowNodeOf(lead.row);
    if (node === undefined || !usable.includes(node) || (spread.counts[node.index] ?? 0) >= fairShare) continue;
    if (lead.removed || hasRowFailed(lead)) continue;

    const assignment = keep(spread, lead, node);
    if (assignment !== undefined) settle(spread, lead, assignment);
  }

  for (const lead of queue.filter((lead) => !board.assignments.has(lead))) {
    const limits = limitsOf(spread, spread.counts);
    settle(spread, lead, unlessMispaired(board, lead, limits, choose(board, lead, weigh(board, lead, limits))));
  }
  if (service.definition.kind === "bundle") for (const lead of leads) completeReplica(board, lead);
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

function isUsable({ board, service }: Spread, node: Node): boolean {
  return closureOf(board, node) === undefined && totalOn(sheetFor(board, service), node) >= 0;
}

/** The instances that run on the row's node; in a bundle, the container stands for all. */
function residentsOf(lead: Instance): readonly Instance[] {
  return lead.service.definition.kind === "bundle" ? [lead] : lead.row.instances;
}

function rowNodeOf(row: Row): Node | undefined {
  const lead = leadOf(row);
  return lead && residentsOf(lead).find(({ active }) => active.length > 0)?.active[0]?.node;
}

function hasRowFailed(lead: Instance): boolean {
  return residentsOf(lead).some(hasFailed);
}

/**
 * First the rows that may stay, then by promotion score, then those that run once, and then by their claim to their
 * node.
 */
function meritsOf(spread: Spread, lead: Instance): number[] {
  const { board, service } = spread;
  const node = rowNodeOf(lead.row);
  const appeal = appealOf(board, lead);
  if (node === undefined) return [1, appeal, 0];

  const sharedScore = totalOn(sheetFor(board, service), node);
  const bondScore = (board.bonds.byDependent.get(service) ?? []).reduce(
    (total, bond) => total + (primaryPreferences(board, bond).scores[node.index] ?? 0),
    0,
  );
  return [
    Number(totalOn(sheetOf(board.cluster.nodes, board.standing.terms.get(lead) ?? []), node) >= 0),
    appeal,
    lead.active.length <= 1 ? 2 : 1,
    Number(isUsable(spread, node)),
    sharedScore,
    Number(!hasRowFailed(lead)),
    bondScore,
  ];
}

/** Its best promotion score on any node. */
function appealOf(board: Board, lead: Instance): number {
  const term = sheetFor(board, lead).terms.find(({ why }) => why.kind === "promotion-score");
  return Math.max(0, ...(term?.scores ?? []));
}

/** A row keeps its node if the other rows suffice to fill every node that it would like better. */
function keep(spread: Spread, lead: Instance, current: Node): Assignment | undefined {
  const counts = spread.counts.slice();
  for (let others = spread.vacancies - 1; others >= 0; others -= 1) {
    const assignment = choose(spread.board, lead, weigh(spread.board, lead, limitsOf(spread, counts)), current);
    const { node } = assignment;
    if (node === current) return assignment;
    if (node === undefined) return undefined;
    counts[node.index] = (counts[node.index] ?? 0) + 1;
  }
  return undefined;
}

function limitsOf({ board, service, perNode }: Spread, counts: readonly number[]): Term[] {
  const isFull = (node: Node) => (counts[node.index] ?? 0) >= perNode;
  return [ban(board.cluster.nodes, { kind: "per-node-limit", service }, isFull)];
}

/** Records the lead's assignment. The other members of a cloned group follow at once. */
function settle(spread: Spread, lead: Instance, assignment: Assignment): void {
  const { board, service, counts } = spread;
  const { node } = assignment;

  record(board, lead, assignment);
  if (node !== undefined) {
    counts[node.index] = (counts[node.index] ?? 0) + 1;
    spread.vacancies -= 1;
  }

  for (const member of service.definition.kind === "clone" ? followersOf(lead) : []) {
    followRow(board, member);
    const limits = limitsOf(spread, copyCounts(board, member));
    record(board, member, choose(board, member, weigh(board, member, limits), currentNodeOf(member) ?? node));
  }
}

/** By `Node.index`. With collocated=false, they differ from the counts of the rows. */
function copyCounts(board: Board, member: Instance): number[] {
  const position = member.row.instances.indexOf(member);
  const counts = board.cluster.nodes.map(() => 0);
  for (const { instances } of member.service.rows) {
    const node = nodeOf(board, instances[position]);
    if (node !== undefined) counts[node.index] = (counts[node.index] ?? 0) + 1;
  }
  return counts;
}

function followersOf(lead: Instance): Instance[] {
  return lead.row.instances.filter((instance) => instance !== lead);
}

function followRow(board: Board, instance: Instance): void {
  for (const bond of board.bonds.byDependent.get(instance) ?? []) {
    const isInternal = "row" in bond.primary && bond.primary.row === instance.row;
    if (isInternal && isMandatory(bond.score)) follow(board, sheetFor(board, instance), instance, bond);
  }
}

/** Places a replica's address, connection and content, once all containers have their nodes. */
function completeReplica(board: Board, container: Instance): void {
  for (const instance of followersOf(container)) {
    followRow(board, instance);
    const choice = choose(board, instance, weigh(board, instance, replicaLimits(board, container, instance)));
    if (nodeOf(board, container) === undefined) withdraw(board, instance, choice, container);
    else record(board, instance, choice);
  }
}

/** Without its container, a connection runs nowhere. It still counts as load, so that other resources do not shift. */
function withdraw(board: Board, instance: Instance, choice: Assignment, container: Instance): void {
  const { node, terms } = choice;
  if (instance.frozen !== undefined || node === undefined) {
    record(board, instance, choice);
    return;
  }

  const term = ban(board.cluster.nodes, { kind: "host", primary: container });
  record(board, instance, { role: "Stopped", terms: [...terms, term], scores: term.scores, why: term.why });
  board.loads[node.index] = (board.loads[node.index] ?? 0) + 1;
}

/** A replica's content runs on its guest node or not at all. */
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

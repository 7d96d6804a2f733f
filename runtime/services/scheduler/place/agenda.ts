// The order of placement: connections first, then by priority, and every primary before its dependents. The result is a
// list of tasks, which place.ts carries out.

import { flat, flatMap, NONE } from "../../../kernel/objects.ts";
import { INFINITY } from "../../../model/values/score.ts";
import { compareText } from "../../../model/values/text.ts";
import { byPriority, instancesIn } from "../observe/queries.ts";
import type { Instance, Node, Service } from "../observe/state.ts";
import { advise, type Board, bondsAt, closureOf, sheetFor } from "./board.ts";
import type { Bond } from "./bonds.ts";
import { compareCapacity } from "./capacity.ts";
import { ranked } from "./lists.ts";
import { preferenceTerm, primaryPreferences } from "./look-ahead.ts";
import { homeOf, leadsOf, type Party, partiesOf } from "./rows.ts";
import { isMandatory, type Sheet, sheetOf, totalOn } from "./terms.ts";

/** A dependent follows each bond as soon as that primary is placed, so its later primaries see which nodes remain. */
export type PlacementTask =
  | { readonly kind: "follow"; readonly bond: Bond }
  /** The instance adds the preferences of its mandatory dependents (look-ahead.ts). */
  | { readonly kind: "consult"; readonly instance: Instance }
  /** An instance, or a clone or bundle with all its instances. */
  | { readonly kind: "decide"; readonly party: Party };

type Item = PlacementTask | { readonly kind: "visit"; readonly party: Party };

/** The ranking of a service counts at most this many primaries, which keeps long chains linear. */
const MAX_PRIMARIES = 32;

export function agendaOf(board: Board): PlacementTask[] {
  const parties = flatMap(servicesByPrecedence(board), decidersOf);
  const connections = parties.filter((party) => "row" in party && party.primitive.connectsTo !== undefined);
  const roots = connections.concat(parties);

  // A depth-first search with an explicit stack, because a chain of colocations may be thousands long.
  const tasks: PlacementTask[] = [];
  const visited = new Set<Party>();
  const pending = roots.map((party): Item => ({ kind: "visit", party })).reverse();
  for (let item = pending.pop(); item !== undefined; item = pending.pop()) {
    if (item.kind !== "visit") tasks.push(item);
    else if (!visited.has(item.party)) {
      visited.add(item.party);
      for (const next of itemsFor(board, item.party).reverse()) pending.push(next);
    }
  }
  return tasks;
}

/** The parties that get a decision: each instance of a primitive or group, or a clone or bundle as a whole. */
function decidersOf(service: Service): readonly Party[] {
  return service.pool === undefined ? instancesIn(service) : [service];
}

/**
 * The work for one party, in order: place and follow its mandatory primaries, add the preferences of its mandatory
 * dependents, place and follow its advisory primaries, and decide.
 */
function itemsFor({ bonds }: Board, party: Party): Item[] {
  const isInstance = "row" in party;
  const needs = isInstance ? (bonds.byDependent.get(party) ?? NONE) : outerBondsOf(bonds, party);

  const items: Item[] = [];
  for (const bond of needs) if (isMandatory(bond.score)) items.push(...itemsForBond(bond));
  if (isInstance) items.push({ kind: "consult", instance: party });
  for (const bond of needs) if (!isMandatory(bond.score)) items.push(...itemsForBond(bond));
  items.push({ kind: "decide", party });
  return items;
}

/** The bonds of a pool and of its instances, except those among them. */
function outerBondsOf({ byDependent }: Board["bonds"], pool: Service): Bond[] {
  const bonds = flatMap(partiesOf(pool), (party) => byDependent.get(party) ?? NONE);
  return bonds.filter(({ primary }) => !("row" in primary) || primary.service !== pool);
}

function itemsForBond(bond: Bond): Item[] {
  const primaries = "row" in bond.primary ? flat(bond.primaryRows) : [bond.primary];
  return [...primaries.map((party): Item => ({ kind: "visit", party })), { kind: "follow", bond }];
}

/**
 * By priority. Where capacity counts, equal priorities are ranked by `rankingScores`: running services come first, and
 * then those with the strongest preferences.
 */
function servicesByPrecedence(board: Board): Service[] {
  const { services, definitions } = board.cluster;
  if (definitions.properties.placement === "default") return byPriority(services);

  const nodes = nodesByPrecedence(board);
  const preferences = withoutCloneTickets(board);
  return byPriority(ranked(services, (service) => rankingScores(preferences, service, nodes)));
}

/**
 * The board without the bans that withheld tickets put on clones. Such a clone stops, but its preferences still rank it
 * and its dependents.
 */
function withoutCloneTickets(board: Board): Board {
  const { nodes, services } = board.cluster;
  const sheets = new Map(board.sheets);
  for (const clone of services.filter(({ definition }) => definition.kind === "clone")) {
    const terms = sheetFor(board, clone).terms.filter(({ why }) => why.kind !== "ticket");
    sheets.set(clone, sheetOf(nodes, terms));
  }
  return { ...board, sheets };
}

/** The nodes in the order in which they would be filled. Two services are compared by their scores in this order. */
function nodesByPrecedence(board: Board): Node[] {
  const { nodes, definitions } = board.cluster;
  const isOpen = (node: Node) => Number(closureOf(board, node) === undefined);
  return nodes.toSorted(
    (left, right) =>
      isOpen(right) - isOpen(left) ||
      (definitions.properties.placement === "balanced" ? compareCapacity(board, right, left) : 0) ||
      compareText(left.name, right.name),
  );
}

/** A service's score on its current node, and then on each of `nodes`, with those of its members and its primaries. */
function rankingScores(board: Board, service: Service, nodes: readonly Node[]): number[] {
  const [party = service] = decidersOf(service);
  const sheet = sheetOf(board.cluster.nodes, sheetFor(board, party).terms);

  // Members without influence count too, because these scores only order the services, and choose no node.
  const memberBonds = decidersOf(service).flatMap((member) =>
    bondsAt(board.bonds.byPrimary, member).filter(({ why }) => why.kind === "group"),
  );
  for (const bond of memberBonds) advise(board, sheet, preferenceTerm(board, bond, 1));
  addPrimaries(board, sheet, party);

  const current = homeOf({ instances: leadsOf(service.rows) });
  return [current, ...nodes].map((node) => (node === undefined ? -INFINITY : totalOn(sheet, node)));
}

/** Adds the preferences of the party's primaries, and of theirs in turn. */
function addPrimaries(board: Board, sheet: Sheet, party: Party): void {
  const weights = new Map([[party, 1]]);
  for (const [dependent, weight] of weights) {
    for (const bond of board.bonds.byDependent.get(dependent) ?? []) {
      if (weights.has(bond.primary) || weights.size > MAX_PRIMARIES) continue;
      weights.set(bond.primary, (weight * bond.score) / INFINITY);
      advise(board, sheet, primaryPreferences(board, bond, weight));
    }
  }
}

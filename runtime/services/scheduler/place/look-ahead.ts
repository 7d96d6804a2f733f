// The look-ahead: before a primary chooses its node, it adds the preferences of its dependents, so that they can follow
// it. If web must run with db and is banned from n1, db avoids n1 too, unless that leaves db no node.
//
// A bond is such a colocation, written or implied. A sheet lists the terms of the scores of one party, which is an
// instance, or a clone or bundle as a whole. See "Terms" in ../README.md.

import { INFINITY } from "../../../model/values/score.ts";
import type { Instance } from "../observe/state.ts";
import { type Board, bondsAt, closureOf, leavesNode, sheetFor } from "./board.ts";
import type { Bond } from "./bonds.ts";
import { siteOf } from "./nodes.ts";
import type { Term } from "./placement.ts";
import { leadOf, type Party } from "./rows.ts";
import { isNeutral } from "./scores.ts";
import { add, copyOf, isMandatory, type Sheet, sheetOf, totalOn } from "./terms.ts";

/** Paths through a dense net of bonds multiply, so a look-ahead counts a dependent at most this often. */
const MAX_VISITS = 8;

/** It crosses at most this many advisory or negative bonds, which keeps placement linear in their number. */
const MAX_LOOSE_BONDS = 64;

/**
 * The bonds whose dependents have a say in where the primary runs. One with influence=false has a say only while the
 * primary is stopped.
 */
export function influencesOn(board: Board, primary: Party): readonly Bond[] {
  const bonds = bondsAt(board.bonds.byPrimary, primary);
  if (bonds.length === 0 || bonds.every(({ influence }) => influence)) return bonds;

  const isStopped = ({ active }: Instance) => active.length === 0;
  return bonds.filter(
    (bond) =>
      bond.influence || ("row" in primary ? isStopped(primary) : bond.primaryRows.every((row) => row.every(isStopped))),
  );
}

/**
 * Whether the primary ignores this dependent. As in Pacemaker, the containers of a bundle with a primitive look ahead
 * at the bundle's first dependent only.
 */
export function isUnheard({ bonds }: Board, bond: Bond): boolean {
  const { primary, why } = bond;
  if ("row" in primary || primary.definition.kind !== "bundle") return false;
  const hasContent = primary.rows.length > 0 && primary.definition.content !== undefined;
  return hasContent && bonds.byPrimary.get(primary)?.[0]?.why !== why;
}

/** Looks ahead at the instance's mandatory dependents, or at its advisory ones. */
export function consult(board: Board, sheet: Sheet, instance: Instance, kind: "mandatory" | "advisory"): void {
  const leadsRow = instance.service.pool !== undefined && leadOf(instance.row) === instance;
  for (const bond of influencesOn(board, instance)) {
    if (isMandatory(bond.score) !== (kind === "mandatory") || isUnheard(board, bond)) continue;
    // Dependents cannot change a choice of one node, and skipping them keeps long chains linear.
    if (leadsRow || hasChoice(sheet) || board.cluster.definitions.options.withScores === true)
      lookAhead(board, sheet, bond);
  }
}

function hasChoice({ totals }: Sheet): boolean {
  const left = totals.values.filter((total) => total > -INFINITY);
  return left.length > 1 || left.some((total) => total < 0);
}

interface Visit {
  readonly bond: Bond;
  /** The product of the scores of the bonds on the way, each as a fraction of INFINITY. */
  readonly weight: number;
  readonly depth: number;
  /** The nearest colocation constraint on the way is stronger than its primary's stickiness (`yields`). */
  readonly makesWay: boolean;
}

/**
 * Adds the preferences of the bond's dependent, and of those that follow it in turn, depth first. Each is scaled by the
 * scores of the bonds on the way. If a dependent's preferences would leave no node with a score of at least `lowest`,
 * they are skipped, and so are those of its followers.
 */
function lookAhead(board: Board, sheet: Sheet, first: Bond, lowest = 0): void {
  const path: Party[] = [];
  // Allocated late, because most dependents have no followers.
  let visits: Map<Party, number> | undefined;
  let looseBonds = 0;
  const pending: Visit[] = [{ bond: first, weight: first.score / INFINITY, depth: 0, makesWay: yields(first) }];

  for (let visit = pending.pop(); visit !== undefined; visit = pending.pop()) {
    const { bond, weight, depth, makesWay } = visit;
    const { dependent } = bond;
    while (path.length > depth) path.pop();
    const count = visits?.get(dependent) ?? 0;
    if (count >= MAX_VISITS || (count > 0 && path.includes(dependent))) continue;

    visits?.set(dependent, count + 1);
    const term = preferenceTerm(board, bond, weight, weight < 0 && makesWay && mayDisplacePrimary(board, bond));
    if (!leavesNode(board, sheet, term, lowest)) continue;
    add(sheet, term);
    if (bond.adopted) continue;

    const followers = influencesOn(board, dependent);
    if (followers.length === 0) continue;

    visits ??= new Map<Party, number>().set(dependent, 1);
    path.push(dependent);
    for (const next of followers.length > 1 ? followers.toReversed() : followers) {
      if (next.score < INFINITY) looseBonds += 1;
      if (next.score < INFINITY && looseBonds > MAX_LOOSE_BONDS) continue;

      const nextMakesWay = next.why.kind === "colocation" ? yields(next) : makesWay;
      pending.push({ bond: next, weight: (weight * next.score) / INFINITY, depth: depth + 1, makesWay: nextMakesWay });
    }
  }
}

/**
 * Whether a dependent that avoids its primary may push that off the dependent's last node. A group may only if the
 * locations of the group as a whole leave it no other.
 */
function mayDisplacePrimary(board: Board, { adopted, dependent, why }: Bond): boolean {
  if (adopted) return false;
  if (why.kind !== "colocation" || why.colocation.dependent.definition.kind !== "group") return true;

  const { terms } = sheetFor(board, dependent);
  const locations = terms.filter(
    ({ why }) => why.kind === "bundle-node" || (why.kind === "location" && why.location.subject.whole),
  );
  return hasSingleNode(sheetOf(board.cluster.nodes, locations));
}

function hasSingleNode({ totals }: Sheet): boolean {
  return totals.values.filter((total) => total >= 0).length === 1;
}

/** The dependent's scores, scaled by a weight. */
export function preferenceTerm(board: Board, bond: Bond, weight: number, makesWay = false): Term {
  const { dependent, attribute, why } = bond;
  const sheet = sheetFor(board, dependent);

  // With a negative weight, the dependent is a rival. That it cannot run on a node is a reason to go there only if the
  // rival has a single node left.
  const heedsNegative = weight >= 0 || (makesWay && hasSingleNode(sheet));

  const values = bestBySite(board, sheet, attribute);
  for (let index = 0; index < values.length; index += 1) {
    const preference = values[index] ?? 0;
    values[index] = preference > 0 || (preference < 0 && heedsNegative) ? weighted(preference, weight) : 0;
  }

  const scores = { listed: board.cluster.nodes, values, others: 0 };
  return { scores, why: { kind: "dependent", dependent, attachment: why } };
}

/** A preference too faint to count still breaks a tie, in the direction of the bond. */
function weighted(preference: number, weight: number): number {
  if (weight === 1) return preference;
  const product = weight * preference;
  return Math.sign(product) * Math.round(Math.abs(product)) || Math.sign(weight);
}

/** The look-ahead reversed: the primary's scores, as far as the bond passes them on. */
export function primaryPreferences(board: Board, bond: Bond, weight = 1): Term {
  return preferenceTerm(board, { ...bond, dependent: bond.primary }, (weight * bond.score) / INFINITY);
}

/** A primary makes way only if the bond is stronger than its stickiness. */
function yields({ why, score }: Bond): boolean {
  return why.kind === "colocation" && why.colocation.primary.definition.settings.stickiness < Math.abs(score);
}

/**
 * A look-ahead that ranks the nodes without excluding any. Where it would exclude one, it leaves a score of 1 at most.
 */
export function rankAhead(board: Board, sheet: Sheet, bond: Bond): void {
  const trial = copyOf(sheet);
  lookAhead(board, trial, bond, 1 - INFINITY);

  const { listed, values: before } = sheet.totals;
  const totals = trial.totals.values.map((after, at) => (after < 0 ? Math.min(before[at] ?? 0, 1) : after));
  const scores = { listed, values: totals.map((total, at) => total - (before[at] ?? 0)), others: 0 };
  if (isNeutral(scores)) return;

  // The totals are replaced, since no finite term could lower INFINITY.
  sheet.terms.push({ scores, why: { kind: "dependent", dependent: bond.dependent, attachment: bond.why } });
  sheet.totals.values.splice(0, totals.length, ...totals);
}

/** For each node, the best score among the available nodes that share its value of the attribute. */
function bestBySite(board: Board, sheet: Sheet, attribute: string): number[] {
  const { nodes } = board.cluster;
  if (attribute === "#uname")
    return nodes.map((node) => (closureOf(board, node) === undefined ? totalOn(sheet, node) : -INFINITY));

  const best = new Map<string | undefined, number>();
  for (const node of nodes.filter((node) => closureOf(board, node) === undefined)) {
    const site = siteOf(node, attribute);
    best.set(site, Math.max(best.get(site) ?? -INFINITY, totalOn(sheet, node)));
  }
  return nodes.map((node) => best.get(siteOf(node, attribute)) ?? -INFINITY);
}

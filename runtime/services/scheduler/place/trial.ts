// Computes the scores with which one instance of a clone or bundle chooses its node. They depend on the nodes that the
// other copies have taken, and pools.ts may try several assumptions about those. So each attempt works on a "trial
// sheet": a disposable copy of the instance's sheet, which is its list of score terms.
//
// A bond is a colocation, written or implied: the dependent follows the primary. Its score makes it mandatory
// (±INFINITY) or advisory. See "Terms" in ../README.md.

import { INFINITY } from "../../../model/values/score.ts";
import { groupOf } from "../compile/accidents.ts";
import type { Instance, Node } from "../observe/state.ts";
import { advise, type Board, bondsAt, closureOf, sheetFor } from "./board.ts";
import { isPairing } from "./bond-roles.ts";
import type { Bond } from "./bonds.ts";
import { favourite } from "./choice.ts";
import { bondTerm, follow, primaryNodes } from "./colocation.ts";
import { consult } from "./look-ahead.ts";
import type { Term } from "./placement.ts";
import { currentNodeOf, homeOf } from "./rows.ts";
import { add, copyOf, isMandatory, type Sheet, sumOn, totalOn } from "./terms.ts";

/**
 * Returns a trial sheet for the instance. Its mandatory bonds are on its own sheet already. This adds, in order:
 * - `limits`: the caller's terms, such as bans of the nodes that have enough copies.
 * - For each mandatory, positive bond of an interleaved clone, the restriction to one copy of the primary (`pair`).
 * - The preferences of the resources that must run with the instance, or apart from it.
 * - The instance's own advisory bonds.
 * - The preferences of the resources that have an advisory bond to it.
 *
 * The order matters, because a preference is skipped if it would leave no node. An earlier one therefore prevails.
 */
export function weigh(board: Board, instance: Instance, limits: readonly Term[]): Sheet {
  const sheet = copyOf(sheetFor(board, instance));
  const bonds = bondsAt(board.bonds.byDependent, instance);
  for (const term of limits) add(sheet, term);

  for (const bond of bonds) if (bond.score >= INFINITY && isPairing(bond)) pair(board, sheet, instance, bond);
  const heedsDependents = !isUnwantedGroup(board, instance, limits);
  if (heedsDependents) consult(board, sheet, instance, "mandatory");

  for (const bond of bonds.filter(({ score }) => !isMandatory(score))) {
    if (isPairing(bond)) pair(board, sheet, instance, bond);
    else follow(board, sheet, instance, bond);
  }
  if (heedsDependents) consult(board, sheet, instance, "advisory");
  return sheet;
}

/**
 * Whether the instance belongs to a stopped copy of a cloned group, and its own scores are negative on every available
 * node. Its dependents' preferences are then ignored. They could raise a score to 0 or more, and so start the copy.
 */
function isUnwantedGroup(board: Board, instance: Instance, limits: readonly Term[]): boolean {
  if (groupOf(instance.service) === undefined || homeOf(instance.row) !== undefined) return false;

  const terms = [...(board.fixed.terms.get(instance) ?? []), ...limits];
  return board.cluster.nodes.every((node) => closureOf(board, node) !== undefined || sumOn(terms, node) < 0);
}

/**
 * Binds a copy of an interleaved clone to one copy of its primary. A mandatory bond bans every node that is not beside
 * that partner. An advisory bond adds its score beside the partner, unless that would leave no node.
 */
function pair(board: Board, sheet: Sheet, instance: Instance, bond: Bond): void {
  const partner = partnerNode(board, sheet, instance, bond);
  if (partner === undefined) return;

  if (isMandatory(bond.score)) add(sheet, bondTerm(board, bond, [partner], [0, -INFINITY]));
  else advise(board, sheet, bondTerm(board, bond, [partner], [bond.score, 0]));
}

/**
 * The node of the primary's copy with which the instance is paired. That is the instance's current node if it may stay
 * there and the primary has a copy there. Otherwise it is the best of the primary's nodes.
 */
function partnerNode(board: Board, sheet: Sheet, instance: Instance, bond: Bond): Node | undefined {
  const primaries = primaryNodes(board, bond) ?? [];
  const current = primaries.find((node) => node === currentNodeOf(instance));
  const mayStay = current !== undefined && closureOf(board, current) === undefined && totalOn(sheet, current) >= 0;
  return mayStay ? current : favourite(board, instance, sheet, primaries);
}

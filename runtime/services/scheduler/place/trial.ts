// Trial scores for an instance of a clone or bundle, which depend on the nodes that other rows have taken.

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
 * A trial sheet for the instance: a copy of its own, with `limits`, its advisory bonds and its dependents' preferences.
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

/** A stopped copy of a group whose scores are negative on every free node is not started for its dependents' sake. */
function isUnwantedGroup(board: Board, instance: Instance, limits: readonly Term[]): boolean {
  if (groupOf(instance.service) === undefined || homeOf(instance.row) !== undefined) return false;

  const terms = [...(board.fixed.terms.get(instance) ?? []), ...limits];
  return board.cluster.nodes.every((node) => closureOf(board, node) !== undefined || sumOn(terms, node) < 0);
}

/** Binds a copy of an interleaved clone to one copy of its primary. */
function pair(board: Board, sheet: Sheet, instance: Instance, bond: Bond): void {
  const partner = partnerNode(board, sheet, instance, bond);
  if (partner === undefined) return;

  if (isMandatory(bond.score)) add(sheet, bondTerm(board, bond, [partner], [0, -INFINITY]));
  else advise(board, sheet, bondTerm(board, bond, [partner], [bond.score, 0]));
}

/**
 * The node of that copy: the instance's current node if the primary is there, or else the best of the primary's nodes.
 */
function partnerNode(board: Board, sheet: Sheet, instance: Instance, bond: Bond): Node | undefined {
  const primaries = primaryNodes(board, bond) ?? [];
  const current = primaries.find((node) => node === currentNodeOf(instance));
  const mayStay = current !== undefined && closureOf(board, current) === undefined && totalOn(sheet, current) >= 0;
  return mayStay ? current : favourite(board, instance, sheet, primaries);
}

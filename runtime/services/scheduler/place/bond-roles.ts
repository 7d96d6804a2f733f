// What the roles that a bond names mean: whether it places instances, promotes them, or does nothing.

import { INFINITY } from "../../../model/values/score.ts";
import type { Role } from "../define/definitions.ts";
import type { Bond } from "./bonds.ts";
import { serviceOf } from "./rows.ts";
import { isMandatory } from "./terms.ts";

/** An advisory bond, or one to a primitive, has no effect if it names a role that its resources never have. */
export function isVoid(bond: Bond): boolean {
  const { dependentRole, primary, primaryRole, score } = bond;
  if (!isMandatory(score) && isPromotableRole(primaryRole) && !namesRole(bond)) return true;
  return "row" in primary && !isForRole(bond) && (isPromotableRole(dependentRole) || isPromotableRole(primaryRole));
}

export function isPromotableRole(role: Role | undefined): role is "Promoted" | "Unpromoted" {
  return role === "Promoted" || role === "Unpromoted";
}

/** It follows the instances of a promotable primary in one role. */
export function namesRole({ primary, primaryRole }: Bond): boolean {
  return isPromotableRole(primaryRole) && serviceOf(primary).pool?.promotable === true;
}

/** The bond holds for one role of a promotable dependent. */
function isForRole({ dependent, dependentRole }: Bond): boolean {
  return isPromotableRole(dependentRole) && serviceOf(dependent).pool?.promotable === true;
}

/** A mandatory bond to any instance of a clone. */
function demandsAnyCopy(bond: Bond): boolean {
  return bond.score >= INFINITY && serviceOf(bond.primary).definition.kind === "clone" && !namesRole(bond);
}

export function isInterleaved({ dependent }: Bond): boolean {
  return serviceOf(dependent).pool?.interleave === true;
}

/** Any copy of the primary will do, so the bond only excludes the nodes without one. */
export function isUnpaired(bond: Bond): boolean {
  return demandsAnyCopy(bond) && !isInterleaved(bond);
}

/** A bond for one role decides who is promoted. */
export function concernsPromotion(bond: Bond): boolean {
  return isForRole(bond) && (bond.dependentRole === "Promoted" || !isUnpaired(bond));
}

/** It names the primitive in a bundle, which it can stop, but not move. */
export function concernsContent(bond: Bond): boolean {
  return bond.why.kind === "colocation" && bond.why.colocation.dependent.alias !== undefined && !isForRole(bond);
}

/** A bond for one role affects where instances run only if its primary is a clone. */
export function concernsNodes(bond: Bond): boolean {
  if (!isForRole(bond)) return !concernsContent(bond);
  if (serviceOf(bond.primary).definition.kind !== "clone") return false;

  const isUnpromoted = bond.dependentRole === "Unpromoted";
  if (namesRole(bond)) return isUnpromoted || !isMandatory(bond.score);
  return demandsAnyCopy(bond) && (isUnpromoted || isInterleaved(bond));
}

/** An instance of an interleaved clone is bound to one instance of a primary clone, not to all. */
export function isPairing(bond: Bond): boolean {
  return isInterleaved(bond) && !("row" in bond.primary) && concernsNodes(bond);
}

// Classifies a bond (a colocation, see bonds.ts) by the roles that it names: it may decide where the dependent runs,
// which of its instances are promoted, both, or nothing.

import { INFINITY } from "../../../model/values/score.ts";
import type { Role } from "../define/definitions.ts";
import type { Bond } from "./bonds.ts";
import { serviceOf } from "./rows.ts";
import { isMandatory } from "./terms.ts";

/**
 * Whether the bond has no effect, because it names a role that its resources never have. That applies to an advisory
 * bond, and to one whose primary is not cloned.
 */
export function isVoid(bond: Bond): boolean {
  const { dependentRole, primary, primaryRole, score } = bond;
  if (!isMandatory(score) && isPromotableRole(primaryRole) && !namesRole(bond)) return true;
  return "row" in primary && !isForRole(bond) && (isPromotableRole(dependentRole) || isPromotableRole(primaryRole));
}

export function isPromotableRole(role: Role | undefined): role is "Promoted" | "Unpromoted" {
  return role === "Promoted" || role === "Unpromoted";
}

/** Whether the bond follows only the promoted, or only the unpromoted, instances of a promotable primary. */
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

/** Whether any copy of the primary will do, so that the bond only excludes the nodes without one. */
export function isUnpaired(bond: Bond): boolean {
  return demandsAnyCopy(bond) && !isInterleaved(bond);
}

/** Whether the bond has a say in which instances of the dependent are promoted. */
export function concernsPromotion(bond: Bond): boolean {
  return isForRole(bond) && (bond.dependentRole === "Promoted" || !isUnpaired(bond));
}

/** Whether the dependent is the primitive inside a bundle. Such a bond can stop it, but cannot move its container. */
export function concernsContent(bond: Bond): boolean {
  return bond.why.kind === "colocation" && bond.why.colocation.dependent.alias !== undefined && !isForRole(bond);
}

/**
 * Whether the bond has a say in where the dependent runs. A bond without a role of the dependent has, unless it names
 * the primitive inside a bundle. A bond for one role of the dependent has only if the primary is a clone, and:
 * - it also names a role of the primary, and is advisory or is for the unpromoted dependent; or
 * - it demands any copy of the primary, and the dependent is interleaved or the bond is for its unpromoted role.
 */
export function concernsNodes(bond: Bond): boolean {
  if (!isForRole(bond)) return !concernsContent(bond);
  if (serviceOf(bond.primary).definition.kind !== "clone") return false;

  const isUnpromoted = bond.dependentRole === "Unpromoted";
  if (namesRole(bond)) return isUnpromoted || !isMandatory(bond.score);
  return demandsAnyCopy(bond) && (isUnpromoted || isInterleaved(bond));
}

/** Whether the bond pairs each copy of an interleaved clone with one copy of the primary, instead of with all. */
export function isPairing(bond: Bond): boolean {
  return isInterleaved(bond) && !("row" in bond.primary) && concernsNodes(bond);
}

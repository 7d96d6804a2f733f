// Colocation constraints, lowered to pairs of a dependent and its primary.

import type { Element } from "../../../kernel/cib/element.ts";
import { flatMap } from "../../../kernel/objects.ts";
import { parseBoolean } from "../../../model/values/text.ts";
import type { Colocation, Subject } from "./cluster.ts";
import {
  allPairs,
  ConstraintFault,
  isList,
  type Members,
  neighbours,
  type Pair,
  roleIn,
  type Scope,
  scoreIn,
  setsOf,
  sideOf,
} from "./reading.ts";

export function colocationsOf(scope: Scope, constraint: Element): Colocation[] {
  const { id = "", score: written = "0", "node-attribute": attribute = "#uname" } = constraint.attributes;
  const colocations: Colocation[] = [];
  const add = (dependents: Members, primaries: Members, score: number): void => {
    const dependentRole = roleIn(dependents.attributes["role"]);
    const primaryRole = roleIn(primaries.attributes["role"]);
    const origin = { constraint: id, element: dependents.id };

    const pairs = dependents === primaries ? pairsWithin(dependents, score) : pairsBetween(dependents, primaries);
    for (const { first: dependent, next: primary } of pairs) {
      if (score === 0 || dependent === primary) continue;
      const influence = parseBoolean(constraint.attributes["influence"]) ?? dependent.definition.settings.critical;
      colocations.push({ dependent, primary, dependentRole, primaryRole, score, attribute, influence, origin });
    }
  };

  const score = scoreIn(scope, written);
  const sets = setsOf(scope, constraint);
  for (const set of sets) add(set, set, scoreIn(scope, set.attributes["score"] ?? written));
  for (const { first, next } of sets.length > 0 ? neighbours(sets) : [sidesOf(scope, constraint)])
    add(first, next, score);
  return colocations;
}

function sidesOf(scope: Scope, constraint: Element): Pair<Members> {
  const { attributes } = constraint;
  if (isList(scope, attributes["rsc"]) && isList(scope, attributes["with-rsc"])) {
    throw new ConstraintFault("two templates or tags cannot be colocated");
  }
  return {
    first: sideOf(scope, constraint, "rsc", { role: attributes["rsc-role"] ?? "" }),
    next: sideOf(scope, constraint, "with-rsc", { role: attributes["with-rsc-role"] ?? "" }),
  };
}

/**
 * The pairs within one set, each as dependent and primary. In a sequential set, each member follows the one before it,
 * as in a group. With a negative score, every two members avoid each other.
 */
function pairsWithin({ subjects, sequential, attributes }: Members, score: number): Pair<Subject>[] {
  const inOrder = !sequential ? [] : score > 0 ? neighbours(subjects) : allPairs(subjects);
  const isReversed = score > 0 && (attributes["ordering"] ?? "group") !== "group";
  return isReversed ? inOrder : inOrder.map(({ first, next }) => ({ first: next, next: first }));
}

/**
 * The pairs between two neighbouring sets, of which the first follows the second. A sequential set takes part only with
 * the member at its end, and any other set with all its members.
 */
function pairsBetween(dependents: Members, primaries: Members): Pair<Subject>[] {
  const heads = dependents.sequential ? dependents.subjects.slice(0, 1) : dependents.subjects;
  const tails = primaries.sequential ? primaries.subjects.slice(-1) : primaries.subjects;
  return flatMap(heads, (first) => tails.map((next) => ({ first, next })));
}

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

/** Dependents of one set with primaries of another, or of the same. */
interface Bond {
  readonly dependents: Members;
  readonly primaries: Members;
  /** The first of each follows the next. */
  readonly pairs: readonly Pair<Subject>[];
  readonly score: number;
}

export function colocationsOf(scope: Scope, constraint: Element): Colocation[] {
  const { id = "", score: written = "0", influence, "node-attribute": attribute = "#uname" } = constraint.attributes;
  const score = scoreIn(scope, written);
  const sets = setsOf(scope, constraint);
  const bonds = sets.map((set) => bondWithin(set, scoreIn(scope, set.attributes["score"] ?? written)));
  const sides = sets.length > 0 ? neighbours(sets) : [sidesOf(scope, constraint)];
  for (const { first, next } of sides) bonds.push(bondBetween(first, next, score));

  return flatMap(bonds, (bond) => {
    const dependentRole = roleIn(bond.dependents.attributes["role"]);
    const primaryRole = roleIn(bond.primaries.attributes["role"]);
    const pairs = bond.score === 0 ? [] : bond.pairs.filter(({ first, next }) => first !== next);

    return pairs.map(({ first: dependent, next: primary }) => ({
      dependent,
      primary,
      dependentRole,
      primaryRole,
      score: bond.score,
      attribute,
      influence: parseBoolean(influence) ?? dependent.definition.settings.critical,
      origin: { constraint: id, element: bond.dependents.id },
    }));
  });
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
 * In a sequence each member follows the one before it, as in a group. Members that repel each other do so in every
 * pair.
 */
function bondWithin(set: Members, score: number): Bond {
  const { subjects, sequential, attributes } = set;
  const inOrder = !sequential ? [] : score > 0 ? neighbours(subjects) : allPairs(subjects);
  const isReversed = score > 0 && (attributes["ordering"] ?? "group") !== "group";
  const pairs = isReversed ? inOrder : inOrder.map(({ first, next }) => ({ first: next, next: first }));
  return { dependents: set, primaries: set, pairs, score };
}

/** Each set follows the next one. */
function bondBetween(dependents: Members, primaries: Members, score: number): Bond {
  const ends = endOf(primaries, "last");
  const pairs = flatMap(endOf(dependents, "first"), (first) => ends.map((next) => ({ first, next })));
  return { dependents, primaries, pairs, score };
}

/** The members at which a neighbouring set attaches: one end of a sequence, or all of a set without one. */
function endOf({ subjects, sequential }: Members, end: "first" | "last"): readonly Subject[] {
  if (!sequential) return subjects;
  return end === "first" ? subjects.slice(0, 1) : subjects.slice(-1);
}

// Order constraints, lowered to orderings between two events. A symmetrical constraint also yields its inverse.

import type { Element } from "../../../kernel/cib/element.ts";
import { flatMap } from "../../../kernel/objects.ts";
import { idOf } from "../../../model/cib/elements.ts";
import { parseScore } from "../../../model/values/score.ts";
import { parseBoolean } from "../../../model/values/text.ts";
import { choiceOf } from "../define/settings.ts";
import { activates, type Event, type Ordering, type Subject, type Verb } from "./cluster.ts";
import { allPairs, ConstraintFault, isList, type Members, neighbours, type Scope, setsOf, sideOf } from "./reading.ts";

const VERBS = ["start", "stop", "promote", "demote"] as const;
const KINDS = ["mandatory", "optional", "serialize"] as const;
const INVERSE: Readonly<Record<Verb, Verb>> = { start: "stop", stop: "start", promote: "demote", demote: "promote" };

type Attributes = Element["attributes"];
type Side = Pick<Members, "subjects" | "attributes">;
/** What the orderings of one constraint or set have in common. */
type Manner = Pick<Ordering, "kind" | "direction" | "origin">;

export function orderingsOf(scope: Scope, constraint: Element): Ordering[] {
  const { attributes } = constraint;
  const manner = mannerOf(attributes, { constraint: idOf(constraint) });
  const sets = setsOf(scope, constraint);
  if (sets.length > 0) {
    const within = sets.flatMap((set) =>
      orderWithin(set, mannerOf({ ...attributes, ...set.attributes }, { ...manner.origin, element: set.id })),
    );
    return [...within, ...neighbours(sets).flatMap(({ first, next }) => orderBetween(first, next, manner))];
  }

  // A tag or template turns both sides into sets, and the action of a set is start by default.
  const hasList = isList(scope, attributes["first"]) || isList(scope, attributes["then"]);
  const { "first-action": action = "start", "then-action": nextAction = hasList ? "start" : action } = attributes;
  const first = sideOf(scope, constraint, "first", { action });
  const next = sideOf(scope, constraint, "then", { action: nextAction });

  const between = orderBetween(first, next, manner);
  if (hasList) return [...orderWithin(first, manner), ...orderWithin(next, manner), ...between];

  const minimum = minimumOf(first, attributes);
  if (minimum === undefined) return between;
  return between.map((ordering) => (ordering.direction === "inverse" ? ordering : { ...ordering, minimum }));
}

function mannerOf(attributes: Attributes, origin: Ordering["origin"]): Manner {
  const { kind: written, score, symmetrical } = attributes;
  const isAdvisory = written === undefined && score !== undefined && parseScore(score) === 0;
  const kind = choiceOf(KINDS, written) ?? (isAdvisory ? "optional" : "mandatory");
  const isSymmetrical = kind !== "serialize" && (parseBoolean(symmetrical) ?? true);
  return { kind, direction: isSymmetrical ? "as-written" : "one-way", origin };
}

/** How many copies of a clone suffice, if not all. */
function minimumOf({ subjects: [subject] }: Side, attributes: Attributes): number | undefined {
  if (subject?.definition.kind !== "clone") return undefined;
  const { minimum } = subject.definition.pool;
  if (minimum > 0) return minimum;
  return parseBoolean(attributes["require-all"]) === false ? 1 : undefined;
}

function verbOf({ attributes: { action = "start" } }: Side): Verb {
  const verb = choiceOf(VERBS, action);
  if (verb === undefined) throw new ConstraintFault(`the action "${action}" does not exist`);
  return verb;
}

function orderWithin(set: Members, manner: Manner): Ordering[] {
  const pairs = manner.kind === "serialize" ? allPairs(set.subjects) : set.sequential ? neighbours(set.subjects) : [];
  const alone = (subject: Subject): Side => ({ subjects: [subject], attributes: { action: verbOf(set) } });
  return flatMap(pairs, ({ first, next }) => orderBetween(alone(first), alone(next), manner));
}

/**
 * Orders each resource of `first` before each of `next`. Unless the manner is one-way, it adds the inverse: "start a,
 * then start b" also yields "stop b, then stop a".
 */
function orderBetween(first: Side, next: Side, { kind, direction, origin }: Manner): Ordering[] {
  const orderings: Ordering[] = [];

  // Every pair is ordered, even in a sequence, because the members at its ends may have nothing to do.
  const add = (before: Side, verb: Verb, after: readonly Event[], direction: Manner["direction"]): void => {
    // require-all=false applies only to starts and promotions. Every stop and demotion is awaited.
    const isAnyOf = activates(verb) && parseBoolean(before.attributes["require-all"]) === false;
    const events = eventsOf(before, verb);
    const minimum = isAnyOf ? 1 : undefined;
    for (const first of isAnyOf ? [events] : events.map((event) => [event])) {
      for (const then of after)
        orderings.push({ first, then, kind: isAnyOf ? "mandatory" : kind, minimum, direction, origin });
    }
  };

  const firstVerb = verbOf(first);
  const nextVerb = verbOf(next);
  add(first, firstVerb, eventsOf(next, nextVerb), direction);
  if (direction !== "one-way") add(next, INVERSE[nextVerb], eventsOf(first, INVERSE[firstVerb]), "inverse");
  return orderings;
}

function eventsOf({ subjects }: Side, verb: Verb): Event[] {
  return subjects.map((subject) => ({ subject, verb }));
}

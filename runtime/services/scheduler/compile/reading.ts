// What all kinds of constraint share: their resources, sets, roles and scores, and the faults for which one is ignored.

import { childrenNamed, type Element } from "../../../kernel/cib/element.ts";
import { flatMap } from "../../../kernel/objects.ts";
import { idOf } from "../../../model/cib/elements.ts";
import { parseScore } from "../../../model/values/score.ts";
import { parseBoolean, parseRole } from "../../../model/values/text.ts";
import type { Role } from "../define/definitions.ts";
import type { Observation } from "../observe/state.ts";
import type { Subject } from "./cluster.ts";
import type { Names } from "./subjects.ts";

/** What a constraint is read against. */
export interface Scope {
  readonly observation: Observation;
  readonly names: Names;
}

/** Abandons one constraint. The message completes "Constraint X is ignored: ". */
export class ConstraintFault extends Error {
  readonly remedy: string;

  constructor(message: string, remedy = "Correct or remove it.") {
    super(message);
    this.remedy = remedy;
  }
}

/** A <resource_set>, or the resource, tag or template that an attribute names. */
export interface Members {
  /** The id of the set. */
  readonly id?: string | undefined;
  readonly subjects: readonly Subject[];
  readonly sequential: boolean;
  readonly attributes: Element["attributes"];
}

export function setsOf(scope: Scope, constraint: Element): Members[] {
  return childrenNamed(constraint, "resource_set").map((written) => {
    const set = scope.observation.definitions.ruleInput.resolve(written);
    if (set === undefined) throw new ConstraintFault(`the set "${written.attributes["id-ref"]}" does not exist`);

    return {
      id: idOf(set),
      subjects: flatMap(childrenNamed(set, "resource_ref"), (reference) => subjectsNamed(scope, idOf(reference))),
      sequential: parseBoolean(set.attributes["sequential"]) ?? true,
      attributes: set.attributes,
    };
  });
}

/** The resources that an attribute of a constraint names, as a set without a sequence. */
export function sideOf(
  scope: Scope,
  constraint: Element,
  attribute: string,
  attributes: Members["attributes"],
): Members {
  const name = constraint.attributes[attribute];
  if (name === undefined) throw new ConstraintFault(`it has neither the attribute ${attribute} nor a <resource_set>`);
  return { subjects: subjectsNamed(scope, name), sequential: false, attributes };
}

/** Whether the name is that of a tag or template, and so stands for several resources. */
export function isList({ names }: Scope, name = ""): boolean {
  return names.lists.has(name) && !names.subjects.has(name);
}

function subjectsNamed({ names }: Scope, name: string): Subject[] {
  const named = names.subjects.get(name);
  if (named !== undefined) return [named];

  return (names.lists.get(name) ?? [name]).map((id) => {
    const subject = names.subjects.get(id);
    if (subject !== undefined) return subject;
    const outer = names.enclosing.get(id);
    if (outer !== undefined) throw new ConstraintFault(`${id} is inside ${outer}`, `Use ${outer}.`);
    throw new ConstraintFault(`"${id}" is not a resource, template or tag`);
  });
}

/** Parses the role that a constraint names. Undefined stands for every role, which Started also means. */
export function roleIn(text: string | undefined): Role | undefined {
  if (text === undefined || text === "") return undefined;
  const role = parseRole(text);
  if (role === undefined) throw new ConstraintFault(`the role "${text}" does not exist`);
  return role === "Started" ? undefined : role;
}

export function scoreIn({ observation }: Scope, text: string): number {
  const score = parseScore(text, observation.definitions.properties.colors);
  if (score === undefined) throw new ConstraintFault(`"${text}" is not a score`);
  return score;
}

export interface Pair<T> {
  readonly first: T;
  readonly next: T;
}

/** Each item with its successor. */
export function neighbours<T>(items: readonly T[]): Pair<T>[] {
  return items.slice(1).map((next, index) => ({ first: items[index] ?? next, next }));
}

/** Each item with every later one. */
export function allPairs<T>(items: readonly T[]): Pair<T>[] {
  return items.flatMap((first, index) => items.slice(index + 1).map((next) => ({ first, next })));
}

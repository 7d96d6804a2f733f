// Applies a user's rules to one CIB: the access to each element, and the part that the user may read.
//
// A permission covers a subtree, and the deepest match wins. On one element, deny beats write, and write beats read.
// What nothing matches is denied. The exception is the view of a tag (tag-view.ts): where no permission applies, it
// makes single elements or subtrees readable (`shows`).

import { type Element, element, withChildren } from "../../kernel/cib/element.ts";
import { selectBySteps } from "../xpath/select.ts";
import type { Permission, Rule } from "./rules.ts";
import type { Extent } from "./tag-view.ts";

const PRECEDENCE: Readonly<Record<Permission, number>> = { read: 0, write: 1, deny: 2 };

/** The matches at and below an element, by the index of the child. */
interface Matches {
  kind?: Permission;
  shows?: Extent;
  readonly below: Map<number, Matches>;
}

/** An element with the user's access to it. */
export class Rights {
  readonly element: Element;
  readonly access: Permission;
  /** The access to descendants that no rule matches. Undefined if no rule covers them. */
  readonly inherited: Permission | undefined;
  readonly #matches: Matches | undefined;

  constructor(one: Element, matches: Matches | undefined, above: Permission | undefined) {
    this.element = one;
    this.inherited = matches?.kind ?? above ?? (matches?.shows === "subtree" ? "read" : undefined);
    this.access = this.inherited ?? (matches?.shows === undefined ? "deny" : "read");
    this.#matches = matches;
  }

  get children(): Rights[] {
    return this.element.children.map((child, at) => new Rights(child, this.#matches?.below.get(at), this.inherited));
  }

  /** Everything below has the same access. */
  get isUniform(): boolean {
    return (this.#matches?.below.size ?? 0) === 0 && this.access === (this.inherited ?? "deny");
  }

  get isAllWritable(): boolean {
    return this.access === "write" && (this.isUniform || this.children.every((child) => child.isAllWritable));
  }

  get isAllReadable(): boolean {
    return this.access !== "deny" && (this.isUniform || this.children.every((child) => child.isAllReadable));
  }

  /** The first child with this name, and this id if one is given. */
  child(name: string, id?: string): Rights | undefined {
    return this.children.find(
      ({ element: one }) => one.name === name && (id === undefined || one.attributes["id"] === id),
    );
  }

  /** The readable part. A denied element stays, with its id alone, if it encloses something readable. */
  view(): Element | undefined {
    if (this.isUniform) return this.access === "deny" ? undefined : this.element;

    const children = this.children.flatMap((child) => child.view() ?? []);
    if (this.access !== "deny") return withChildren(this.element, children);
    return children.length === 0
      ? undefined
      : element(this.element.name, { id: this.element.attributes["id"] }, children);
  }
}

/**
 * Evaluates the rules on a CIB. A rule that cannot be evaluated might restrict anything, so it leaves no access at all.
 */
export function rightsIn(cib: Element, rules: readonly Rule[]): Rights {
  const root: Matches = { below: new Map() };
  for (const rule of rules) {
    if (rule.paths === undefined) return new Rights(cib, undefined, "deny");
    for (const steps of rule.paths) for (const position of selectBySteps(cib, steps)) addMatch(root, position, rule);
  }
  return new Rights(cib, root, undefined);
}

function addMatch(root: Matches, position: readonly number[], { kind, shows }: Rule): void {
  let matches = root;
  for (const index of position) {
    const next = matches.below.get(index) ?? { below: new Map() };
    matches.below.set(index, next);
    matches = next;
  }
  if (shows !== undefined) matches.shows = matches.shows === "subtree" ? "subtree" : shows;
  else if (matches.kind === undefined || PRECEDENCE[kind] > PRECEDENCE[matches.kind]) matches.kind = kind;
}

// Applies a user's rules to one CIB: the access to each element, and the part that the user may read.
//
// A permission covers a subtree, and the deepest match wins. On one element, deny beats write, and write beats read. What nothing matches is denied.

import { type Element, element, withChildren } from "../../kernel/cib/element.ts";
import { selectBySteps } from "../xpath/select.ts";
import type { Permission, Rule } from "./rules.ts";

const PRECEDENCE: Readonly<Record<Permission, number>> = { read: 0, write: 1, deny: 2 };

/** The matches at and below an element, by the index of the child. */
interface Matches {
  kind?: Permission;
  readonly below: Map<number, Matches>;
}

/** An element with the user's access to it. */
export class Rights {
  readonly element: Element;
  readonly access: Permission;
  readonly #matches: Matches | undefined;

  constructor(one: Element, matches: Matches | undefined, inherited: Permission) {
    this.element = one;
    this.access = matches?.kind ?? inherited;
    this.#matches = matches;
  }

  get children(): Rights[] {
    return this.element.children.map((child, at) => new Rights(child, this.#matches?.below.get(at), this.access));
  }

  /** Everything below has the same access. */
  get isUniform(): boolean {
    return (this.#matches?.below.size ?? 0) === 0;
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

/** A rule that cannot be evaluated might restrict anything, so it leaves no access at all. */
export function rightsIn(cib: Element, rules: readonly Rule[]): Rights {
  const root: Matches = { below: new Map() };
  for (const { kind, paths } of rules) {
    if (paths === undefined) return new Rights(cib, undefined, "deny");
    for (const steps of paths) for (const position of selectBySteps(cib, steps)) addMatch(root, position, kind);
  }
  return new Rights(cib, root, "deny");
}

function addMatch(root: Matches, position: readonly number[], kind: Permission): void {
  let matches = root;
  for (const index of position) {
    const next = matches.below.get(index) ?? { below: new Map() };
    matches.below.set(index, next);
    matches = next;
  }
  if (matches.kind === undefined || PRECEDENCE[kind] > PRECEDENCE[matches.kind]) matches.kind = kind;
}

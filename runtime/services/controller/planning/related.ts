// Partitions resources into sets connected by constraints, groups, clones and bundles (union-find). An action need not
// wait for unrelated operations.

import { childNamed, childrenNamed, type Element } from "../../../kernel/cib/element.ts";
import { append } from "../../../kernel/objects.ts";
import { recordedIds } from "../../../model/cib/implicit-resources.ts";
import { baseId, isResource } from "../../../model/cib/resources.ts";
import { RESOURCE_ATTRIBUTES } from "../../../model/cib/sections.ts";

export class Related {
  readonly #parents = new Map<string, string>();
  /** The members of each tag, template and resource set, by its id. They are related only if a constraint names it. */
  readonly #members = new Map<string, string[]>();

  constructor(cib: Element) {
    const configuration = childNamed(cib, "configuration");
    this.#addResources(childNamed(configuration, "resources"), undefined);
    const constraints = childNamed(configuration, "constraints")?.children ?? [];
    const sets = constraints.flatMap((constraint) => childrenNamed(constraint, "resource_set"));
    for (const { attributes, children } of [...childrenNamed(childNamed(configuration, "tags"), "tag"), ...sets]) {
      for (const member of children) this.#addMember(attributes["id"], member.attributes["id"]);
    }
    for (const constraint of constraints) this.#addConstraint(constraint);
  }

  /** The id that stands for the resource's set. A clone instance (`db:0`) is in the set of its primitive. */
  setOf(resource: string): string {
    return this.#find(baseId(resource));
  }

  #addResources(parent: Element | undefined, owner: string | undefined): void {
    for (const child of parent?.children ?? []) {
      const id = child.attributes["id"];
      if (id === undefined || !isResource(child)) continue;
      if (owner !== undefined) this.#join(owner, id);
      this.#addMember(child.attributes["template"], id);
      this.#addResources(child, id);
      if (child.name === "bundle") for (const part of recordedIds(child)) this.#join(id, part);
    }
  }

  #addMember(owner: string | undefined, member: string | undefined): void {
    if (owner !== undefined && member !== undefined) append(this.#members, owner, member);
  }

  #addConstraint(constraint: Element): void {
    // A location constraint ties nothing together.
    if (constraint.name !== "rsc_colocation" && constraint.name !== "rsc_order") return;
    const sets = childrenNamed(constraint, "resource_set");
    const named = [
      ...RESOURCE_ATTRIBUTES.map((name) => constraint.attributes[name]),
      ...sets.map((set) => set.attributes["id-ref"]),
      ...sets.flatMap((set) => set.children.map((reference) => reference.attributes["id"])),
    ];
    const names = new Set(named.filter((name) => name !== undefined));
    const [first = ""] = names;
    // The loop also visits what it adds: a set may hold a tag.
    for (const name of names) {
      this.#join(first, name);
      for (const member of this.#members.get(name) ?? []) names.add(member);
    }
  }

  #find(id: string): string {
    let root = id;
    for (let parent = this.#parents.get(root); parent !== undefined; parent = this.#parents.get(root)) root = parent;
    return root;
  }

  #join(one: string, other: string): void {
    const a = this.#find(one);
    const b = this.#find(other);
    if (a !== b) this.#parents.set(b, a);
  }
}

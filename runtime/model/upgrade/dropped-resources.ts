// Removes the resources that schema 4.0 no longer supports (nagios and upstart agents, rkt containers), and the groups,
// clones, resource sets and constraints that are left empty.

import { type Element, withChildren } from "../../kernel/cib/element.ts";
import { rewriteWithin } from "./rewrite.ts";

export const REMOVED_CLASSES = new Set(["nagios", "upstart"]);
const RESOURCES = new Set(["primitive", "group", "clone", "bundle"]);
const CONSTRAINTS = new Set(["rsc_location", "rsc_ticket", "rsc_colocation", "rsc_order"]);

function isRemovedClass(entry: Element): boolean {
  return REMOVED_CLASSES.has((entry.attributes["class"] ?? "").toLowerCase());
}

interface Dropped {
  readonly templates: Set<string>;
  readonly resources: Set<string>;
}

/** Children come first, because a group or clone is dropped only if all its members are. */
function collectDropped(parent: Element, dropped: Dropped): void {
  for (const child of parent.children) {
    const { id } = child.attributes;
    collectDropped(child, dropped);
    if (id === undefined) continue;
    if (child.name === "primitive") {
      const { template } = child.attributes;
      if (isRemovedClass(child) || (template !== undefined && dropped.templates.has(template)))
        dropped.resources.add(id);
    } else if (child.name === "group" || child.name === "clone") {
      const members = child.children.filter((member) => member.name === "primitive" || member.name === "group");
      if (members.every((member) => dropped.resources.has(member.attributes["id"] ?? ""))) dropped.resources.add(id);
    } else if (child.name === "bundle" && child.children.some((container) => container.name === "rkt")) {
      dropped.resources.add(id);
    }
  }
}

export function withoutDropped(configuration: Element): Element {
  const dropped: Dropped = { templates: new Set(), resources: new Set() };
  const section = configuration.children.find((child) => child.name === "resources");
  for (const template of section?.children ?? []) {
    const { id } = template.attributes;
    if (template.name === "template" && id !== undefined && isRemovedClass(template)) dropped.templates.add(id);
  }
  if (section !== undefined) collectDropped(section, dropped);
  if (dropped.templates.size === 0 && dropped.resources.size === 0) return configuration;

  const has = (id: string | undefined) => id !== undefined && dropped.resources.has(id);
  return rewriteWithin(configuration, (child) => {
    const { id } = child.attributes;
    if (child.name === "template") return id !== undefined && dropped.templates.has(id) ? [] : [child];
    if (CONSTRAINTS.has(child.name)) return withoutReferences(child, has);
    return RESOURCES.has(child.name) && has(id) ? [] : undefined;
  });
}

function withoutReferences(constraint: Element, dropped: (id: string | undefined) => boolean): readonly Element[] {
  const { rsc, "with-rsc": withResource, first, then } = constraint.attributes;
  if (dropped(rsc) || dropped(withResource) || dropped(first) || dropped(then)) return [];
  const sets = constraint.children.filter((child) => child.name === "resource_set");
  if (sets.length === 0) return [constraint];
  const children = constraint.children.flatMap((set) => {
    if (set.name !== "resource_set" || set.attributes["id-ref"] !== undefined) return [set];
    const members = set.children.filter((member) => !dropped(member.attributes["id"]));
    return members.length === 0 ? [] : [withChildren(set, members)];
  });
  return children.some((child) => child.name === "resource_set") ? [withChildren(constraint, children)] : [];
}

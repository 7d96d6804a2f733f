// The CIB as the tools on a remote node see it. It starts from what a read-only user sees, and keeps only what agents
// need.

import { type Element, withChildren } from "../../kernel/cib/element.ts";
import { isResource, primitiveIds } from "../../model/cib/resources.ts";
import { filterChildren, mapChildren } from "../../model/cib/sections.ts";
import { safetyKindOf } from "../../model/records/safety-state.ts";

const VISIBLE_SECTIONS: ReadonlySet<string> = new Set([
  "crm_config",
  "nodes",
  "resources",
  "constraints",
  "rsc_defaults",
  "op_defaults",
  "tags",
]);

type Covers = (resource: string) => boolean;

/** `redacted` has no secrets. Only the resources that `covers` accepts keep their parameters. */
export function visibleConfiguration(redacted: Element, covers: Covers): Element {
  const sections = redacted.children.filter(({ name }) => VISIBLE_SECTIONS.has(name));
  const visible = (section: Element): Element => {
    if (section.name === "crm_config") return withoutRecords(section, "cluster");
    if (section.name === "nodes") return withoutRecords(section, "node");
    return section.name === "resources" ? withoutForeignParameters(section, covers) : section;
  };
  return withChildren(redacted, sections.map(visible));
}

/** Shared records, the plugin lock, and the records of secrets, keys and tokens. */
function withoutRecords(parent: Element, of: "cluster" | "node"): Element {
  const isRecord = ({ name, attributes }: Element) =>
    name === "nvpair" && safetyKindOf(of, attributes["name"] ?? "") !== undefined;
  return mapChildren(
    filterChildren(parent, (child) => !isRecord(child)),
    (child) => withoutRecords(child, of),
  );
}

function withoutForeignParameters(each: Element, covers: Covers): Element {
  if (each.name === "primitive") return covers(each.attributes["id"] ?? "") ? each : withoutParameters(each);
  if (each.name !== "resources" && !(isResource(each) && primitiveIds(each).some(covers)))
    return withoutParameters(each);

  return mapChildren(each, (child) =>
    isResource(child) || child.name === "template" ? withoutForeignParameters(child, covers) : child,
  );
}

function withoutParameters(parent: Element): Element {
  return mapChildren(
    filterChildren(parent, ({ name }) => name !== "instance_attributes"),
    withoutParameters,
  );
}

// The CIB as the tools on a remote node see it. It starts from what a read-only user sees, and keeps only what agents
// need.

import { childNamed, type Element, withChildren } from "../../kernel/cib/element.ts";
import { grantsOf } from "../../model/cib/remote-grants.ts";
import { baseId, isResource, primitiveIds } from "../../model/cib/resources.ts";
import { filterChildren, mapChildren } from "../../model/cib/sections.ts";
import { safetyKindOf } from "../../model/records/safety-state.ts";
import { isSecretName } from "../../model/values/secret-name.ts";
import { grantFor, isPeer, type Writer } from "./write-policy.ts";

const VISIBLE_SECTIONS: ReadonlySet<string> = new Set([
  "crm_config",
  "nodes",
  "resources",
  "constraints",
  "rsc_defaults",
  "op_defaults",
  "tags",
]);

/** The elements on the way to properties and node attributes. */
const ABOVE_VALUES = /^(?:cib|configuration|crm_config|cluster_property_set|nodes?|status|node_state|\w+_attributes)$/;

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

/**
 * Undoes the redaction of an agent's own values, whose names may look like those of secrets: `keydb_REPL_INFO`. `shown`
 * is the redacted CIB, and `cib` the stored one. An agent's own values are those for which it has a grant, and the
 * attributes that look secret only because they begin with the id of its resource. Attributes are restored only on the
 * nodes where the resource may run or has run.
 */
export function withAgentValues(shown: Element, cib: Element, { instance }: Writer): Element {
  const id = baseId(instance ?? "");
  const grants = grantsOf(cib, id);
  if (!grants.some(isSecretName)) return shown;

  const isReadable = (node: string | undefined, name: string): boolean => {
    const isGranted = grants.includes(grantFor({ node, name }));
    if (node === undefined) return isGranted;
    const isOwn = isSecretName(id) && name.startsWith(`${id}-`) && !isSecretName(name.slice(id.length));
    return (isGranted || isOwn) && isPeer(cib, id, node);
  };
  const restore = (part: Element, stored: Element | undefined, node: string | undefined): Element => {
    if (stored === undefined || stored === part) return part;
    if (part.name === "nvpair") return isReadable(node, stored.attributes["name"] ?? "") ? stored : part;
    if (!ABOVE_VALUES.test(part.name)) return part;

    const owner = stored.attributes["uname"] ?? node;
    return mapChildren(part, (child) => restore(child, childNamed(stored, child.name, child.attributes["id"]), owner));
  };
  return restore(shown, cib, undefined);
}

/** Removes the cluster's own records: shared records, the plugin lock, and the records of secrets, keys and tokens. */
function withoutRecords(parent: Element, of: "cluster" | "node"): Element {
  const isRecord = ({ name, attributes }: Element) =>
    name === "nvpair" && safetyKindOf(of, attributes["name"] ?? "") !== undefined;
  return mapChildren(
    filterChildren(parent, (child) => !isRecord(child)),
    (child) => withoutRecords(child, of),
  );
}

function withoutForeignParameters(part: Element, covers: Covers): Element {
  if (part.name === "primitive") return covers(part.attributes["id"] ?? "") ? part : withoutParameters(part);
  if (part.name !== "resources" && !(isResource(part) && primitiveIds(part).some(covers)))
    return withoutParameters(part);

  return mapChildren(part, (child) =>
    isResource(child) || child.name === "template" ? withoutForeignParameters(child, covers) : child,
  );
}

function withoutParameters(parent: Element): Element {
  return mapChildren(
    filterChildren(parent, ({ name }) => name !== "instance_attributes"),
    withoutParameters,
  );
}

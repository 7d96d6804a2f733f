// Marks the permanent values that agents, rather than operators, have written. An agent's value describes the service's
// current state ("this replica is current"), so a configuration file must not bring an older one back.
//
// The writer is recorded in the id of the nvpair. That needs no new attribute, and every release and Pacemaker keep an
// id when they change the value.

import { childNamed, type Element, withAttributes, withChildren } from "../../kernel/cib/element.ts";
import { elementAt } from "../../kernel/cib/version.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { freshId } from "../edits/plan.ts";

const MARK = "systole-agent-";
/** The prefix of the node attributes that hold promotion scores. */
export const PROMOTION_SCORE = "master-";

/**
 * The names of the values that widely used OCF agents write (pgsql, mysql, mariadb, redis, db2, rabbitmq-cluster,
 * azure-events, SAPHana). They are recognised by name because the mark can be missing: if the value was written under
 * Pacemaker or an earlier release, was deleted by the agent, or was written by a hook of SAP HANA through sudo.
 */
const WELL_KNOWN =
  /^(.+-data-status|.+_REPL_INFO|db2hadr_.+_fal|rmq-node-attr-last-known-.+|azure-events(-az)?_.+|lpa_.+_lpt|hana_.+_site_.+|hana_.+_glob_(srHook|mts))$/;

export function isAgentWritten({ attributes }: Element): boolean {
  return attributes["id"]?.startsWith(MARK) === true;
}

/** True for node attributes and cluster properties that well-known agents write. */
export function isAgentName(name: string): boolean {
  return WELL_KNOWN.test(name);
}

/** The ids that other elements of a configuration refer to, apart from those of resources. */
export function referencedIds(configuration: Element | undefined, found = new Set<string>()): Set<string> {
  for (const child of configuration?.children ?? []) {
    const { id, "id-ref": other, reference } = child.attributes;
    const target = child.name === "obj_ref" ? id : (other ?? reference);
    if (target !== undefined) found.add(target);
    referencedIds(child, found);
  }
  return found;
}

/**
 * Rewrites edits so that the id of each nvpair that they create or change begins with MARK. An existing pair is deleted
 * and written again under the new id. A pair that another element refers to keeps its id, because the reference would
 * break.
 */
export function markedEdits(cib: Element, edits: readonly CibEdit[]): CibEdit[] {
  const markedId = (id = ""): string => freshId(cib, `${MARK}${id}`);
  const marked = (one: Element): Element =>
    one.name === "nvpair"
      ? withAttributes(one, { id: markedId(one.attributes["id"]) })
      : withChildren(one, one.children.map(marked));
  return edits.flatMap((edit): CibEdit[] => {
    if (edit.edit === "put") return [{ ...edit, element: marked(edit.element) }];
    if (edit.edit !== "set") return [edit];
    const id = edit.path.at(-1)?.id ?? "";
    if (id.startsWith(MARK) || referencedIds(childNamed(cib, "configuration")).has(id)) return [edit];
    const attributes = { name: elementAt(cib, edit.path)?.attributes["name"] ?? null, ...edit.attributes };
    const path = [...edit.path.slice(0, -1), { name: "nvpair", id: markedId(id) }];
    return [
      { edit: "delete", path: edit.path },
      { edit: "set", path, attributes },
    ];
  });
}

/** Removes the node attributes and cluster properties of agents, and the sets of nodes that become empty. */
export function withoutAgentValues(configuration: Element): Element {
  const pruned = (part: Element): Element[] => {
    const { name = "" } = part.attributes;
    if (part.name === "nvpair")
      return isAgentWritten(part) || isAgentName(name) || name.startsWith(PROMOTION_SCORE) ? [] : [part];

    const children = part.children.flatMap(pruned);
    return part.name === "instance_attributes" && children.length === 0 ? [] : [withChildren(part, children)];
  };
  const sections = configuration.children.flatMap((section) =>
    section.name === "nodes" || section.name === "crm_config" ? pruned(section) : section,
  );
  return withChildren(configuration, sections);
}

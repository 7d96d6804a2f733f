// Records that the cluster keeps about a node as permanent node attributes, because they must survive a restart of all
// nodes.
//
// A record that is too long for one value continues in further nvpairs of the same name, so that whatever guards or
// redacts it by name covers all parts.

import { childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { CIB_LIMITS } from "../../kernel/limits.ts";
import type { CibEdit, CibPath } from "../../kernel/messages.ts";
import { configuredNode, nodeAttributePath } from "../cib/sections.ts";

/** The node was cut off from its storage and must reboot (services/controller/fencing/cut-off.ts). */
export const CUT_OFF = "systole-cut-off";
/** The boot on which the node last ran, where storage fencing is used (services/controller/fencing/cut-off.ts). */
export const LAST_BOOT = "systole-last-boot";
/** The node has promised that its watchdog resets it in time (watchdog.ts). */
export const WATCHDOG_PROMISE = "systole-watchdog";
/** The services that the node may have left running (services/controller/maintenance/kept-services.ts). */
export const KEPT_SERVICES = "systole-kept-services";
/** The node's state when it left services running (kept-state.ts). */
export const KEPT_STATE = "systole-kept-state";

/** A part of at least this length is continued. One below the limit, so that a surrogate pair always fits. */
const PART_CHARACTERS = CIB_LIMITS.attributeCharacters - 1;

function partsOf(value: string): string[] {
  const parts: string[] = [];
  for (let rest = value; rest !== "" || parts.length === 0; ) {
    const length = PART_CHARACTERS + ((rest.codePointAt(PART_CHARACTERS - 1) ?? 0) > 0xffff ? 1 : 0);
    parts.push(rest.slice(0, length));
    rest = rest.slice(length);
  }
  return parts;
}

function pairsNamed(node: Element | undefined, name: string): { readonly set: Element; readonly pair: Element }[] {
  return childrenNamed(node, "instance_attributes").flatMap((set) =>
    set.children.filter(({ attributes }) => attributes["name"] === name).map((pair) => ({ set, pair })),
  );
}

/** The value of a record. Rules and scores do not apply: the cluster writes none. */
export function nodeRecord(cib: Element, id: string, name: string): string | undefined {
  const parts = pairsNamed(configuredNode(cib, id), name).map(({ pair }) => pair.attributes["value"]);
  // In a store of an earlier release, a short part can be followed by outdated ones.
  const last = parts.findIndex((part = "") => part.length < PART_CHARACTERS);
  return parts[0] && parts.slice(0, last === -1 ? undefined : last + 1).join("");
}

/** The edits that set a record or (undefined) remove it; none if the CIB does not list the node. */
export function nodeRecordEdits(cib: Element, id: string, name: string, value: string | undefined): CibEdit[] {
  const node = configuredNode(cib, id);
  if (node === undefined) return [];
  const pathOf = (set = "", pair = ""): CibPath => nodeAttributePath(id, set, pair);

  const present = pairsNamed(node, name);
  const paths = present.map(({ set, pair }) => pathOf(set.attributes["id"], pair.attributes["id"]));
  const setId = present.at(-1)?.set.attributes["id"] ?? `nodes-${id}`;
  const parts = value === undefined ? [] : partsOf(value);

  const writes = parts.map((part, at): CibEdit => {
    const path = paths[at] ?? pathOf(setId, `nodes-${id}-${name}${at === 0 ? "" : `-${at + 1}`}`);
    return { edit: "set", path, attributes: { name, value: part } };
  });
  return [...writes, ...paths.slice(parts.length).map((path): CibEdit => ({ edit: "delete", path }))];
}

// Records that the cluster keeps about a node as permanent node attributes, because they must survive a restart of all nodes.

import { childrenNamed, type Element } from "../../kernel/cib/element.ts";
import type { CibEdit, CibPath } from "../../kernel/messages.ts";
import { configuredNode } from "../cib/sections.ts";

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

function pairsNamed(node: Element | undefined, name: string): { readonly set: Element; readonly pair: Element }[] {
  return childrenNamed(node, "instance_attributes").flatMap((set) =>
    set.children.filter(({ attributes }) => attributes["name"] === name).map((pair) => ({ set, pair })),
  );
}

/** The value of a record. Rules and scores do not apply: the cluster writes none. */
export function nodeRecord(cib: Element, id: string, name: string): string | undefined {
  return pairsNamed(configuredNode(cib, id), name)[0]?.pair.attributes["value"];
}

/** The edits that set a record or (undefined) remove it; none if the CIB does not list the node. */
export function nodeRecordEdits(cib: Element, id: string, name: string, value: string | undefined): CibEdit[] {
  const node = configuredNode(cib, id);
  if (node === undefined) return [];
  const pathOf = (set = "", pair = ""): CibPath => [
    { name: "configuration" },
    { name: "nodes" },
    { name: "node", id },
    { name: "instance_attributes", id: set },
    { name: "nvpair", id: pair },
  ];
  const paths = pairsNamed(node, name).map(({ set, pair }) => pathOf(set.attributes["id"], pair.attributes["id"]));
  if (value === undefined) return paths.map((path) => ({ edit: "delete", path }));
  const [path = pathOf(`nodes-${id}`, `nodes-${id}-${name}`)] = paths;
  return [{ edit: "set", path, attributes: { name, value } }];
}

// The names of Systole's fence devices in pcs and crmsh: `systole/ipmi`, in the style of `external/ipmi`.
//
// The CIB has `systole:ipmi`, but pcs refuses a colon in the name of a fence agent, and crmsh takes it for a provider.

import { type Element, withAttributes, withChildren } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";

const PREFIX = /^systole[/:]/;
const HAS_AGENT: ReadonlySet<string> = new Set(["primitive", "template", "lrm_resource"]);

export function deviceName(plugin: string): string {
  return `systole/${plugin}`;
}

/** The plugin that a type of either spelling names; undefined for a fence agent. */
export function pluginOfDevice(type: string): string | undefined {
  return PREFIX.test(type) ? type.replace(PREFIX, "") : undefined;
}

const storedType = (type: string): string => type.replace(PREFIX, "systole:");

/** Rewrites the types of the devices in and below an element. Returns the same object if there are none. */
export function withStoredDeviceType(one: Element): Element {
  if (!HAS_AGENT.has(one.name)) return withChildren(one, one.children.map(withStoredDeviceType));
  const { class: kind, type = "" } = one.attributes;
  return kind === "stonith" && storedType(type) !== type ? withAttributes(one, { type: storedType(type) }) : one;
}

export function withStoredDeviceTypes(edits: readonly CibEdit[]): CibEdit[] {
  return edits.map((edit) => {
    if (edit.edit === "delete") return edit;
    if (edit.edit !== "set") return { ...edit, element: withStoredDeviceType(edit.element) };
    const { type } = edit.attributes;
    if (typeof type !== "string" || !HAS_AGENT.has(edit.path.at(-1)?.name ?? "")) return edit;
    return { ...edit, attributes: { ...edit.attributes, type: storedType(type) } };
  });
}

// Converts the type of a fence device plugin between its two spellings. The CIB stores `systole:ipmi`, and pcs and
// crmsh see `systole/ipmi`, in the style of `external/ipmi`.
//
// Two spellings are needed because pcs refuses a colon in the name of a fence agent, and crmsh takes it for a provider.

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

/** Gives the devices in and below an element the stored spelling. Returns the same object if nothing changes. */
export function withStoredDeviceType(element: Element): Element {
  if (!HAS_AGENT.has(element.name)) return withChildren(element, element.children.map(withStoredDeviceType));
  const { class: kind, type = "" } = element.attributes;
  return kind === "stonith" && storedType(type) !== type
    ? withAttributes(element, { type: storedType(type) })
    : element;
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

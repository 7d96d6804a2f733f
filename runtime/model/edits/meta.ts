// `resource update --meta` and `defaults`: edits meta attributes, resource defaults and operation defaults.

import { applyEdits } from "../../kernel/cib/edits.ts";
import type { Element } from "../../kernel/cib/element.ts";
import type { CibPath } from "../../kernel/messages.ts";
import { configSection } from "../cib/sections.ts";
import { didYouMean } from "../nearest.ts";
import { OPERATION_META, RESOURCE_META } from "../validate/options.ts";
import { followDefaultsEdits } from "./advised-timeouts.ts";
import { deleteOption, type OptionTarget, readOption, readOptions, refusedOption, setOption } from "./options.ts";
import {
  type EditResult,
  findResource,
  joinPlans,
  plan,
  planInTurn,
  type ResourcePlace,
  withCautions,
} from "./plan.ts";

export type DefaultsOf = "resources" | "operations";

const SECTIONS: Readonly<Record<DefaultsOf, string>> = { resources: "rsc_defaults", operations: "op_defaults" };
export const KNOWN = { resources: RESOURCE_META, operations: OPERATION_META } as const;

export function metaTarget({ element, path }: Pick<ResourcePlace, "element" | "path">): OptionTarget {
  const id = element.attributes["id"] ?? "";
  return { owner: element, path, set: "meta_attributes", newSetId: `${id}-meta_attributes` };
}

export function defaultsTarget(cib: Element, of: DefaultsOf = "resources"): OptionTarget {
  const name = SECTIONS[of];
  const path: CibPath = [{ name: "configuration" }, { name }];
  const owner = configSection(cib, name);
  return { owner, path, set: "meta_attributes", newSetId: `${name}-meta_attributes` };
}

/** Sets meta attributes of a resource; one whose value is empty is deleted. */
export function metaEdits(
  cib: Element,
  id: string,
  pairs: readonly (readonly [name: string, value: string])[],
  anyName = false,
): EditResult {
  // Two of the pairs may need the same new set.
  const parts = planInTurn(cib, pairs, (now, [name, value]) => metaPairEdits(now, id, name, value, anyName));
  if ("refused" in parts) return parts;

  const done = parts.filter(({ edits }) => edits.length > 0).map(({ summary }) => summary);
  return joinPlans(parts, done.length === 0 ? `"${id}" already has these settings.` : `${done.join(", ")}.`);
}

function metaPairEdits(cib: Element, id: string, name: string, value: string, anyName: boolean): EditResult {
  const place = findResource(cib, id);
  if ("refused" in place) return place;

  const target = metaTarget(place);
  if (value !== "") {
    const refused = refusedOption(RESOURCE_META, "meta attribute", [name, value], anyName);
    return refused ?? plan(setOption(cib, target, name, value), `${name} of "${id}" is now "${value}"`);
  }
  if (readOption(target, name) !== undefined) return plan(deleteOption(target, name), `${name} of "${id}" is deleted`);

  const hint = didYouMean(name, Object.keys(readOptions(target)));
  return { refused: `"${id}" has no meta attribute "${name}", so there is nothing to delete.${hint}` };
}

export function configuredDefaults(cib: Element, of: DefaultsOf): Record<string, string> {
  return readOptions(defaultsTarget(cib, of));
}

/** Sets (a string) or deletes (undefined) a default of all resources or operations. */
export function defaultEdits(
  cib: Element,
  of: DefaultsOf,
  name: string,
  value: string | undefined,
  anyName = false,
): EditResult {
  const created = defaultOptionEdits(cib, of, name, value, anyName);
  if ("refused" in created || of !== "operations" || name !== "timeout") return created;
  const changed = applyEdits(cib, created.edits);
  if (!changed.ok) return { refused: changed.reason, code: changed.code };
  const advised = followDefaultsEdits(changed.cib);
  return withCautions({ ...created, edits: [...created.edits, ...advised.edits] }, advised.cautions);
}

function defaultOptionEdits(
  cib: Element,
  of: DefaultsOf,
  name: string,
  value: string | undefined,
  anyName: boolean,
): EditResult {
  const optionTarget = defaultsTarget(cib, of);
  if (value === undefined) {
    const edits = deleteOption(optionTarget, name);
    if (edits.length > 0) return plan(edits, `The default ${name} of all ${of} is deleted.`);
    const hint = didYouMean(name, Object.keys(readOptions(optionTarget)));
    return { refused: `The default "${name}" is not set, so there is nothing to delete.${hint}` };
  }
  const refused = refusedOption(KNOWN[of], "meta attribute", [name, value], anyName);
  if (refused !== undefined) return refused;
  const edits = setOption(cib, optionTarget, name, value);
  const notes = edits.length === 0 ? [] : [`It applies to ${of} that do not override it.`];
  return plan(edits, `The default ${name} ${edits.length === 0 ? "is already" : "is now"} "${value}".`, notes);
}

// Sets and deletes nvpairs in an element's attribute sets: meta attributes, node attributes, properties.
// New ids follow the conventions of Pacemaker's tools, so that both find each other's pairs.

import { childrenNamed, type Element, element } from "../../kernel/cib/element.ts";
import type { CibEdit, CibPath } from "../../kernel/messages.ts";
import { makeResolver, valuesOf } from "../cib/attribute-sets.ts";
import { hasRule } from "../cib/elements.ts";
import { momentAt } from "../cib/moment.ts";
import { propertyNames } from "../cib/properties.ts";
import { baseId } from "../cib/resources.ts";
import { CRM_CONFIG, configSection } from "../cib/sections.ts";
import { didYouMean } from "../nearest.ts";
import { activationEdit, dormantSetting } from "../records/activation.ts";
import { HOLD } from "../records/cluster-stop.ts";
import { CLUSTER_PROPERTIES } from "../validate/options.ts";
import type { ValueKind } from "../validate/values.ts";
import {
  type EditResult,
  idMaker,
  joinPlans,
  plan,
  planInTurn,
  type Refused,
  type ResourcePlace,
  resourcePlaces,
  stepTo,
} from "./plan.ts";

/** The location of one kind of attribute set. */
export interface OptionTarget {
  readonly owner: Element | undefined;
  readonly path: CibPath;
  /** meta_attributes, instance_attributes, cluster_property_set. */
  readonly set: string;
  /** Id of the set that is made when there is none. */
  readonly newSetId: string;
}

interface FoundPair {
  readonly path: CibPath;
  readonly value: string | undefined;
}

/** The sets that commands may edit: no rule and no id-ref. */
function plainSets(optionTarget: OptionTarget): readonly Element[] {
  return childrenNamed(optionTarget.owner, optionTarget.set).filter(
    (set) => set.attributes["id-ref"] === undefined && !hasRule(set),
  );
}

function findPairs(optionTarget: OptionTarget, name: string): FoundPair[] {
  return plainSets(optionTarget).flatMap((set) =>
    childrenNamed(set, "nvpair")
      .filter((pair) => pair.attributes["name"] === name)
      .map((pair) => ({ path: [...optionTarget.path, stepTo(set), stepTo(pair)], value: pair.attributes["value"] })),
  );
}

export function readOption(optionTarget: OptionTarget, name: string): string | undefined {
  return plainValues(optionTarget).get(name);
}

export function parametersOf({ element: owner, path }: ResourcePlace): OptionTarget {
  return { owner, path, set: "instance_attributes", newSetId: `${owner.attributes["id"]}-instance_attributes` };
}

/**
 * A parameter that a resource sets itself, without a template, a rule or an id-ref. `resource` may be an instance id.
 */
export function ownParameter(cib: Element, resource: string, name: string): string | undefined {
  const place = resourcePlaces(cib).get(baseId(resource));
  return place && readOption(parametersOf(place), name);
}

export function readOptions(optionTarget: OptionTarget): Record<string, string> {
  return Object.fromEntries(plainValues(optionTarget));
}

function plainValues(optionTarget: OptionTarget): Map<string, string> {
  // Plain sets have no rules, so the time does not matter.
  const input = { ...momentAt(0), resolve: (part: Element) => part };
  return valuesOf(element("sets", {}, plainSets(optionTarget)), optionTarget.set, input);
}

/**
 * Updates the pair in place, else adds it to the first set, else to a new one. No edits if it already has that value.
 */
export function setOption(cib: Element, optionTarget: OptionTarget, name: string, value: string): CibEdit[] {
  return setOptions(cib, optionTarget, [[name, value]]);
}

/** Like `setOption`, for several names. */
export function setOptions(cib: Element, optionTarget: OptionTarget, values: readonly (readonly [string, string])[]) {
  const all = values.map(([name, value]) => ({ name, value, found: findPairs(optionTarget, name) }));
  const updates = all.flatMap(({ value, found }) =>
    found
      .filter((pair) => pair.value !== value)
      .map(({ path }): CibEdit => ({ edit: "set", path, attributes: { value } })),
  );
  const added = all.filter(({ found }) => found.length === 0);
  if (added.length === 0) return updates;

  const newId = idMaker(cib);
  // The set of `cluster stop` is deleted at the next start, so it must not receive operator settings.
  const set = plainSets(optionTarget).find(({ attributes }) => attributes["id"] !== HOLD);
  const setId = set?.attributes["id"] ?? newId(optionTarget.newSetId);
  const pairs = added.map(({ name, value }) => element("nvpair", { id: newId(`${setId}-${name}`), name, value }));
  const additions: CibEdit[] =
    set === undefined
      ? [{ edit: "put", parent: optionTarget.path, element: element(optionTarget.set, { id: setId }, pairs) }]
      : pairs.map((pair) => ({ edit: "put", parent: [...optionTarget.path, stepTo(set)], element: pair }));
  return [...updates, ...additions];
}

/**
 * Warns of each set that defines one of these names under a rule or by reference: commands do not edit such sets, and
 * they may take precedence.
 */
export function competingSets(cib: Element, optionTarget: OptionTarget, names: readonly string[]): string[] {
  const resolve = makeResolver(cib);
  return childrenNamed(optionTarget.owner, optionTarget.set).flatMap((written) => {
    const set = resolve(written);
    const isPlain = plainSets(optionTarget).includes(written);
    const pairs = childrenNamed(set, "nvpair").filter(({ attributes }) => !isPlain || attributes["name"] === undefined);
    const name = pairs.map((pair) => resolve(pair)?.attributes["name"] ?? "").find((one) => names.includes(one));
    if (name === undefined) return [];
    return [
      `The set "${set?.attributes["id"]}" also sets ${name}, under a rule or by id-ref, and may take precedence. Change it in the CIB ("systole cib query", "systole cib apply").`,
    ];
  });
}

export function deleteOption(optionTarget: OptionTarget, name: string): CibEdit[] {
  return findPairs(optionTarget, name).map((pair) => ({ edit: "delete", path: pair.path }));
}

/** Validates an option. Unknown names are rejected unless `anyName` is set. */
export function refusedOption(
  kinds: Readonly<Record<string, ValueKind>>,
  what: string,
  [name, value]: readonly [name: string, value: string],
  anyName: boolean,
): Refused | undefined {
  const kind = Object.hasOwn(kinds, name) ? kinds[name] : undefined;
  if (kind === undefined) {
    if (anyName || name.startsWith("systole-")) return undefined;
    const hint = didYouMean(name, Object.keys(kinds));
    return { refused: `Unknown ${what} "${name}".${hint} Use --force to set it anyway.` };
  }
  if (kind.accepts(value)) return undefined;
  const hint = kind.words === undefined ? "" : didYouMean(value, kind.words);
  return { refused: `${name}="${value}" is not ${kind.wanted}.${hint}` };
}

export function propertyTarget(cib: Element): OptionTarget {
  const owner = configSection(cib, "crm_config");
  return { owner, path: CRM_CONFIG, set: "cluster_property_set", newSetId: "cib-bootstrap-options" };
}

export function clusterProperties(cib: Element): Record<string, string> {
  return readOptions(propertyTarget(cib));
}

/** All or none. An empty value deletes. */
export function propertiesEdits(cib: Element, values: Readonly<Record<string, string>>): EditResult {
  const pairs = Object.entries(values);
  const parts = planInTurn(cib, pairs, (now, [name, value]) => propertyEdits(now, name, value || undefined));
  if ("refused" in parts) return parts;
  return joinPlans(parts, parts.map(({ summary }) => summary).join(" "));
}

/** Sets or deletes (undefined) a cluster property. Unknown names are rejected unless `anyName` is set. */
export function propertyEdits(cib: Element, name: string, value: string | undefined, anyName = false): EditResult {
  const optionTarget = propertyTarget(cib);
  // An alias that is set would keep overriding this name.
  const names = propertyNames(name).filter((alias) => alias === name || readOption(optionTarget, alias) !== undefined);
  const notes = competingSets(cib, optionTarget, propertyNames(name));
  if (value === undefined) {
    const edits = names.flatMap((alias) => deleteOption(optionTarget, alias));
    if (edits.length > 0) return plan(edits, `The property ${name} is deleted, so its default applies.`, notes);
    const hint = didYouMean(name, Object.keys(readOptions(optionTarget)));
    return { refused: `The property "${name}" is not set, so there is nothing to delete.${hint}` };
  }
  const refused = refusedOption(CLUSTER_PROPERTIES, "property", [name, value], anyName);
  if (refused !== undefined) return refused;
  const edits = names.flatMap((alias) => setOption(cib, optionTarget, alias, value));

  const [dormant] = names.flatMap((alias) => dormantSetting(cib, alias, value) ?? []);
  if (dormant !== undefined) {
    const summary = `The property ${name} is "${value}", and is now active: ${dormant.effect}.`;
    return plan([...edits, activationEdit(dormant.name)], summary, notes);
  }
  return plan(edits, `The property ${name} ${edits.length === 0 ? "is already" : "is now"} "${value}".`, notes);
}

// Edits of the plugin lock, the CIB's record of each plugin's digest and permissions (records/plugin-lock.ts): add,
// update, approve, roll back, remove.

import { applyEdits } from "../../kernel/cib/edits.ts";
import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { subtree } from "../cib/elements.ts";
import { CRM_CONFIG, filterChildren } from "../cib/sections.ts";
import { didYouMean } from "../nearest.ts";
import { isPluginKind, KINDS } from "../plugin-kinds.ts";
import type { PluginDescription } from "../plugins/schema.ts";
import { nextTraitsValue, traitsProperty } from "../plugins/traits.ts";
import {
  crmConfig,
  type LockedPlugin,
  lockProperty,
  lockValue,
  MAX_ENTRY_CHARACTERS,
  MAX_LOCKED_PLUGINS,
  type PermissionPatterns,
  type PluginVersion,
  patternsOf,
  readPluginLock,
} from "../records/plugin-lock.ts";
import { nextRecordValue, PARAMETERS_PREFIX } from "../records/renamed-parameters.ts";
import { plural } from "../values/wording.ts";
import { deleteOption, type OptionTarget, setOption } from "./options.ts";
import { type EditResult, plan, type Refused } from "./plan.ts";

const SET_ID = "systole-plugins";

function optionTarget(cib: Element): OptionTarget {
  const config = crmConfig(cib);
  // A dedicated set, apart from those that operators edit.
  const owner = config && filterChildren(config, (child) => child.attributes["id"] === SET_ID);
  return { owner, path: CRM_CONFIG, set: "cluster_property_set", newSetId: SET_ID };
}

function put(cib: Element, entry: LockedPlugin, summary: string): EditResult {
  const value = lockValue(entry);
  if (value.length > MAX_ENTRY_CHARACTERS) {
    return {
      code: "plugin-lock",
      refused: `The entry of plugin ${entry.name} in the lock has ${value.length} characters; ${MAX_ENTRY_CHARACTERS} are allowed. Declare fewer permissions.`,
    };
  }
  const edits = setOption(cib, optionTarget(cib), lockProperty(entry.kind, entry.name), value);
  return plan(
    edits,
    edits.length === 0 ? `Nothing to change: ${summary.charAt(0).toLowerCase()}${summary.slice(1)}` : summary,
  );
}

/**
 * Extends a change of a plugin's lock entry by the records of its parameters and traits. A rollback keeps these
 * records, because they cover both versions. `added`: the parameters that this version adds.
 */
export function withPluginRecords(
  cib: Element,
  change: EditResult,
  plugin: PluginDescription,
  added: readonly string[] = [],
): EditResult {
  if ("refused" in change) return change;
  const edited = applyEdits(cib, change.edits);
  if (!edited.ok) return { refused: edited.reason, code: edited.code };
  const { kind, name } = plugin;
  const entry = findLocked(edited.cib, name, kind);
  if ("refused" in entry) return entry;

  const target = optionTarget(edited.cib);
  const record = (property: string, value: string | undefined) =>
    value === undefined ? deleteOption(target, property) : setOption(edited.cib, target, property, value);
  const traits = record(traitsProperty(entry), nextTraitsValue(cib, entry, plugin));
  // If the entry is unchanged, the traits may still be missing: a stored lock can be from before traits.
  if (change.edits.length === 0)
    return traits.length === 0 ? change : plan(traits, `The traits of the ${kind} ${name} are recorded now.`);

  const parameters =
    kind === "resource-agent" ? record(`${PARAMETERS_PREFIX}${name}`, nextRecordValue(cib, plugin, added)) : [];
  return { ...change, edits: [...change.edits, ...parameters, ...traits] };
}

/** `kind` is needed only if the name is ambiguous. */
export function findLocked(cib: Element, name: string, kind?: string): LockedPlugin | Refused {
  const { plugins, unreadable } = readPluginLock(cib);
  const found = plugins.filter((plugin) => plugin.name === name && (kind === undefined || plugin.kind === kind));
  const [first] = found;
  if (found.length > 1) {
    const kinds = found.map((plugin) => plugin.kind).join(" and ");
    return { code: "ambiguous", refused: `There are several plugins "${name}": ${kinds}. Choose one with --kind.` };
  }
  if (first !== undefined) return first;
  const bad = unreadable.find((property) => property.endsWith(`-${name}`));
  if (bad !== undefined) {
    return {
      code: "plugin-lock",
      refused: `The entry ${bad} of the lock cannot be read. Delete it ("systole property delete ${bad}") and add the plugin again.`,
    };
  }
  const names = plugins.map((plugin) => plugin.name);
  const list = names.length === 0 ? " None is installed." : didYouMean(name, names);
  return { refused: `The cluster has no plugin "${name}".${list} "systole plugin add" adds one.` };
}

/** Adding the same bundle again is a no-op; a different bundle needs an update. */
export function addPluginEdits(cib: Element, kind: string, name: string, version: PluginVersion): EditResult {
  const { plugins } = readPluginLock(cib);
  const known = plugins.find((plugin) => plugin.kind === kind && plugin.name === name);
  if (known !== undefined && known.current.sha512 !== version.sha512) {
    return {
      code: "plugin-other-bytes",
      refused: `The cluster has a different version of the ${kind} ${name} (${known.current.sha512}, from ${known.current.source}). Use "systole plugin update" to replace it.`,
    };
  }
  if (known !== undefined) return plan([], `The cluster has this version of the ${kind} ${name} already.`);
  if (plugins.length >= MAX_LOCKED_PLUGINS) {
    return { code: "plugin-lock", refused: `The lock has ${MAX_LOCKED_PLUGINS} plugins already. Remove one first.` };
  }
  return put(cib, { kind, name, current: version }, addedText(kind, name, version));
}

function addedText(kind: string, name: string, version: PluginVersion): string {
  return version.grants === undefined
    ? `The ${kind} ${name} waits for approval: "systole plugin approve ${name}".`
    : `The cluster has the ${kind} ${name} now.`;
}

/** Replaces a plugin's bundle, and keeps the current one as `previous`. */
export function updatePluginEdits(cib: Element, kind: string, name: string, version: PluginVersion): EditResult {
  const known = findLocked(cib, name, kind);
  if ("refused" in known) return known;
  if (known.current.sha512 === version.sha512) {
    return plan([], `The cluster has this version of the ${kind} ${name} already.`);
  }
  const text = `The cluster uses a new version of the ${kind} ${name}; "systole plugin rollback ${name}" restores the previous one.`;
  return put(cib, { kind, name, current: version, previous: known.current }, text);
}

/**
 * Swaps the current and previous versions, with their grants. `unproven` lets the restored version take over even if
 * its monitor results differ from those of the current version.
 */
export function rollbackPluginEdits(cib: Element, name: string, kind?: string): EditResult {
  const known = findLocked(cib, name, kind);
  if ("refused" in known) return known;
  if (known.previous === undefined) {
    return {
      refused: `The ${known.kind} ${name} was not updated since it was added, so there is nothing to roll back.`,
    };
  }
  // A rollback implies that the current version is faulty, so its monitor results are no reference.
  const entry = { ...known, current: { ...known.previous, unproven: true as const }, previous: known.current };
  return put(
    cib,
    entry,
    `The ${known.kind} ${name} is rolled back to its previous version (${known.previous.version ?? known.previous.source}).`,
  );
}

/** Grants all or some of the requested permissions. */
export function approvePluginEdits(cib: Element, name: string, grants: PermissionPatterns, kind?: string): EditResult {
  const known = findLocked(cib, name, kind);
  if ("refused" in known) return known;
  for (const [what, patterns] of Object.entries(grants)) {
    const beyond = patterns.find((pattern) => !patternsOf(known.current.permissions, what).includes(pattern));
    if (beyond !== undefined) {
      return { refused: `The ${known.kind} ${name} does not ask for ${what} "${beyond}", so it cannot be granted.` };
    }
  }
  return put(cib, { ...known, current: { ...known.current, grants } }, `The ${known.kind} ${name} is approved.`);
}

/** Refused while the plugin has `users`. */
export function removePluginEdits(cib: Element, name: string, users: readonly string[], kind?: string): EditResult {
  const known = findLocked(cib, name, kind);
  if ("refused" in known) return known;
  if (users.length > 0) {
    return {
      code: "plugin-used",
      refused: `The ${known.kind} ${name} is used by ${users.join(", ")}, which could not be started again without it. Delete ${plural(users.length, "that", "those")} first.`,
    };
  }
  const properties = [
    lockProperty(known.kind, name),
    traitsProperty(known),
    ...(known.kind === "resource-agent" ? [`${PARAMETERS_PREFIX}${name}`] : []),
  ];
  return plan(
    properties.flatMap((property) => deleteOption(optionTarget(cib), property)),
    `The ${known.kind} ${name} is removed from the cluster.`,
  );
}

/** The ids of the resources, fence devices or alerts that use a plugin. */
export function usersOf(cib: Element, kind: string, name: string): string[] {
  if (!isPluginKind(kind)) return [];

  // Rules of other sections name agents too, without using them.
  const configuration = childNamed(cib, "configuration");
  const sections = ["resources", "alerts"].flatMap((section) => childrenNamed(configuration, section));
  const users = sections.flatMap(subtree).filter((part) => KINDS[kind].usedBy(part) === name);
  return users.flatMap(({ attributes }) => attributes["id"] ?? []).sort();
}

// Looks up the traits of any agent or fence device: facts about it, such as `stateless`. They come from a bundled
// plugin, a plugin in the lock (records/plugin-lock.ts), or the table of other agents (foreign-agents.ts). They depend
// only on the release and the configuration, so all nodes and offline tools agree.
//
// Format: a property systole-traits-KIND-NAME beside the plugin's entry in the lock, with a JSON object that has the
// traits of its versions by digest.

import { Check } from "typebox/schema";
import type { Traits } from "../../../sdk/agent-traits.ts";
import { childNamed, type Element, element } from "../../kernel/cib/element.ts";
import { isRecord, memoize } from "../../kernel/objects.ts";
import type { AgentAttributes } from "../agent-names.ts";
import { literalValue } from "../cib/attribute-sets.ts";
import type { Configuration } from "../cib/configuration.ts";
import { isPluginKind, referenceOf } from "../plugin-kinds.ts";
import { crmConfig, type LockedPlugin, lockIn, TRAITS_PREFIX } from "../records/plugin-lock.ts";
import { renamesIn, synonymsOf } from "../records/renamed-parameters.ts";
import { compareText, tryParseJson } from "../values/text.ts";
import { BUNDLED_TRAITS } from "./bundled-traits.ts";
import { foreignAgent } from "./foreign-agents.ts";
import { type KnownTraits, knownTraitsSchema, type PluginDescription } from "./schema.ts";

/** A trait whose value is the name of a parameter, such as `addressParameter`. */
export type ParameterTrait = Extract<keyof Traits, `${string}Parameter`>;
type Declaration = Pick<PluginDescription, "traits" | "parameters">;

const NO_PROPERTIES = element("crm_config");

/** The traits by agent, for one <crm_config>. Foreign agents are added as they are looked up. */
const traitsUnder = memoize((properties: Element) => {
  const added = lockIn(properties).plugins.flatMap((plugin) => {
    const { kind, name, current } = plugin;
    // A plugin without grants is not approved yet, so its traits do not count.
    const traits = current.grants && recordedTraits(properties, plugin);
    return traits && isPluginKind(kind) ? [[referenceOf(kind, name), traits] as const] : [];
  });
  return new Map([...added, ...Object.entries(BUNDLED_TRAITS)]);
});

/** `agent` is CLASS:PROVIDER:TYPE, or CLASS:TYPE. `source` is the CIB, or its configuration. */
export function traitsOf(agent: string, source: Element | Configuration): KnownTraits {
  const root = "element" in source ? source.element : source;
  const known = traitsUnder(crmConfig(root) ?? childNamed(root, "crm_config") ?? NO_PROPERTIES);

  const traits = known.get(agent) ?? foreignAgent(agent);
  known.set(agent, traits);
  return traits;
}

/** The values of the parameter that a trait names, under any of its names. If there are none, its default. */
export function traitValues(
  traits: KnownTraits,
  trait: ParameterTrait,
  parameters: Iterable<readonly [name: string, value: string]>,
): string[] {
  const parameter = traits[trait];
  if (parameter === undefined) return [];

  const names = synonymsOf(parameter, new Map(Object.entries(traits.renames ?? {})));
  const valuesIn = (pairs: typeof parameters) =>
    [...pairs].flatMap(([name, value]) => (names.includes(name) ? value : []));
  const values = valuesIn(parameters);
  return values.length > 0 ? values : valuesIn(Object.entries(traits.defaults ?? {}));
}

/** The systemd unit that a resource runs, as its configuration spells it. */
export function unitNameOf(
  { class: agentClass, type }: Partial<AgentAttributes>,
  traits: KnownTraits,
  parameters: Iterable<readonly [name: string, value: string]>,
): string | undefined {
  if (agentClass === "systemd" || agentClass === "service") return type;
  return traitValues(traits, "unitParameter", parameters)[0];
}

/** A plugin's traits, with the defaults and former names of the parameters that the traits name. */
export function knownTraitsOf({ traits, parameters }: Declaration): KnownTraits | undefined {
  if (traits === undefined) return undefined;

  const names = Object.entries(traits).flatMap(([trait, value]) => (trait.endsWith("Parameter") ? value : []));
  const named = parameters.filter(({ name, renamedTo }) => names.includes(renamedTo ?? name));
  const defaults = named.flatMap(({ name, renamedTo, default: value }) => (value && !renamedTo ? [[name, value]] : []));
  const renames = renamesIn(named);
  return {
    ...traits,
    ...(defaults.length > 0 && { defaults: Object.fromEntries(defaults) }),
    ...(renames.size > 0 && { renames: Object.fromEntries(renames) }),
  };
}

export function traitsProperty({ kind, name }: LockedPlugin): string {
  return `${TRAITS_PREFIX}${kind}-${name}`;
}

/** `properties` is <crm_config>. A malformed record counts as absent. */
export function recordedTraits(
  properties: Element | undefined,
  plugin: LockedPlugin,
  { sha512 } = plugin.current,
): KnownTraits | undefined {
  const record = tryParseJson(literalValue(properties, "cluster_property_set", traitsProperty(plugin)) ?? "{}");
  const traits = isRecord(record) ? record[sha512] : undefined;
  return Check(knownTraitsSchema, traits) ? traits : undefined;
}

/** The record for a plugin whose current version has this declaration. Undefined if there is nothing to record. */
export function nextTraitsValue(cib: Element, plugin: LockedPlugin, declaration: Declaration): string | undefined {
  const { current, previous } = plugin;
  const versions = Object.entries({
    ...(previous && { [previous.sha512]: recordedTraits(crmConfig(cib), plugin, previous) }),
    [current.sha512]: knownTraitsOf(declaration) ?? recordedTraits(crmConfig(cib), plugin),
  });

  // Sorted, so that the same versions give the same text after a rollback.
  const value = JSON.stringify(Object.fromEntries(versions.sort(([a], [b]) => compareText(a, b))));
  return value === "{}" ? undefined : value;
}

// The former names of a plugin's parameters, and the record that tells the scheduler how an agent's parameters have
// changed between its versions. Without the record, a renamed parameter would restart the service: the history has only
// digests of the names and values with which the service was started, and the restart parameters of the version that
// started it.
//
// Format: a property systole-parameters-NAME beside the agent's entry in the plugin lock, with a JSON object. It is not
// part of that entry, whose format is fixed.

import type { Renames } from "../../../sdk/parameters.ts";
import { childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { isRecord, memoize } from "../../kernel/objects.ts";
import { configSection } from "../cib/sections.ts";
import { tryParseJson } from "../values/text.ts";

export const PARAMETERS_PREFIX = "systole-parameters-";

/**
 * Limits how many combinations of names (`spellingsOf`) are digested for one history entry. A combination that is not
 * tried only costs a restart.
 */
const MAX_SPELLINGS = 64;

/**
 * A former name is described as a parameter of its own, so that whatever goes by names, such as redaction, covers it.
 */
interface Described {
  readonly name: string;
  readonly required?: boolean;
  readonly renamedTo?: string | undefined;
}

export function renamesIn(parameters: readonly Described[]): Renames {
  return new Map(parameters.flatMap(({ name, renamedTo }) => (renamedTo === undefined ? [] : [[name, renamedTo]])));
}

/**
 * Whether a parameter is required under exactly this name. False if it has former names, for formats that cannot say
 * "under one of these names".
 */
export function isRequiredByName({ name, required }: Described, all: readonly Described[]): boolean {
  return required === true && !all.some(({ renamedTo }) => renamedTo === name);
}

/** The values under their current names. If a parameter is set under several names, the current name counts. */
export function withCurrentNames<Value>(
  values: Readonly<Record<string, Value>>,
  renames: Renames,
): Readonly<Record<string, Value>> {
  if (renames.size === 0) return values;

  const entries = Object.entries(values).map(([name, value]) => [renames.get(name) ?? name, value, name] as const);
  return Object.fromEntries(entries.filter(([current, , name]) => current === name || !Object.hasOwn(values, current)));
}

/** All names of the same parameter, `name` last. */
export function synonymsOf(name: string, renames: Renames): string[] {
  const current = renames.get(name) ?? name;
  const all = [...[...renames.keys()].filter((former) => renames.get(former) === current), current];
  return [...all.filter((one) => one !== name), name];
}

/** The names of the first parameter that is set under several. */
export function doubledNames(names: readonly string[], renames: Renames): string[] | undefined {
  const groups = names.filter((name) => renames.has(name)).map((name) => synonymsOf(name, renames));
  return groups.map((group) => group.filter((name) => names.includes(name)).sort()).find((set) => set.length > 1);
}

/** The same values under each combination of their names. */
export function spellingsOf(values: ReadonlyMap<string, string>, renames: Renames): ReadonlyMap<string, string>[] {
  if (doubledNames([...values.keys()], renames) !== undefined) return [values];

  let spellings: (readonly [string, string])[][] = [[]];
  for (const [name, value] of values) {
    const synonyms = synonymsOf(name, renames);
    spellings = spellings
      .flatMap((pairs) => synonyms.map((one) => [...pairs, [one, value] as const]))
      .slice(0, MAX_SPELLINGS);
  }
  return spellings.map((pairs) => new Map(pairs));
}

export interface ParameterRecord {
  readonly renames: Renames;
  /** The parameters that an update has added, and whose change needs a restart. */
  readonly added: readonly string[];
}

/** Cached, because a plan may ask for each resource, and there may be a property for each too. */
const recordsAmong = memoize((properties: Element) =>
  childrenNamed(properties, "cluster_property_set")
    .flatMap((set) => set.children)
    .filter(({ attributes }) => attributes["name"]?.startsWith(PARAMETERS_PREFIX)),
);

export function parameterRecord(cib: Element, agent: string): ParameterRecord {
  const properties = configSection(cib, "crm_config");
  const records = properties === undefined ? [] : recordsAmong(properties);
  const pair = records.find(({ attributes }) => attributes["name"] === `${PARAMETERS_PREFIX}${agent}`);
  const record = pair && tryParseJson(pair.attributes["value"] ?? "");

  const { renames, added } = isRecord(record) ? record : {};
  return {
    renames: new Map(Object.entries(isRecord(renames) ? renames : {}).map(([former, name]) => [former, String(name)])),
    added: Array.isArray(added) ? added.map(String) : [],
  };
}

interface AgentVersion {
  readonly name: string;
  readonly parameters: readonly Described[];
  readonly reloadable?: readonly string[] | undefined;
}

/**
 * The renames that a version declares, plus the recorded renames that still apply. A history outlives the versions that
 * knew its names. So recorded names stay with their parameter, until a version drops the parameter or gives the names
 * to different parameters.
 */
function withRecordedNames(parameters: readonly Described[], recorded: Renames): Renames {
  const currentNames = new Map(parameters.map(({ name, renamedTo }) => [name, renamedTo ?? name]));
  const inherited = [...new Set(recorded.values())].flatMap((one) => {
    const synonyms = synonymsOf(one, recorded);
    const [heir, ...rivals] = new Set(synonyms.flatMap((name) => currentNames.get(name) ?? []));
    if (heir === undefined || rivals.length > 0) return [];
    return synonyms.filter((name) => !currentNames.has(name)).map((name) => [name, heir] as const);
  });
  return new Map([...renamesIn(parameters), ...inherited]);
}

/** The record for a new version, which adds the parameters `added`. Undefined if there is nothing to record. */
export function nextRecordValue(
  cib: Element,
  { name, parameters, reloadable = [] }: AgentVersion,
  added: readonly string[],
): string | undefined {
  const record = parameterRecord(cib, name);
  const renames = withRecordedNames(parameters, record.renames);
  const names = [...record.added, ...added].map((one) => renames.get(one) ?? one);
  const restarting = parameters
    .map((one) => one.name)
    .filter((one) => names.includes(one) && !reloadable.includes(one));

  if (renames.size === 0 && restarting.length === 0) return undefined;
  return JSON.stringify({ renames: Object.fromEntries(renames), added: restarting });
}

// Validates a plugin's untrusted self-description, and turns it into a typed manifest.
//
// The description is a `Summary` (sandbox/wire.ts): the plugin's definition as plain data, with the paths of its
// functions.

import { type TObject, Object as TypeObject } from "typebox";
import { type AgentTraits, readAgentTraits, readTraits, type Traits } from "../../../sdk/agent-traits.ts";
import type { Permissions, Plugin, PluginKind, TransportSpec } from "../../../sdk/mod.ts";
import { renamesOf } from "../../../sdk/parameters.ts";
import { given, isRecord } from "../../kernel/objects.ts";
import { didYouMean } from "../../model/nearest.ts";
import { oneLine, plainText } from "../../model/one-line.ts";
import { isPluginKind, KINDS, PLUGIN_KINDS } from "../../model/plugin-kinds.ts";
import { errorText } from "../../os/errors.ts";
import { permissionProblem } from "../capabilities/grants.ts";
import { PluginError } from "../plugin-error.ts";
import type { Summary } from "../sandbox/wire.ts";
import { API_VERSIONS, apiProblem, isRunnableApi } from "./api-version.ts";
import { rebuildParameters } from "./parameter-schema.ts";
import { readDuration, readParameters } from "./parameters.ts";
import { summarize } from "./summary.ts";
import { type DeclaredSetting, readUnsafeSettings } from "./unsafe-settings.ts";

/** A plugin as data. Its functions are called by name, in its process. */
export interface Manifest extends AgentTraits {
  readonly kind: PluginKind;
  readonly api: number;
  readonly name: string;
  readonly summary: string;
  readonly parameters: TObject;
  readonly permissions: Permissions;
  /** The requested permissions, if the operator withheld some. `permissions` are the granted ones. */
  readonly asked?: Permissions;
  /**
   * `implied`: its source does not say `strict: true`. Absent for a lax plugin, which an earlier release has bundled.
   */
  readonly strict?: "declared" | "implied";
  readonly timeouts: Readonly<Record<string, string>>;
  /** The memory limit of the plugin's process, which all its instances share. */
  readonly memoryLimitMiB: number;
  /** Paths of its functions, `monitor` or `promotion.promote`, sorted. */
  readonly functions: readonly string[];
  readonly device?: DeviceTraits;
  /** What an alert sink declares (sdk/alert.ts). */
  readonly reminders?: true;
  readonly unconfirmed?: true;
  readonly traits?: Traits;
  readonly unsafe?: readonly DeclaredSetting[];
  /** A message for each member of its definition that has no effect. Absent if there are none. */
  readonly warnings?: readonly string[];
}

/** The hardware properties that a fence device declares (sdk/fence-device.ts). */
export interface DeviceTraits {
  readonly settleMs: number;
  readonly minOffMs: number;
  readonly bmcParameter?: string;
}

/** The default is enough for a plugin that holds no data of its own. */
const DEFAULT_MEMORY_LIMIT_MIB = 128;
const MIN_MEMORY_LIMIT_MIB = 32;
const MAX_MEMORY_LIMIT_MIB = 4_096;

const MAX_WARNINGS = 20;

const LAX_REQUESTED =
  '"strict: false" has no effect: an unsupported option throws, as in every plugin. Test the plugin, then remove the member.';

const NAME = /^[a-z][a-z0-9]*(-[a-z0-9]+)*$/;

/** Finds control characters in any key or string. Line breaks and tabs are allowed. */
function hasControlCharacters(value: unknown): boolean {
  if (typeof value === "string") return plainText(value.replace(/[\n\t]/g, " ")) !== value.replace(/[\n\t]/g, " ");
  if (typeof value !== "object" || value === null) return false;
  return Object.entries(value).some(([name, member]) => hasControlCharacters(name) || hasControlCharacters(member));
}

function functionProblem(
  kind: PluginKind,
  spec: Record<string, unknown>,
  functions: ReadonlySet<string>,
): string | undefined {
  const { required, optional, groups } = KINDS[kind];
  for (const name of required) if (!functions.has(name)) return `${name} must be a function`;
  if (kind === "alert" && !optional.some((name) => functions.has(name))) return "deliver or notify must be a function";
  for (const name of optional) {
    if (spec[name] !== undefined && !functions.has(name)) return `${name} must be a function`;
  }
  for (const [group, names] of Object.entries(groups)) {
    const there = names.filter((name) => functions.has(`${group}.${name}`));
    if (spec[group] === undefined && there.length === 0) continue;
    if (!isRecord(spec[group])) return `${group} must be an object with ${names.join(" and ")}`;
    const missing = names.find((name) => !there.includes(name));
    if (missing !== undefined) return `${group}.${missing} must be a function; ${group} needs all of its functions`;
  }
  return undefined;
}

function readTimeouts(timeouts: unknown = {}): Record<string, string> {
  if (!isRecord(timeouts)) throw new Error("timeouts must be an object");
  const durations = Object.entries(timeouts).map(([verb, timeout]) => {
    if (typeof timeout === "string" && readDuration(timeout) !== undefined) return [verb, timeout] as const;
    throw new Error(`timeouts.${verb} must be a duration such as "20s"`);
  });
  return Object.fromEntries(durations);
}

/**
 * Finds a timeout for a function that does not exist, and returns a message. That is harmless, so only a newly added
 * plugin is refused for it.
 */
export function unknownTimeoutProblem({ kind, name, timeouts }: Manifest): string | undefined {
  const { required, optional, groups } = KINDS[kind];
  const grouped = Object.entries(groups).flatMap(([group, names]) => (group === "migration" ? ["migrate"] : names));
  const known: readonly string[] = [...required, ...optional, ...grouped];
  const unknown = Object.keys(timeouts).find((one) => !known.includes(one));
  if (unknown === undefined) return undefined;
  const hint = didYouMean(unknown, known) || ` There are ${known.join(", ")}.`;
  return `The ${kind} ${name} has a timeout for "${unknown}", but no such function.${hint}`;
}

/** The former names of all parameters, including the repetitions that `renamesOf` would hide. */
function formerNames({ properties }: TObject): string[] {
  return Object.entries(properties).flatMap(([name, schema]) => [...renamesOf(TypeObject({ [name]: schema })).keys()]);
}

/** Finds ambiguous and reserved names, and defaults that violate their schema. */
function parameterProblem(parameters: TObject): string | undefined {
  const names = [...Object.keys(parameters.properties), ...formerNames(parameters)];
  const doubled = names.find((name, at) => names.indexOf(name) !== at);
  if (doubled !== undefined) return `${doubled} is a former name of one parameter, and also a name of another`;

  const reserved = names.find((name) => name.startsWith("pcmk_") || name.startsWith("CRM_meta_"));
  if (reserved !== undefined) return `parameters.${reserved} has a name that is reserved for the cluster`;
  for (const [name, property] of Object.entries(parameters.properties)) {
    const preset: unknown = Object.entries(property).find(([key]) => key === "default")?.[1];
    if (preset === undefined) continue;
    try {
      readParameters(TypeObject({ [name]: property }), {}, "defaults");
    } catch {
      return `parameters.${name} has a default that its own schema refuses`;
    }
  }
  return undefined;
}

function readMemoryLimit(limitMiB: unknown = DEFAULT_MEMORY_LIMIT_MIB): number {
  const isWhole = typeof limitMiB === "number" && Number.isInteger(limitMiB);
  if (isWhole && limitMiB >= MIN_MEMORY_LIMIT_MIB && limitMiB <= MAX_MEMORY_LIMIT_MIB) return limitMiB;
  throw new Error(`memoryLimitMiB must be a whole number from ${MIN_MEMORY_LIMIT_MIB} to ${MAX_MEMORY_LIMIT_MIB}`);
}

function providesProblem(provides: unknown): string | undefined {
  if (!isRecord(provides)) return "provides must declare maxBytes, ordered and views";
  const { maxBytes, ordered, views } = provides;
  if (typeof maxBytes !== "number" || !Number.isInteger(maxBytes) || maxBytes < 512)
    return "provides.maxBytes must be a whole number of at least 512";
  if (typeof ordered !== "boolean") return "provides.ordered must be true or false";
  if (typeof views !== "boolean") return "provides.views must be true or false";
  return undefined;
}

/** The readers of a definition throw an error whose message is a clause. */
function failOn(problem: string | undefined): void {
  if (problem !== undefined) throw new Error(problem);
}

/** Reads parameters and permissions, which refer to each other. Throws an error whose message is a clause. */
function readContract(
  kind: PluginKind,
  spec: Record<string, unknown>,
): { parameters: TObject; permissions: Permissions } {
  const parameters = rebuildParameters(spec["parameters"]);
  failOn(parameterProblem(parameters));
  const known = new Set<string>([
    ...Object.keys(parameters.properties),
    ...formerNames(parameters),
    ...KINDS[kind].placeholders,
  ]);
  const permissions = spec["permissions"] ?? {};
  failOn(permissionProblem(permissions, known));
  const read = readPermissions(permissions);
  if (read.corosync === true && kind !== "transport") throw new Error("permissions.corosync is for transports only");
  const ofAgents = (["record", "schedule"] as const).find((flag) => read[flag] === true);
  if (ofAgents !== undefined && kind !== "resource-agent")
    throw new Error(`permissions.${ofAgents} is for resource agents only`);
  return { parameters, permissions: read };
}

/** Copies permissions that have been validated. */
function readPermissions(permissions: unknown): Permissions {
  const read: Record<string, readonly string[] | true> = {};
  for (const [kind, patterns] of Object.entries(isRecord(permissions) ? permissions : {})) {
    if (Array.isArray(patterns)) read[kind] = patterns.map(String);
    else if (patterns === true) read[kind] = true;
  }
  return read;
}

/** Reads what a fence device declares about its hardware. Throws an error whose message is a clause. */
function readDeviceTraits(spec: Record<string, unknown>, parameters: TObject): DeviceTraits {
  const durationMs = (name: string): number => {
    const written = spec[name] ?? "0";
    const ms = typeof written === "string" ? readDuration(written) : undefined;
    if (ms === undefined) throw new Error(`${name} must be a duration such as "2s"`);
    return ms;
  };
  const bmcParameter = Object.keys(parameters.properties).find((name) => name === spec["bmcParameter"]);
  if (bmcParameter !== spec["bmcParameter"]) throw new Error("bmcParameter must be the name of a parameter");
  return { settleMs: durationMs("settleTime"), minOffMs: durationMs("minOffTime"), ...given({ bmcParameter }) };
}

function readDefinition(kind: PluginKind, spec: unknown, functions: Set<string>): Omit<Manifest, "kind" | "api"> {
  if (!isRecord(spec)) throw new Error("its definition is not an object");
  if (hasControlCharacters([spec, [...functions]])) throw new Error("its definition has control characters in it");

  const { name, summary } = spec;
  if (typeof name !== "string" || !NAME.test(name))
    throw new Error("name must be lower-case letters, digits and single hyphens");
  if (typeof summary !== "string" || summary.trim() === "") throw new Error("summary must be one line of text");
  failOn(functionProblem(kind, spec, functions));

  const timeouts = readTimeouts(spec["timeouts"]);
  const memoryLimitMiB = readMemoryLimit(spec["memoryLimitMiB"]);
  if (kind === "transport") failOn(providesProblem(spec["provides"]));
  const contract = readContract(kind, spec);

  return {
    name,
    summary: oneLine(summary, 200),
    ...contract,
    ...(spec["strict"] === true ? { strict: "_declaredStrict" in spec ? "implied" : "declared" } : {}),
    timeouts,
    memoryLimitMiB,
    functions: [...functions].sort(),
    ...given({ traits: readTraits(kind, spec["traits"], contract.parameters) }),
    ...given({
      unsafe: readUnsafeSettings(spec["unsafe"], contract.parameters, kind === "alert" ? ["recipient"] : []),
    }),
    ...(kind === "alert" && spec["reminders"] === true && { reminders: true }),
    ...(kind === "alert" && spec["unconfirmed"] === true && { unconfirmed: true }),
    ...(kind === "fence-device" ? { device: readDeviceTraits(spec, contract.parameters) } : {}),
    ...(kind === "resource-agent" ? readAgentTraits(spec, contract.parameters, (path) => functions.has(path)) : {}),
  };
}

/**
 * Validates the summary of a module's default export. `file` begins each message. Throws PluginError `plugin-kind`,
 * `plugin-api` or `plugin-manifest`.
 */
export function checkManifest(summary: Summary, file: string, apis: readonly number[] = API_VERSIONS): Manifest {
  if (!summary.branded) throw new PluginError("plugin-kind", `${file} has no plugin as its default export.`);
  const { kind, api, spec } = summary;
  if (!isPluginKind(kind)) {
    throw new PluginError(
      "plugin-kind",
      `${file} exports something of kind ${oneLine(JSON.stringify(kind) ?? "none", 80)}; there are ${PLUGIN_KINDS.join(", ")}.`,
    );
  }
  if (!isRunnableApi(api, apis)) throw new PluginError("plugin-api", apiProblem(file, api, apis));

  const warnings = (summary.warnings ?? []).slice(0, MAX_WARNINGS).map((warning) => oneLine(warning, 300));
  if (isRecord(spec) && spec["_declaredStrict"] === false) warnings.push(LAX_REQUESTED);
  try {
    const definition = readDefinition(kind, spec, new Set(summary.functions));
    return { kind, api, ...definition, ...(warnings.length > 0 && { warnings }) };
  } catch (error) {
    // A missing member may be a misspelled one.
    throw new PluginError("plugin-manifest", [`${file}: ${oneLine(errorText(error), 300)}.`, ...warnings].join(" "));
  }
}

type TransportPlugin = Plugin<"transport", TransportSpec>;

function isTransport(exported: unknown, manifest: Manifest): exported is TransportPlugin {
  return isRecord(exported) && exported["kind"] === "transport" && manifest.kind === "transport";
}

/** Validates an imported transport. Throws like `checkManifest`. */
export function checkTransport(exported: unknown, file: string): { plugin: TransportPlugin; manifest: Manifest } {
  const manifest = checkManifest(summarize(exported, PLUGIN_KINDS, API_VERSIONS), file);
  if (!isTransport(exported, manifest)) throw new PluginError("plugin-kind", `${file} is not a transport.`);
  return { plugin: exported, manifest };
}

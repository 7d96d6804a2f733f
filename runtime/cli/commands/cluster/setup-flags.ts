// Parses the flags of `systole cluster init` and `join` into settings of the node's configuration file.

import type { TSchema } from "typebox";
import * as Type from "typebox";
import { Compile } from "typebox/schema";
import { type Setting, valueAt, withSettings } from "../../../client/cluster/settings.ts";
import { usage } from "../../../client/errors.ts";
import { given } from "../../../kernel/objects.ts";
import { didYouMean } from "../../../model/nearest.ts";
import { parseMilliseconds } from "../../../model/values/duration.ts";
import type { ArbiterSetting } from "../../../plugin-host/contracts.ts";
import { type ConfigFile, configSchema } from "../../../protocol/config-schema.ts";

/** The flags of `cluster init` that apply to the whole cluster. */
export interface ClusterFlags {
  readonly twoNode?: true;
  readonly detectionTimeout?: string;
  readonly arbiter?: string;
  readonly arbiterTokenFile?: string;
  readonly arbiterFingerprint?: string;
}

/** Keys that `--set` may not give, because the commands write them. */
const RESERVED: readonly (keyof ConfigFile)[] = ["cluster", "node", "nodes", "keyFile"];

function schemaAt(path: readonly string[], file: TSchema): TSchema {
  let schema = file;
  for (const key of path) {
    const known: Readonly<Record<string, TSchema>> = Type.IsObject(schema) ? schema.properties : {};
    const inner: TSchema | undefined = Type.IsRecord(schema)
      ? Type.RecordValue(schema)
      : new Map(Object.entries(known)).get(key);
    if (inner === undefined) {
      const hint = didYouMean(key, Object.keys(known)) || " The keys are listed in docs/reference/configuration.md.";
      throw usage(`Unknown setting "${path.join(".")}".${hint}`);
    }
    schema = inner;
  }
  return schema;
}

/** Validates the value of a dotted key against the schema. `source` names the flag, for the error message. */
function checked(key: string, value: unknown, source: string, file: TSchema = configSchema): Setting {
  const path = key.split(".");
  const [isValid, [first]] = Compile(schemaAt(path, file)).Errors(value);
  if (!isValid) throw usage(`${source} is invalid: ${key} ${first?.message ?? "has another type"}.`);
  return { path, value };
}

function jsonOrText(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

/** Reads `--set KEY=VALUE`. A string key takes the value literally; all others take JSON. */
export function readSettings(pairs: readonly string[] = [], file: TSchema = configSchema): Setting[] {
  return pairs.map((pair) => {
    const [, key, text] = /^([^=]+)=(.*)$/s.exec(pair) ?? [];
    if (key === undefined || text === undefined)
      throw usage(`"${pair}" is not KEY=VALUE. Example: --set persistTimeoutMs=10000.`);
    const path = key.split(".");
    if (RESERVED.some((reserved) => reserved === path[0]))
      throw usage(`"${key}" cannot be given with --set: the command writes it.`);
    return checked(key, Type.IsString(schemaAt(path, file)) ? text : jsonOrText(text), `--set ${key}`, file);
  });
}

function detectionSetting(text: string): Setting {
  // parseMilliseconds drops fractions, and a bare number could mean seconds or milliseconds.
  const timeoutMs = /^\d+[a-z]+$/.test(text) ? parseMilliseconds(text) : undefined;
  if (timeoutMs === undefined)
    throw usage(`--detection-timeout needs a whole number with a unit, such as 5s or 1500ms, not "${text}".`);
  return checked("detectionTimeoutMs", timeoutMs, `--detection-timeout ${text}`);
}

export function arbiterOf(flags: ClusterFlags, token: string | undefined): ArbiterSetting | undefined {
  const { arbiter: url, arbiterFingerprint: pinSha256 } = flags;
  if (url !== undefined) return { plugin: "http-register", parameters: { url, ...given({ token, pinSha256 }) } };
  if (token === undefined && pinSha256 === undefined) return undefined;
  throw usage("--arbiter-token-file and --arbiter-fingerprint need --arbiter.");
}

function arbiterSettings(flags: ClusterFlags, token: string | undefined): Setting[] {
  const arbiter = arbiterOf(flags, token);
  if (arbiter === undefined) return [];
  if (flags.twoNode) throw usage("An arbiter replaces two-node mode. Give either --two-node or --arbiter.");

  const path = ["quorum", "arbiter"];
  return [
    { path: [...path, "plugin"], value: arbiter.plugin },
    ...Object.entries(arbiter.parameters).map(([name, value]) => ({ path: [...path, "parameters", name], value })),
  ];
}

export function clusterSettings(flags: ClusterFlags, arbiterToken: string | undefined): Setting[] {
  return [
    ...(flags.detectionTimeout === undefined ? [] : [detectionSetting(flags.detectionTimeout)]),
    ...(flags.twoNode ? [{ path: ["quorum", "twoNode"], value: true }] : []),
    ...arbiterSettings(flags, arbiterToken),
  ];
}

/**
 * Combines flags and `--set`. Flags come last, so that an object from `--set` does not replace them.
 * @throws SystoleError when they give a key different values.
 */
export function mergeSettings(ofFlags: readonly Setting[], ofSet: readonly Setting[]): Setting[] {
  const content = withSettings({}, ofSet);
  for (const { path, value } of ofFlags) {
    const other = valueAt(content, path);
    if (other !== undefined && other !== value)
      throw usage(`--set and another flag give "${path.join(".")}" different values. Give only one of them.`);
  }
  return [...ofSet, ...ofFlags];
}

// The settings that `systole cluster init` and `join` write to a node's configuration file: from flags, and from the inviting node.

import type { TSchema } from "typebox";
import * as Type from "typebox";
import { Compile } from "typebox/schema";
import { isRecord } from "../../../kernel/objects.ts";
import { didYouMean } from "../../../model/nearest.ts";
import { parseMilliseconds } from "../../../model/values/duration.ts";
import { EXIT } from "../../../os/errors.ts";
import { type ConfigFile, configSchema } from "../../../protocol/config-schema.ts";
import { CliFailure } from "../../failure.ts";

/** One key of the file, such as `quorum.twoNode`, with its value. */
export interface Setting {
  readonly path: readonly string[];
  readonly value: unknown;
}

/** The flags of `cluster init` that hold for the whole cluster. */
export interface ClusterFlags {
  readonly twoNode?: true;
  readonly detectionTimeout?: string;
  readonly arbiter?: string;
  readonly arbiterTokenFile?: string;
  readonly arbiterFingerprint?: string;
}

type Key = keyof ConfigFile;

/** The commands write these themselves. */
const RESERVED: readonly Key[] = ["cluster", "node", "nodes", "keyFile"];
/** Nodes that differ in these disagree on who is alive or who may act. */
const CLUSTER_WIDE: readonly Key[] = ["quorum", "transport", "detectionTimeoutMs", "heartbeatIntervalMs"];
/** Addresses that mean the same on every machine. */
const ANY_MACHINE = /^(0\.0\.0\.0|::|::1|127\..*)$/;

function usage(text: string): CliFailure {
  return new CliFailure("usage", EXIT.usage, `${text} Nothing was changed.`);
}

/** @throws CliFailure when the file has no such key. */
function schemaAt(path: readonly string[]): TSchema {
  let schema: TSchema = configSchema;
  for (const key of path) {
    const known: Readonly<Record<string, TSchema>> = Type.IsObject(schema) ? schema.properties : {};
    const inner: TSchema | undefined = Type.IsRecord(schema)
      ? Type.RecordValue(schema)
      : new Map(Object.entries(known)).get(key);
    if (inner === undefined) {
      const hint = didYouMean(key, Object.keys(known)) || ` "configuration" in the manual lists the keys.`;
      throw usage(`Unknown setting "${path.join(".")}".${hint}`);
    }
    schema = inner;
  }
  return schema;
}

function checked(key: string, value: unknown, source: string): Setting {
  const path = key.split(".");
  const [isValid, [first]] = Compile(schemaAt(path)).Errors(value);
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

/** Reads `--set KEY=VALUE`. A key of type text takes the value as it is; all others take JSON. */
export function readSettings(pairs: readonly string[] = []): Setting[] {
  return pairs.map((pair) => {
    const [, key, text] = /^([^=]+)=(.*)$/s.exec(pair) ?? [];
    if (key === undefined || text === undefined)
      throw usage(`"${pair}" is not KEY=VALUE. Example: --set persistTimeoutMs=10000.`);
    const path = key.split(".");
    if (RESERVED.some((reserved) => reserved === path[0]))
      throw usage(`"${key}" cannot be given with --set: the command writes it.`);
    return checked(key, Type.IsString(schemaAt(path)) ? text : jsonOrText(text), `--set ${key}`);
  });
}

/** As `readSettings`, for a machine that joins. */
export function readMachineSettings(pairs?: readonly string[]): Setting[] {
  const settings = readSettings(pairs);
  const shared = settings.find(({ path }) => CLUSTER_WIDE.some((key) => key === path[0]));
  if (shared === undefined) return settings;
  throw usage(`"${shared.path.join(".")}" must be the same on all nodes, so a new node gets it from the cluster.`);
}

function detectionSetting(text: string): Setting {
  // parseMilliseconds drops fractions, and a bare number could mean seconds or milliseconds.
  const timeoutMs = /^\d+[a-z]+$/.test(text) ? parseMilliseconds(text) : undefined;
  if (timeoutMs === undefined)
    throw usage(`--detection-timeout needs a whole number with a unit, such as 5s or 1500ms, not "${text}".`);
  return checked("detectionTimeoutMs", timeoutMs, `--detection-timeout ${text}`);
}

function arbiterSettings(flags: ClusterFlags, token: string | undefined): Setting[] {
  const { arbiter: url, arbiterFingerprint: pinSha256 } = flags;
  if (url === undefined) {
    if (token === undefined && pinSha256 === undefined) return [];
    throw usage("--arbiter-token-file and --arbiter-fingerprint need --arbiter.");
  }
  if (flags.twoNode) throw usage("An arbiter replaces two-node mode. Give either --two-node or --arbiter.");
  return [
    { path: ["quorum", "arbiter", "plugin"], value: "http-register" },
    ...Object.entries({ url, token, pinSha256 })
      .filter(([, value]) => value !== undefined)
      .map(([name, value]) => ({ path: ["quorum", "arbiter", "parameters", name], value })),
  ];
}

/** The settings that the flags of `cluster init` stand for. */
export function clusterSettings(flags: ClusterFlags, arbiterToken: string | undefined): Setting[] {
  return [
    ...(flags.detectionTimeout === undefined ? [] : [detectionSetting(flags.detectionTimeout)]),
    ...(flags.twoNode ? [{ path: ["quorum", "twoNode"], value: true }] : []),
    ...arbiterSettings(flags, arbiterToken),
  ];
}

function withValue(object: unknown, [key, ...rest]: readonly string[], value: unknown): unknown {
  if (key === undefined) return value;
  const members = isRecord(object) ? object : {};
  return { ...members, [key]: withValue(members[key], rest, value) };
}

/** The content of a file with these settings. Later ones win. */
export function withSettings(content: object, settings: readonly Setting[]): object {
  const result = settings.reduce<unknown>((sum, { path, value }) => withValue(sum, path, value), content);
  return isRecord(result) ? result : content;
}

/**
 * The settings of flags and of `--set` together. Those of flags come last, so that an object from `--set` does not replace them.
 * @throws CliFailure when they give a key different values.
 */
export function mergeSettings(ofFlags: readonly Setting[], ofSet: readonly Setting[]): Setting[] {
  const content = withSettings({}, ofSet);
  for (const { path, value } of ofFlags) {
    const other = path.reduce<unknown>((inner, key) => (isRecord(inner) ? inner[key] : undefined), content);
    if (other !== undefined && other !== value)
      throw usage(`--set and another flag give "${path.join(".")}" different values. Give only one of them.`);
  }
  return [...ofSet, ...ofFlags];
}

/** The inviter's metrics address becomes this node's address in the same network; undefined if it has none there. */
function ownMetrics({ metrics, nodes, node }: ConfigFile): ConfigFile["metrics"] {
  if (metrics === undefined) return undefined;
  const network = nodes
    .map(({ links }) => links.findIndex(({ address }) => address === metrics.address))
    .find((index) => index >= 0);
  if (network === undefined) return ANY_MACHINE.test(metrics.address) ? metrics : undefined;
  const address = nodes.find(({ name }) => name === node)?.links[network]?.address;
  return address === undefined ? undefined : { ...metrics, address };
}

/** What a new node takes from the inviter's file. */
export interface Inheritance {
  readonly content: object;
  /** Settings of the inviter's machine that have no counterpart here, as `key (value)`. */
  readonly omitted: readonly string[];
}

/** Replaces what describes the inviter's machine: its paths by `places`, its addresses and devices by this machine's or by the defaults. */
export function inherit(invited: ConfigFile, places: object, settings: readonly Setting[]): Inheritance {
  const isSet = (key: string) => settings.some(({ path }) => `${key}.`.startsWith(`${path.join(".")}.`));
  const { device, ...timing } = invited.watchdog ?? {};
  const watchdog = Object.keys(timing).length === 0 ? undefined : timing;
  // With a new address, the port is still inherited.
  const metrics = isSet("metrics.address") ? invited.metrics : ownMetrics(invited);
  const foreign = { "metrics.address": metrics ? undefined : invited.metrics?.address, "watchdog.device": device };
  return {
    content: withSettings({ ...invited, socket: undefined, ...places, metrics, watchdog }, settings),
    omitted: Object.entries(foreign)
      .filter(([key, value]) => value !== undefined && !isSet(key))
      .map(([key, value]) => `${key} (${value})`),
  };
}

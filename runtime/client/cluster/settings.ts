// Builds the content of a new node's configuration file from settings and from the inviting node's file.

import { isRecord } from "../../kernel/objects.ts";
import type { ConfigFile } from "../../protocol/config-schema.ts";
import { usage } from "../errors.ts";

/** One key of the file, such as `quorum.twoNode`, with its value. */
export interface Setting {
  readonly path: readonly string[];
  readonly value: unknown;
}

/** Nodes that differ in these disagree on membership or quorum. */
const CLUSTER_WIDE: readonly (keyof ConfigFile)[] = [
  "quorum",
  "transport",
  "detectionTimeoutMs",
  "heartbeatIntervalMs",
];
/** Addresses that mean the same on every machine. */
const ANY_MACHINE = /^(0\.0\.0\.0|::|::1|127\..*)$/;

/** Refuses settings that must be the same on all nodes. A joining node takes those from the cluster. */
export function refuseClusterWide(settings: readonly Setting[]): void {
  const shared = settings.find(({ path }) => CLUSTER_WIDE.some((key) => key === path[0]));
  if (shared !== undefined)
    throw usage(`"${shared.path.join(".")}" must be the same on all nodes, so a new node gets it from the cluster.`);
}

function withValue(object: unknown, [key, ...rest]: readonly string[], value: unknown): unknown {
  if (key === undefined) return value;
  const members = isRecord(object) ? object : {};
  return { ...members, [key]: withValue(members[key], rest, value) };
}

export function valueAt(content: unknown, path: readonly string[]): unknown {
  return path.reduce((inner, key) => (isRecord(inner) ? inner[key] : undefined), content);
}

/** Later settings win. */
export function withSettings(content: object, settings: readonly Setting[]): object {
  const result = settings.reduce<unknown>((sum, { path, value }) => withValue(sum, path, value), content);
  return isRecord(result) ? result : content;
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

export interface Inheritance {
  readonly content: object;
  /** Settings of the inviter's machine that have no counterpart here, as `key (value)`. */
  readonly omitted: readonly string[];
}

/**
 * Adapts the inviter's file: its paths become `paths`, its addresses and devices become this machine's or the defaults.
 * `settings` override the result.
 */
export function inherit(invited: ConfigFile, paths: object, settings: readonly Setting[]): Inheritance {
  const isSet = (key: string) => settings.some(({ path }) => `${key}.`.startsWith(`${path.join(".")}.`));
  const { device, ...timing } = invited.watchdog ?? {};
  const watchdog = Object.keys(timing).length === 0 ? undefined : timing;
  // With a new address, the port is still inherited.
  const metrics = isSet("metrics.address") ? invited.metrics : ownMetrics(invited);
  const foreign = { "metrics.address": metrics ? undefined : invited.metrics?.address, "watchdog.device": device };
  return {
    content: withSettings({ ...invited, socket: undefined, ...paths, metrics, watchdog }, settings),
    omitted: Object.entries(foreign)
      .filter(([key, value]) => value !== undefined && !isSet(key))
      .map(([key, value]) => `${key} (${value})`),
  };
}

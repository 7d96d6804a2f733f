// The table of plugin kinds, from which the API, the commands, the lock and the loader derive theirs.
// A new kind also needs a contract in sdk/, a conformance kit in sdk/testing/ and a template.

import type { PluginKind } from "../../sdk/mod.ts";
import type { Element } from "../kernel/cib/element.ts";
import { WATCHDOG } from "./watchdog.ts";

interface KindRow {
  /** The directory of the bundled plugins, below plugins/. */
  readonly folder: string;
  /** Accepted prefixes of a plugin reference; the first is canonical. */
  readonly prefixes: readonly [string, ...string[]];
  /** The label of its calls in the status; transports are not called. */
  readonly call?: string;
  /** The functions that a plugin must and may implement. Those of a group are implemented all or not at all. */
  readonly required: readonly string[];
  readonly optional: readonly string[];
  readonly groups: Readonly<Record<string, readonly string[]>>;
  /** Placeholders that its permissions may use besides its parameters. */
  readonly placeholders: readonly string[];
  /** The name of the plugin that an element of the CIB uses; undefined if it uses none of this kind. */
  readonly usedBy: (element: Element) => string | undefined;
}

const PREFIX = "systole:";

function ownName(text: string | undefined): string | undefined {
  return text?.startsWith(PREFIX) === true ? text.slice(PREFIX.length) : undefined;
}

/** In display order. */
export const KINDS = {
  "resource-agent": {
    folder: "agents",
    prefixes: ["ocf:systole:"],
    call: "agent",
    required: ["monitor", "start", "stop"],
    optional: ["reload", "notify", "watch", "preflight", "restartCheck", "strayCheck", "paths"],
    groups: { promotion: ["promote", "demote"], migration: ["to", "from"] },
    placeholders: ["node", "resource"],
    usedBy: ({ attributes }) =>
      attributes["class"] === "ocf" && attributes["provider"] === "systole" ? attributes["type"] : undefined,
  },
  "fence-device": {
    folder: "fence",
    prefixes: ["stonith:systole:", PREFIX],
    call: "device",
    required: ["power", "setPower"],
    optional: ["check", "identity", "list"],
    groups: {},
    placeholders: ["node", "resource"],
    usedBy: ({ attributes }) =>
      attributes["class"] === "stonith" && attributes["type"] !== WATCHDOG ? ownName(attributes["type"]) : undefined,
  },
  alert: {
    folder: "alerts",
    prefixes: [PREFIX],
    call: "alert",
    // A sink needs at least one of the two.
    required: [],
    optional: ["deliver", "notify"],
    groups: {},
    placeholders: ["node", "resource", "recipient"],
    usedBy: ({ name, attributes }) => (name === "alert" ? ownName(attributes["path"]) : undefined),
  },
  arbiter: {
    folder: "arbiters",
    prefixes: [""],
    call: "arbiter",
    required: ["read", "replace"],
    optional: [],
    groups: {},
    placeholders: ["node", "resource"],
    // Arbiters are configured in the node's configuration file.
    usedBy: () => undefined,
  },
  transport: {
    folder: "comms",
    prefixes: [""],
    required: ["open"],
    optional: [],
    groups: {},
    placeholders: ["node", "resource", "self", "peers"],
    usedBy: () => undefined,
  },
} as const satisfies Record<PluginKind, KindRow>;

/** Kinds that run in their own processes. Transports are bundled, and run inside the node. */
export type SandboxedKind = Exclude<PluginKind, "transport">;

export function isPluginKind(value: unknown): value is PluginKind {
  return typeof value === "string" && Object.hasOwn(KINDS, value);
}

export const PLUGIN_KINDS: readonly PluginKind[] = Object.keys(KINDS).filter(isPluginKind);

export const SANDBOXED_KINDS: readonly SandboxedKind[] = PLUGIN_KINDS.filter((kind) => kind !== "transport");

/**
 * The canonical reference: `ocf:systole:dummy`, `stonith:systole:dummy`, `systole:webhook`; a transport's bare name.
 */
export function referenceOf(kind: PluginKind, name: string): string {
  return `${KINDS[kind].prefixes[0]}${name}`;
}

/** True for an external fence agent, which is a program installed on the nodes. */
export function isFenceAgent(type: string): boolean {
  return /^fence_[A-Za-z0-9_-]+$/.test(type);
}

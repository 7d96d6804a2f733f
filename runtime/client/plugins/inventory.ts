// Lists the plugins of a node with their users and their entries in the plugin lock, and the agents in use that are not
// plugins.

import { childrenNamed, type Element, element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { agentOf, readPrimitives } from "../../model/cib/resources.ts";
import { configSection } from "../../model/cib/sections.ts";
import { oneLine, plainText } from "../../model/one-line.ts";
import { KINDS, SANDBOXED_KINDS } from "../../model/plugin-kinds.ts";
import { type PluginVersion, patternsOf, readPluginLock } from "../../model/records/plugin-lock.ts";
import { WATCHDOG } from "../../model/watchdog.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { Connection } from "../connection.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";
import { type ListedPlugin, listPlugins } from "./catalogue.ts";

export interface Permission {
  readonly kind: string;
  readonly pattern: string;
  readonly granted: boolean;
}

export interface InventoryPlugin extends Omit<ListedPlugin, "permissions" | "origin" | "trust"> {
  /**
   * `outdated`: its current version is refused, and an earlier one runs. `missing`: it is used, but this node lacks it.
   */
  readonly state: "usable" | "outdated" | "unusable" | "unapproved" | "missing";
  /** `origin` and `trust` are absent for a missing plugin. */
  readonly origin?: ListedPlugin["origin"];
  readonly trust?: ListedPlugin["trust"];
  /** Ids of resources, or of alerts. */
  readonly users: readonly string[];
  readonly permissions: readonly Permission[];
  /** Present for a plugin that was added to the cluster. */
  readonly locked?: {
    readonly digest: string;
    readonly version?: string;
    readonly source: string;
    readonly signatures: number;
    readonly previousDigest?: string;
  };
}

export interface Inventory {
  readonly node: string;
  readonly plugins: readonly InventoryPlugin[];
  /** The agents in use that are not plugins: scripts, units and fence agents. */
  readonly otherAgents: readonly { readonly agent: string; readonly users: readonly string[] }[];
}

export async function pluginInventory(connection: Connection): Promise<Inventory> {
  const [plugins, configuration] = await Promise.all([
    listPlugins(connection),
    connection.call("cib-query", { section: "configuration" }, { timeoutMs: QUERY_TIMEOUT_MS }),
  ]);
  return { node: connection.hello.node, ...inventoryOf(plugins, element("cib", {}, [configuration.element])) };
}

export function inventoryOf(listed: readonly ListedPlugin[], cib: Element): Omit<Inventory, "node"> {
  const { used, others } = usersOf(cib);
  const lock = readPluginLock(cib).plugins;
  const installed = listed.map((plugin): InventoryPlugin => {
    const isSame = ({ kind, name }: { kind: string; name: string }) => kind === plugin.kind && name === plugin.name;
    // The origin "agreed" means that the plugin was added to the cluster, and so is in the lock.
    const locked = plugin.origin === "agreed" ? lock.find(isSame) : undefined;
    return {
      ...withPlainTexts(plugin),
      state: stateOf(plugin, locked?.current),
      users: plugin.origin === "drop-in" ? [] : (used.find(isSame)?.users ?? []),
      permissions: permissionsOf(plugin, locked?.current),
      ...given({ locked: locked && lockEntry(locked.current, locked.previous) }),
    };
  });
  const missing = used
    .filter(
      ({ kind, name }) =>
        !installed.some((entry) => entry.kind === kind && entry.name === name && entry.users.length > 0),
    )
    .map((entry): InventoryPlugin => ({ ...MISSING, ...entry, name: plainText(entry.name) }));
  return { plugins: [...installed, ...missing], otherAgents: others };
}

const MISSING = {
  state: "missing",
  reference: "",
  summary: "",
  file: "",
  verbs: [],
  parameters: [],
  permissions: [],
  timeouts: {},
} as const;

function usersOf(cib: Element) {
  const configuration = configurationAt(cib, momentNow());
  const primitives = readPrimitives(configuration).map(({ config }) => config);
  const all = [...primitives, ...childrenNamed(configSection(cib, "alerts"), "alert")];
  const used = SANDBOXED_KINDS.flatMap((kind) =>
    idsBy(all, KINDS[kind].usedBy).map(([name, users]) => ({ kind, name, users })),
  );
  const otherAgent = (config: Element): string | undefined =>
    config.attributes["type"] === WATCHDOG || SANDBOXED_KINDS.some((kind) => KINDS[kind].usedBy(config) !== undefined)
      ? undefined
      : plainText(agentOf({ config }));
  return { used, others: idsBy(primitives, otherAgent).map(([agent, users]) => ({ agent, users })) };
}

function idsBy(elements: readonly Element[], keyOf: (element: Element) => string | undefined): [string, string[]][] {
  const groups = new Map<string, string[]>();
  for (const config of elements) {
    const key = keyOf(config);
    if (key === undefined) continue;
    const ids = groups.get(key) ?? [];
    ids.push(config.attributes["id"] ?? "");
    groups.set(key, ids);
  }
  return [...groups];
}

/**
 * A plugin with a problem still has verbs if an earlier version of it runs. A lock entry without grants is unapproved.
 */
function stateOf({ origin, problem, verbs }: ListedPlugin, locked?: PluginVersion): InventoryPlugin["state"] {
  if (origin === "drop-in") return problem?.code === "drop-in-refused" ? "unusable" : "unapproved";
  if (problem === undefined) return "usable";
  if (verbs.length > 0) return "outdated";
  return locked !== undefined && locked.grants === undefined ? "unapproved" : "unusable";
}

/** Only a plugin in the lock can have permissions withheld. */
function permissionsOf(plugin: ListedPlugin, locked?: PluginVersion): Permission[] {
  return Object.entries(locked?.permissions ?? plugin.permissions).flatMap(([kind, patterns]) =>
    patterns.map((pattern) => ({
      kind: plainText(kind),
      pattern: plainText(pattern),
      granted: locked === undefined || patternsOf(locked.grants ?? {}, kind).includes(pattern),
    })),
  );
}

function lockEntry({ sha512, version, source, signatures = [] }: PluginVersion, previous?: PluginVersion) {
  return {
    digest: sha512,
    source: plainText(source),
    signatures: signatures.length,
    ...given({ version: version && plainText(version), previousDigest: previous?.sha512 }),
  };
}

/** Replaces control characters from the texts that come from the plugin's author. */
function withPlainTexts(plugin: ListedPlugin): ListedPlugin {
  const { name, file, summary, parameters, problem } = plugin;
  return {
    ...plugin,
    name: plainText(name),
    file: plainText(file),
    summary: oneLine(summary),
    parameters: parameters.map((parameter) => ({ ...parameter, description: oneLine(parameter.description) })),
    ...given({ problem: problem && { ...problem, text: oneLine(problem.text, 2_000) } }),
  };
}

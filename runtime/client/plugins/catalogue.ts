// Lists and looks up the plugins and installed agents of the connected node.

import { didYouMean } from "../../model/nearest.ts";
import { isPluginKind, referenceOf } from "../../model/plugin-kinds.ts";
import type { DropIn } from "../../model/status/schema.ts";
import { refused } from "../../os/errors.ts";
import type { ApiResult } from "../../protocol/control/schema.ts";
import type { Connection } from "../connection.ts";
import { DESCRIBE_TIMEOUT_MS } from "../timeouts.ts";
import { findDropIn, listDropIns, nameOfDropIn } from "./drop-ins.ts";

/** Names of third-party OCF and fence agents. */
const INSTALLED = /^(ocf:(?!systole:)[^:]+:[^:]+|(stonith:)?fence_[\w-]+)$/;

export type Plugin = ApiResult<"plugin-list">["plugins"][number];

export async function findPlugin(connection: Connection, name: string, kind?: string): Promise<Plugin> {
  if (INSTALLED.test(name)) {
    const [agent] = (await connection.call("plugin-describe", { name }, { timeoutMs: DESCRIBE_TIMEOUT_MS })).plugins;
    // A refused fence agent is returned: its description gives the reason.
    if (agent !== undefined && agent.problem?.code !== "not-installed") return agent;
    throw refused("not-found", agent?.problem?.text ?? `There is no agent "${name}".`);
  }

  const { plugins } = await connection.call("plugin-list", {}, { timeoutMs: DESCRIBE_TIMEOUT_MS });
  const found = selectPlugin(plugins, name, kind);
  if (found !== undefined) return found;

  const dropIn = await findDropIn(connection, bareName(name), kind);
  if (dropIn !== undefined) throw refused("plugin-approval", dropIn.text);

  const hint = didYouMean(name, [...new Set(plugins.map((plugin) => plugin.name))]);
  const of = kind === undefined ? "" : ` of kind "${kind}"`;
  const next = hint === "" ? ' "systole plugin list" shows all plugins.' : hint;
  throw refused("not-found", `There is no plugin "${name}"${of}.${next}`);
}

function bareName(name: string): string {
  return name.replace(/^(ocf|stonith):systole:|^systole:/, "");
}

/**
 * Finds a plugin by its name or reference. A plugin that failed to load has no name or kind, so it is matched by its
 * file name.
 */
export function selectPlugin(plugins: readonly Plugin[], name: string, kind?: string): Plugin | undefined {
  const usable = plugins.filter(
    (plugin) =>
      plugin.kind !== "unknown" &&
      (plugin.name === name || plugin.reference === name) &&
      (kind === undefined || plugin.kind === kind),
  );
  const unknown = plugins.filter(
    (plugin) => plugin.kind === "unknown" && [name, bareName(name)].some((candidate) => isFileOf(plugin, candidate)),
  );
  const same = usable.length > 0 ? usable : unknown;

  if (same.length > 1) {
    const kinds = same.map((plugin) => plugin.kind).join(" and ");
    throw refused("ambiguous", `There are several plugins "${name}": ${kinds}. Choose one with --kind.`);
  }

  return same[0];
}

function isFileOf(plugin: Plugin, name: string): boolean {
  return plugin.name === name || plugin.file === name || plugin.file.endsWith(`/${name}`);
}

/** A drop-in is listed as a plugin with a `problem`. */
export type ListedPlugin = Omit<Plugin, "origin"> & { readonly origin: Plugin["origin"] | "drop-in" };

/** The node's plugins, followed by its unapproved drop-ins. */
export async function listPlugins(connection: Connection): Promise<readonly ListedPlugin[]> {
  const { plugins } = await connection.call("plugin-list", {}, { timeoutMs: DESCRIBE_TIMEOUT_MS });
  const dropIns = (await listDropIns(connection)).filter(({ state }) => state !== "approved");
  return [...plugins, ...dropIns.map(listedDropIn)];
}

function listedDropIn(dropIn: DropIn): ListedPlugin {
  const { file, kind, summary = "", state, text } = dropIn;
  const name = nameOfDropIn(dropIn);
  return {
    ...(isPluginKind(kind) ? { kind, reference: referenceOf(kind, name) } : { kind: "unknown", reference: "" }),
    name,
    summary,
    file,
    origin: "drop-in",
    trust: "sandboxed",
    problem: { code: `drop-in-${state}`, text },
    verbs: [],
    parameters: [],
    permissions: {},
    timeouts: {},
  };
}

// Lists the standards, OCF providers and agents of this machine, with Systole's plugins among them.

import { existsSync, readdirSync, readFileSync, type Stats, statSync } from "node:fs";
import { readdir, stat } from "node:fs/promises";
import { basename, join } from "node:path";
import { compareText } from "../../model/values/text.ts";
import { AGENT_DIRECTORIES, FENCE_DIRECTORIES } from "../../os/paths.ts";
import { mayBeFenceAgent, SYSTEM_PATHS } from "../../plugin-host/installed-agents.ts";
import type { ToolContext } from "../context.ts";
import { deviceName } from "./device-names.ts";
import { pluginNames } from "./plugins.ts";

export const OWN_PROVIDER = "systole";

const UNIT_DIRECTORIES = ["/etc", "/run", "/usr/local/lib", "/usr/lib", "/lib"].map((root) => `${root}/systemd/system`);

const sorted = (names: readonly string[]): string[] => [...new Set(names)].sort(compareText);

/** The directories that hold OCF agents, each with one subdirectory for each provider. */
export function ocfDirectories(context: ToolContext): readonly string[] {
  const root = context.process().env["OCF_ROOT"];
  return root ? [...new Set([join(root, "resource.d"), ...AGENT_DIRECTORIES])] : AGENT_DIRECTORIES;
}

const isProgram = (stats: Stats): boolean => stats.isFile() && (stats.mode & 0o111) > 0;

function entries(directory: string, kind: "directory" | "file" | "program"): string[] {
  const fits = (name: string): boolean => {
    try {
      const stats = statSync(join(directory, name));
      if (kind === "program") return isProgram(stats);
      return kind === "directory" ? stats.isDirectory() : stats.isFile();
    } catch {
      return false;
    }
  };
  try {
    return readdirSync(directory).filter((name) => !name.startsWith(".") && fits(name));
  } catch {
    return [];
  }
}

export function listStandards(): string[] {
  return ["ocf", "lsb", "service", ...(existsSync(SYSTEM_PATHS.runtimeDirectory) ? ["systemd"] : []), "stonith"];
}

export function listProviders(context: ToolContext): string[] {
  return sorted([...ocfDirectories(context).flatMap((directory) => entries(directory, "directory")), OWN_PROVIDER]);
}

/**
 * The providers that have this agent. crmsh asks this for each agent that it lists, so the call runs inside the node
 * for speed, and must use only asynchronous I/O.
 */
export async function listAlternatives(type: string, context: ToolContext): Promise<string[]> {
  if (!/^[^./][^/]*$/.test(type)) return [];
  const found = (await pluginNames("resource-agent", context)).includes(type) ? [OWN_PROVIDER] : [];
  // `listPlugins` is set only inside the node, which can ignore OCF_ROOT: api/tool-client/tool.sh runs a call with
  // another OCF_ROOT in a process.
  for (const directory of context.listPlugins === undefined ? ocfDirectories(context) : AGENT_DIRECTORIES) {
    for (const provider of await readdir(directory).catch(() => [])) {
      if (provider === OWN_PROVIDER || provider.startsWith(".")) continue;
      const stats = await stat(join(directory, provider, type)).catch(() => undefined);
      if (stats !== undefined && isProgram(stats)) found.push(provider);
    }
  }
  return sorted(found);
}

/** Without `provider`, the OCF agents of all providers. Empty for an unknown standard. */
export async function listAgents(
  standard: string,
  provider: string | undefined,
  context: ToolContext,
): Promise<string[]> {
  switch (standard) {
    case "ocf": {
      const providers = listProviders(context).filter((installed) => installed === (provider ?? installed));
      const plugins = providers.includes(OWN_PROVIDER) ? await listedPlugins(context) : [];
      return sorted([...providers.flatMap((name) => scriptsOf(name, context)), ...plugins]);
    }
    case "stonith": {
      const installed = FENCE_DIRECTORIES.flatMap((directory) => entries(directory, "program")).filter(mayBeFenceAgent);
      return sorted([...installed, ...(await pluginNames("fence-device", context)).map(deviceName)]);
    }
    case "lsb":
      return sorted(entries(SYSTEM_PATHS.initScripts, "program"));
    case "systemd":
      return sorted(units());
    case "service":
      return sorted([...entries(SYSTEM_PATHS.initScripts, "program"), ...units()]);
    default:
      return [];
  }
}

/** The agent scripts of a provider. Those of the provider `systole` are exported plugins, which only Pacemaker runs. */
function scriptsOf(provider: string, context: ToolContext): string[] {
  if (provider === OWN_PROVIDER) return [];
  return ocfDirectories(context).flatMap((directory) => entries(join(directory, provider), "program"));
}

function units(): string[] {
  if (!existsSync(SYSTEM_PATHS.runtimeDirectory)) return [];
  return UNIT_DIRECTORIES.flatMap((directory) => entries(directory, "file"))
    .filter((name) => /\.(service|socket|timer|mount|path)$/.test(name))
    .map((name) => name.replace(/\.service$/, ""));
}

/** The file of a unit, or of its template. */
export function unitFile(type: string): string | undefined {
  const unit = /\.(service|socket|timer|target|mount|path)$/.test(type) ? type : `${type}.service`;
  const names = [unit, unit.replace(/@.*\./, "@.")];
  return UNIT_DIRECTORIES.flatMap((directory) => names.map((name) => join(directory, name))).find((path) =>
    existsSync(path),
  );
}

/**
 * The plugins to list as OCF agents. While pcs expands a bare agent name, a plugin with the name of an installed agent
 * is left out. pcs ignores case and refuses a name that it finds twice, so `pcs resource create fs Filesystem` would
 * fail otherwise.
 */
async function listedPlugins(context: ToolContext): Promise<string[]> {
  const names = await pluginNames("resource-agent", context);
  if (!isExpandingName()) return names;
  const installed = listProviders(context).flatMap((provider) =>
    scriptsOf(provider, context).map((name) => name.toLowerCase()),
  );
  return names.filter((name) => !installed.includes(name));
}

/** Whether the caller is pcs, expanding an agent's name. Only its command line tells that from `pcs resource list`. */
function isExpandingName(): boolean {
  try {
    const args = readFileSync(`/proc/${process.ppid}/cmdline`, "utf8").split("\0");
    return args.some((arg) => basename(arg) === "pcs") && args.some((arg) => /^(create|describe)$/.test(arg));
  } catch {
    return false;
  }
}

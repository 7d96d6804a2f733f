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

/** Each has one subdirectory for each provider. */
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
  return sorted([...ocfDirectories(context).flatMap((one) => entries(one, "directory")), OWN_PROVIDER]);
}

/**
 * The providers that have this agent. crmsh asks this for each agent that it lists, so the node answers, and must not
 * block.
 */
export async function listAlternatives(type: string, context: ToolContext): Promise<string[]> {
  if (!/^[^./][^/]*$/.test(type)) return [];
  const found = (await pluginNames("resource-agent", context)).includes(type) ? [OWN_PROVIDER] : [];
  // With another OCF_ROOT, api/tool-client/tool.sh does not ask the node.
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
      const providers = listProviders(context).filter((one) => one === (provider ?? one));
      const plugins = providers.includes(OWN_PROVIDER) ? await listedPlugins(context) : [];
      return sorted([...providers.flatMap((one) => scriptsOf(one, context)), ...plugins]);
    }
    case "stonith": {
      const installed = FENCE_DIRECTORIES.flatMap((one) => entries(one, "program")).filter(mayBeFenceAgent);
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

/** Scripts under Systole's name are exported plugins, which only Pacemaker runs. */
function scriptsOf(provider: string, context: ToolContext): string[] {
  if (provider === OWN_PROVIDER) return [];
  return ocfDirectories(context).flatMap((one) => entries(join(one, provider), "program"));
}

function units(): string[] {
  if (!existsSync(SYSTEM_PATHS.runtimeDirectory)) return [];
  return UNIT_DIRECTORIES.flatMap((one) => entries(one, "file"))
    .filter((name) => /\.(service|socket|timer|mount|path)$/.test(name))
    .map((name) => name.replace(/\.service$/, ""));
}

/** The file of a unit, or of its template. */
export function unitFile(type: string): string | undefined {
  const unit = /\.(service|socket|timer|target|mount|path)$/.test(type) ? type : `${type}.service`;
  const names = [unit, unit.replace(/@.*\./, "@.")];
  return UNIT_DIRECTORIES.flatMap((one) => names.map((name) => join(one, name))).find((path) => existsSync(path));
}

/**
 * pcs expands a bare agent name by searching all lists without regard to case, and refuses one that it finds twice. So
 * that `pcs resource create fs Filesystem` keeps its meaning, it does not see a plugin with the name of an installed
 * agent while it does that.
 */
async function listedPlugins(context: ToolContext): Promise<string[]> {
  const names = await pluginNames("resource-agent", context);
  if (!isExpandingName()) return names;
  const installed = listProviders(context).flatMap((one) => scriptsOf(one, context).map((name) => name.toLowerCase()));
  return names.filter((name) => !installed.includes(name));
}

/** pcs passes nothing that tells this from `pcs resource list`, so its command line has to. */
function isExpandingName(): boolean {
  try {
    const args = readFileSync(`/proc/${process.ppid}/cmdline`, "utf8").split("\0");
    return args.some((one) => basename(one) === "pcs") && args.some((one) => /^(create|describe)$/.test(one));
  } catch {
    return false;
  }
}

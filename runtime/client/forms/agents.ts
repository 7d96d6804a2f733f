// Lists the agents that a new resource or fence device can use.

import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { compareNames } from "../../model/values/text.ts";
import { AGENT_DIRECTORIES, FENCE_DIRECTORIES } from "../../os/paths.ts";
import { mayBeFenceAgent } from "../../plugin-host/installed-agents.ts";
import type { Connection } from "../connection.ts";
import { listPlugins } from "../plugins/catalogue.ts";

export type AgentKind = "resource-agent" | "fence-device";

export interface ListedAgent {
  /** As `resource create` and `fence-device create` take it. */
  readonly name: string;
  /** Empty for a script, which would have to be run to get its summary. */
  readonly summary: string;
}

const WATCHDOG = { name: "watchdog", summary: "A lost node resets itself through its watchdog" };

/** The node's plugins, then the scripts in the standard directories of this machine. */
export async function listAgents(connection: Connection, kind: AgentKind): Promise<ListedAgent[]> {
  const plugins = (await listPlugins(connection))
    .filter((plugin) => plugin.kind === kind && plugin.problem === undefined)
    .map(({ name, summary }) => ({ name, summary }));
  const scripts = kind === "fence-device" ? await fenceAgents() : await ocfAgents();
  return [
    ...plugins,
    ...(kind === "fence-device" ? [WATCHDOG] : []),
    ...scripts.sort(compareNames).map((name) => ({ name, summary: "" })),
  ];
}

async function fenceAgents(): Promise<string[]> {
  return (await Promise.all(FENCE_DIRECTORIES.map(entries))).flat().filter(mayBeFenceAgent);
}

async function ocfAgents(): Promise<string[]> {
  const names: string[] = [];
  for (const directory of AGENT_DIRECTORIES) {
    // Skip the provider `systole`: its scripts are exported plugins, which are listed already.
    for (const provider of (await entries(directory)).filter((name) => name !== "systole"))
      names.push(...(await entries(join(directory, provider))).map((type) => `ocf:${provider}:${type}`));
  }
  return names;
}

async function entries(directory: string): Promise<string[]> {
  return (await readdir(directory).catch(() => [])).filter((name) => !name.startsWith("."));
}

// Describes the plugins that are known without a node.

import { PLUGIN_KINDS } from "../../model/plugin-kinds.ts";
import type { PluginDescription } from "../../model/plugins/schema.ts";
import { AGENT_DIRECTORIES, FENCE_DIRECTORIES } from "../../os/paths.ts";
import { InstalledFenceAgents } from "../classes/installed-fence-agents.ts";
import { OcfAgents } from "../classes/installed-ocf-agents.ts";
import { findDeno } from "../sandbox/program.ts";
import { bundledFiles, bundledSummary } from "./bundled.ts";
import { describePlugin } from "./describe.ts";
import { describeFenceAgent, describeInstalled } from "./describe-installed.ts";
import { trustOf } from "./loader.ts";
import { checkManifest } from "./manifest.ts";

/** The bundled plugins, and the OCF or fence agent that `reference` names in the default directories. */
export async function describeLocalPlugins(reference: string): Promise<PluginDescription[]> {
  const plugins = [
    ...(await describeInstalled(reference, new OcfAgents(AGENT_DIRECTORIES, {}))),
    ...(await describeFenceAgent(reference, (type) => new InstalledFenceAgents(FENCE_DIRECTORIES).lookup(type))),
  ];

  for (const kind of PLUGIN_KINDS) {
    const trust = trustOf(kind, findDeno() === undefined ? "not sandboxed" : "sandboxed");
    for (const [name, file] of bundledFiles(kind)) {
      const manifest = checkManifest(await bundledSummary(file), file);
      plugins.push(describePlugin({ origin: "bundled", file, kind, name, trust, manifest }));
    }
  }
  return plugins;
}

// Table of the agent classes that are built in. Their agents are installed programs, not plugins.

import type { PluginHostOptions } from "../types.ts";
import { toolVariables } from "./cluster-tools.ts";
import { FenceAgents } from "./fence-agents.ts";
import { OcfAgents } from "./installed-ocf-agents.ts";
import { ocfScripts } from "./ocf-scripts.ts";
import { systemServices } from "./system-services.ts";

export function builtInClasses(options: PluginHostOptions, childEnvironment: Readonly<Record<string, string>>) {
  const { agentFolders = [], fenceFolders = [], nodeName, socket } = options;
  const tools = toolVariables(socket);
  const installed = new OcfAgents(agentFolders, { ...childEnvironment, ...tools });
  return {
    /** By the `class` attribute of a primitive. */
    resourceClasses: { ocf: ocfScripts(installed, tools), ...systemServices() },
    /** The class `stonith`. It serves device calls, which have other verbs and outcomes. */
    fenceAgents: new FenceAgents(fenceFolders, nodeName),
    /** Metadata of the installed OCF agents. */
    installed,
  };
}

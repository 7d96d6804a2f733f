// Table of the agent classes that are built in. Their agents are installed programs, not plugins.

import type { PluginHostOptions } from "../types.ts";
import { agentEnvironment } from "./agent-environment.ts";
import { FenceAgents } from "./fence-agents.ts";
import { OcfAgents } from "./installed-ocf-agents.ts";
import { ocfScripts } from "./ocf-scripts.ts";
import { SYSTEM_PATHS, systemServices } from "./system-services.ts";

export function builtInClasses(options: PluginHostOptions, childEnvironment: Readonly<Record<string, string>>) {
  const { agentFolders = [], fenceFolders = [], nodeName } = options;
  const environment = agentEnvironment("resource", options);
  const installed = new OcfAgents(agentFolders, { ...environment, ...childEnvironment });
  return {
    /** By the `class` attribute of a primitive. */
    resourceClasses: { ocf: ocfScripts(installed, environment), ...systemServices(SYSTEM_PATHS, environment) },
    /** The class `stonith`. It serves device calls, which have other verbs and outcomes. */
    fenceAgents: new FenceAgents(fenceFolders, nodeName, agentEnvironment("fence", options)),
    /** Metadata of the installed OCF agents. */
    installed,
  };
}

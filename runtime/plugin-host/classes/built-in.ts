// Table of the agent classes that are built in. Their agents are installed programs, not plugins.

import { AgentError } from "../../../sdk/errors.ts";
import { errorText } from "../../os/errors.ts";
import type { PluginHostOptions } from "../types.ts";
import { agentEnvironment } from "./agent-environment.ts";
import { FenceAgents } from "./fence-agents.ts";
import { OcfAgents } from "./installed-ocf-agents.ts";
import { ocfScripts } from "./ocf-scripts.ts";
import type { AgentClass } from "./script-agents.ts";
import { SYSTEM_PATHS } from "./service-common.ts";
import { systemServices } from "./system-services.ts";

/** Wraps the class so that `ocfParameters` translates the parameters of each call, for the containers of bundles. */
function translating(scripts: AgentClass, { ocfParameters }: PluginHostOptions): AgentClass {
  if (ocfParameters === undefined) return scripts;
  return {
    ...scripts,
    async command(call, run, warn, configured) {
      const parameters = await ocfParameters(call, { configured, run, warn }).catch((error: unknown) => {
        throw new AgentError("generic", `${call.resource.id}: ${errorText(error)}`);
      });
      return await scripts.command({ ...call, parameters }, run, warn);
    },
  };
}

export function builtInClasses(options: PluginHostOptions, childEnvironment: Readonly<Record<string, string>>) {
  const { agentFolders = [], fenceFolders = [], nodeName } = options;
  const environment = agentEnvironment("resource", options);
  const installed = new OcfAgents(agentFolders, { ...environment, ...childEnvironment });
  return {
    /** By the `class` attribute of a primitive. */
    resourceClasses: {
      ocf: translating(ocfScripts(installed, environment), options),
      ...systemServices(SYSTEM_PATHS, environment),
    },
    /** The class `stonith`. It serves device calls, which have other verbs and outcomes. */
    fenceAgents: new FenceAgents(fenceFolders, nodeName, agentEnvironment("fence", options)),
    /** Metadata of the installed OCF agents. */
    installed,
  };
}

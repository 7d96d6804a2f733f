// The options of the plugin host that a member and a remote node take from their configuration files.

import { releaseVersion } from "../../os/version.ts";
import { childEnvironment } from "../node-process.ts";
import type { MachineSettings } from "./config.ts";

export function pluginSettings(config: MachineSettings, nodeName: string) {
  const { stateDirectory, plugins, trustedPlugins, agentFolders, agentEnvironment, socket, sandbox } = config;
  return {
    nodeName,
    stateDirectory,
    plugins,
    trustedPlugins,
    agentFolders,
    agentEnvironment,
    socket,
    sandbox,
    pluginsBase: config.baseDirectory,
    version: releaseVersion(),
    childEnvironment: childEnvironment(),
    signatures: config.pluginSignatures,
  };
}

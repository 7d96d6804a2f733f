// Entry point for describing plugins and installed agents, and for checking a configuration, without a node.

export { bundledFiles, bundledManifest } from "./catalogue/bundled.ts";
export { describePlugin } from "./catalogue/describe.ts";
export { describeLocalPlugins } from "./catalogue/describe-local.ts";
export { type FoundPlugin, importTransport, type PluginSource, trustOf } from "./catalogue/loader.ts";
export { needsPacemaker } from "./catalogue/replacements.ts";
export { type AgentSources, redactArbiter, secretNames } from "./catalogue/secret-names.ts";
export { checkUse } from "./catalogue/use-check.ts";
export { InstalledFenceAgents } from "./classes/installed-fence-agents.ts";
export { OcfAgents } from "./classes/installed-ocf-agents.ts";
export { SYSTEM_PATHS } from "./classes/service-common.ts";
export { openCorosync } from "./corosync/client.ts";
export { unreloadableFiles } from "./files/systemd.ts";

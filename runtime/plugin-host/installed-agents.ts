// Entry point for installed agents and system services without a node: their metadata, and single calls.

export { callDirectly } from "./classes/direct-call.ts";
export { fenceMetadataText, mayBeFenceAgent } from "./classes/installed-fence-agents.ts";
export { OcfAgents, ocfMetadataText } from "./classes/installed-ocf-agents.ts";
export { SYSTEM_PATHS } from "./classes/service-common.ts";

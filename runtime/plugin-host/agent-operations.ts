// Entry point for running resource operations without an executor. It is bundled into exported OCF agents, but not into
// exported fence agents.

export { AgentCalls } from "./calls/agents.ts";
export { bootDirectory } from "./calls/boot-memory.ts";
export type { AgentSource } from "./calls/plugin-agents.ts";
export { openDaemons } from "./capabilities/daemons.ts";
export { instanceFileName } from "./capabilities/instance-file.ts";
export { openStateStore } from "./capabilities/state.ts";
export { runOperation } from "./standalone-operation.ts";

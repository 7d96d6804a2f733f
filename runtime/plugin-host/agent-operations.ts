// Resource operations without an executor. Bundled into exported OCF agents, but not into fence agents.

export { AgentCalls } from "./calls/agents.ts";
export { bootDirectory } from "./calls/boot-memory.ts";
export type { AgentSource } from "./calls/plugin-agents.ts";
export { openDaemons } from "./capabilities/daemons.ts";
export { instanceFileName } from "./capabilities/instance-file.ts";
export { openStateStore } from "./capabilities/state.ts";
export { runOperation } from "./standalone-operation.ts";

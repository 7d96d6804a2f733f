// Entry point for the plugin host as a node runs it.

export { BootMemory, bootDirectory } from "./calls/boot-memory.ts";
export { recordedResources } from "./calls/started.ts";
export { reserveSocket } from "./capabilities/network/reserved-sockets.ts";
export { createPluginHost } from "./host.ts";
export { outcomeOf } from "./outcome.ts";
export { prepareControlGroups } from "./sandbox/cgroup.ts";
export { KEEP_MS } from "./sandbox/idle-exit.ts";
export { openPluginPool } from "./sandbox/plugin-pool.ts";
export { findDeno } from "./sandbox/program.ts";

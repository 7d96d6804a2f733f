// Entry point for running plugins and configuration modules in a sandbox, without a node.

export { type CapabilityCall, formatValue } from "./capabilities/call-trace.ts";
export type { HostContext } from "./capabilities/context.ts";
export type { Debugging } from "./sandbox/debugging.ts";
export { describeInSandbox } from "./sandbox/describe.ts";
export { loadOnce } from "./sandbox/load-once.ts";
export { GuestFailure, GuestGone } from "./sandbox/session.ts";
export { openStandaloneAgent, type StandaloneAgent } from "./standalone-agent.ts";
export { lockedProblems } from "./trust/offline.ts";

// Entry point for running a plugin in the caller's process. It is bundled into every exported agent.

export { createInstance, type InstanceDeps, inProcessContextOf } from "./calls/instance.ts";
export type { InProcessContext } from "./capabilities/in-process.ts";
export { openLimits } from "./capabilities/limits.ts";

// Gives a fake world what its own file system lacks: links, devices, and disks that fail.

import { AgentError, type InodeStatus, type SystemCalls, systemCalls } from "systole/sdk";
import type { FakeWorld } from "systole/sdk/testing";

export const SOME_FILE: InodeStatus = {
  type: "file",
  sizeBytes: 0,
  device: "8:1",
  inode: "1",
  specialDevice: "0:0",
  modifiedAtMs: 0,
  bornAtMs: 0,
};

export function hungProbe(): Promise<never> {
  return Promise.reject(new AgentError("generic", "The disk does not respond.", { systemCode: "ETIMEDOUT" }));
}

/** `replacements` gets the world's own calls. */
export function withSystemCalls(
  world: FakeWorld,
  replacements: (original: SystemCalls) => Partial<SystemCalls>,
): FakeWorld {
  const context: FakeWorld["context"] = (params, options) => {
    const ctx = world.context(params, options);
    return { ...ctx, fs: { ...ctx.fs, ...replacements(systemCalls(ctx)) } };
  };
  return { ...world, context };
}

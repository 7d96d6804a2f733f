// Restricts a `ctx` for `preflight` and `paths`: it refuses every change that the host itself would make. What a
// program or a server does on request is the agent's duty.

import { AgentError } from "../../../sdk/errors.ts";
import type { FileWriter } from "../../../sdk/mod.ts";
import type { HostContext } from "./context.ts";

function refused(capability: string): () => Promise<never> {
  return () =>
    Promise.reject(new AgentError("generic", `This function must change nothing, so it cannot use ${capability}.`));
}

export function readOnlyContext(context: HostContext): HostContext {
  const { state, daemon, attributes, record, processes, schedule, promotionScore } = context;
  const write = refused("ctx.fs to write");
  const writers: Required<FileWriter> = {
    writeText: write,
    writeBytes: write,
    remove: write,
    makeDirectory: write,
    removeDirectory: write,
    rename: write,
    chmod: write,
    chown: write,
    removeExisting: write,
    flush: write,
    probeWrites: write,
    createFile: write,
    overwrite: write,
    createDirectory: write,
    changeMode: write,
    unlink: write,
    removeEmptyDirectory: write,
    removeTree: write,
    move: write,
    hardLink: write,
    symbolicLink: write,
    copyFile: write,
    copyTree: write,
  };
  const control = refused("ctx.daemon to start, signal or stop");
  const kill = refused("ctx.processes to signal or kill");
  const set = refused("ctx.attributes to write");

  return {
    ...context,
    state: { ...state, set: refused("ctx.state.set"), remove: refused("ctx.state.remove") },
    io: () => ({ ...context.io(), fs: { ...context.io().fs, ...writers } }),
    ...(daemon && { daemon: { ...daemon, start: control, signal: control, stop: control, stopCopy: control } }),
    ...(attributes && { attributes: { ...attributes, set, remove: set } }),
    ...(record && { record: { ...record, replace: refused("ctx.record.replace") } }),
    ...(processes && { processes: { ...processes, kill, signal: kill } }),
    ...(schedule && { schedule: { ...schedule, recheck: refused("ctx.schedule.recheck") } }),
    ...(promotionScore && { promotionScore: refused("ctx.promotionScore") }),
  };
}

// Restricts a `ctx` for the checks of an agent, which are its read-only functions such as `preflight`. Every change
// that the host itself would make is refused. Programs and network requests stay allowed: the agent must see to it that
// they change nothing.

import { AgentError } from "../../../sdk/errors.ts";
import { type FileWriter, isStoppableCopy, type ProcessIdentity } from "../../../sdk/mod.ts";
import type { GrantedDaemon, HostContext } from "./context.ts";

function refused(capability: string): () => Promise<never> {
  return () =>
    Promise.reject(new AgentError("generic", `This function must change nothing, so it cannot use ${capability}.`));
}

export function readOnlyContext(context: HostContext): HostContext {
  const { state, daemon, attributes, network, record, processes, schedule, promotionScore } = context;
  const write = refused("ctx.fs to write");
  const writers: FileWriter = {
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
  const change = refused("ctx.network to change or announce");
  const set = refused("ctx.attributes to write");

  return {
    ...context,
    state: { ...state, set: refused("ctx.state.set"), remove: refused("ctx.state.remove") },
    io: () => ({ ...context.io(), fs: { ...context.io().fs, ...writers } }),
    ...(daemon && {
      daemon: { ...daemon, start: control, signal: control, stop: control, stopCopy: control, adoptCopy: control },
    }),
    ...(attributes && { attributes: { ...attributes, set, remove: set } }),
    ...(network && { network: { ...network, add: change, remove: change, announce: change, replaceRoutes: change } }),
    ...(record && { record: { ...record, replace: refused("ctx.record.replace") } }),
    ...(processes && { processes: { ...processes, kill, signal: kill } }),
    ...(schedule && { schedule: { ...schedule, recheck: refused("ctx.schedule.recheck") } }),
    ...(promotionScore && { promotionScore: refused("ctx.promotionScore") }),
  };
}

/** A read-only daemon whose adoption of a copy lasts only for the call. */
function withPassingAdoption(daemon: GrantedDaemon): GrantedDaemon {
  let adopted: ProcessIdentity | undefined;
  return {
    ...daemon,
    async adoptCopy(identity) {
      if (await daemon.canAdopt(identity)) adopted = identity;
      return adopted === identity;
    },
    adopt: async () => (adopted === undefined ? await daemon.adopt() : { identity: adopted, leftBehind: [] }),
    async findCopies(...search) {
      const copies = await daemon.findCopies(...search);
      return copies.map((copy) => (adopted && isStoppableCopy(copy) ? { ...copy, startedBy: "instance" } : copy));
    },
  };
}

/**
 * A read-only context for a function that notes what it sees, as a monitor may. What it writes to `ctx.state`, and a
 * copy that it adopts, last only for the call. Its attributes, scores, rechecks and warnings are dropped. Every other
 * change is refused.
 */
export function tracelessContext(context: HostContext): HostContext {
  const { state, attributes, schedule, promotionScore } = context;
  const written = new Map<string, string | undefined>();
  const drop = async (): Promise<void> => undefined;

  const readOnly = readOnlyContext(context);

  return {
    ...readOnly,
    log: { ...context.log, info() {}, warn() {} },
    ...(readOnly.daemon && { daemon: withPassingAdoption(readOnly.daemon) }),
    state: {
      get: async (key) => (written.has(key) ? written.get(key) : await state.get(key)),
      set: async (key, value) => void written.set(key, String(value)),
      remove: async (key) => void written.set(key, undefined),
    },
    ...(attributes && { attributes: { ...attributes, set: drop, remove: drop } }),
    ...(schedule && { schedule: { ...schedule, recheck: drop } }),
    ...(promotionScore && { promotionScore: drop }),
  };
}

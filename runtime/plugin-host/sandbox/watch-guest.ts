// Enforces the memory limit of a plugin's process (the guest) from its start, by polling and by a cgroup. The runtime's
// share depends on the machine (an emulator multiplies it), so only what the plugin adds is counted.

import { type ControlGroup, confine } from "./cgroup.ts";
import { MemoryGauge, processTree } from "./memory.ts";
import { type MemoryWatch, watchMemory } from "./memory-watch.ts";
import type { GuestSession } from "./session.ts";

const MEBIBYTE = 1024 * 1024;
/** A sandbox cannot start processes, so the tree of an idle guest is listed only at every so many polls. */
const POLLS_PER_LISTING = 20;

/** Starts to enforce the limit. `busy` tells whether a call waits for the guest. Undefined if there is no process. */
export function watchGuest(session: GuestSession, limitMiB: number, busy: () => boolean): MemoryWatch | undefined {
  const { pid } = session;
  if (pid === undefined) return undefined;
  let group: ControlGroup | undefined;
  let innermost: number | undefined;
  let polls = 0;
  const gauge = new MemoryGauge();
  const processBytes = (): number => {
    // Only the innermost process is read. Its wrappers do not grow, and reading them costs half as much as a monitor.
    polls += 1;
    if (innermost !== undefined && (busy() || polls % POLLS_PER_LISTING === 2)) gauge.follow(processTree(innermost));
    const bytes = gauge.privateBytes();
    if (bytes > 0) return bytes;
    const tree = processTree(pid);
    // The guest runs by the time of the first poll, so its whole tree can be moved into the cgroup.
    group ??= confine(tree, limitMiB);
    innermost = tree.at(-1);
    gauge.follow(tree);
    return gauge.privateBytes();
  };

  const watch = watchMemory({
    limitBytes: limitMiB * MEBIBYTE,
    busy,
    sample: () => {
      const bytes = processBytes();
      return bytes - (session.runtimeBytes ?? bytes);
    },
    onExceeded: (bytes) =>
      session.end(`used ${Math.ceil(bytes / MEBIBYTE)} MiB of memory, more than its memoryLimitMiB of ${limitMiB}`),
  });
  return {
    ...watch,
    stop: () => {
      watch.stop();
      gauge.follow([]);
      void group?.remove();
    },
  };
}

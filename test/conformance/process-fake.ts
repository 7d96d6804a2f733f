// Processes of a fake world that are not its daemon: their files below /proc, and `kill`.

import type { FakeWorld, ScriptedRun } from "systole/sdk/testing";

export function showProcess({ files }: FakeWorld, pid: number, args: readonly string[], state = "S", parent = 1): void {
  const counters = Array.from({ length: 17 }, () => 0).join(" ");
  files.set(`/proc/${pid}/stat`, `${pid} (a (b) c) ${state} ${parent} ${counters} ${100 * pid} 0 0\n`);
  files.set(`/proc/${pid}/cmdline`, `${args.join("\0")}\0`);
}

export function hideProcess({ files }: FakeWorld, pid: number): void {
  for (const name of ["stat", "cmdline"]) files.delete(`/proc/${pid}/${name}`);
}

/** `deliver` returns whether there is such a process. */
export function fakeKill(deliver: (pid: number, signal: string) => boolean): ScriptedRun {
  return ([signal = "", pid]) =>
    deliver(Number(pid), signal.slice(1)) ? {} : { code: 1, stderr: `kill: (${pid}): No such process` };
}

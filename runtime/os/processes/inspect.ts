// Describes one process, also after its main thread has exited. Source: proc(5).

import type { LiveProcess } from "../../../sdk/mod.ts";
import { readMemoryFile } from "./memory-files.ts";
import { bootId, isAlive, processFacts, procText, threadsOf } from "./proc.ts";

/** A thread whose directory in /proc shows the memory and the files of the process. */
export function liveThread(pid: number): number {
  const hasMemory = (thread: number): boolean => processFacts(thread)?.hasMemory === true;
  return hasMemory(pid) ? pid : (threadsOf(pid).find(hasMemory) ?? pid);
}

/** Undefined if it is gone. A stale pid may also name a thread of the kernel or of another process. */
export async function liveProcess(pid: number): Promise<LiveProcess | undefined> {
  const facts = processFacts(pid);
  if (facts === undefined || facts.isKernel || !procText(`${pid}/status`)?.includes(`\nTgid:\t${pid}\n`))
    return undefined;

  const identity = { pid, startTicks: facts.startTicks, bootId: bootId() ?? "" };
  const thread = liveThread(pid);
  const line = await readMemoryFile(pid, "cmdline", thread);
  if (!isAlive(identity)) return undefined;

  const found = { identity, parent: facts.parent, isFrozen: processFacts(thread)?.isFrozen === true };
  return line === "" ? found : { ...found, command: line.replace(/\0$/, "").split("\0") };
}

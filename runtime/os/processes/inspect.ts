// Describes one process, also after its main thread has exited. Source: proc(5).

import { setImmediate as nextTurn } from "node:timers/promises";
import type { LiveProcess } from "../../../sdk/mod.ts";
import { SCAN_SLICE } from "./find.ts";
import { readMemoryFile } from "./memory-files.ts";
import { bootId, descriptorsOf, isAlive, processFacts, procLink, procText, threadsOf } from "./proc.ts";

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

/** The process and its ancestors, without pid 1. */
export function ancestryOf(pid: number): number[] {
  return pid > 1 ? [pid, ...ancestryOf(processFacts(pid)?.parent ?? 0)] : [];
}

/** `link`: a path, or a name such as `socket:[7]`. */
export async function openFilesOf(thread: number): Promise<{ descriptor: number; link: string }[]> {
  const files = [];
  for (const [index, descriptor] of descriptorsOf(thread).entries()) {
    if (index % SCAN_SLICE === 0) await nextTurn();
    files.push({ descriptor, link: procLink(`${thread}/fd/${descriptor}`) ?? "" });
  }
  return files;
}

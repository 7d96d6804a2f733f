// Reads a guest's private memory from /proc, and has it return what is free. Under bubblewrap, the guest is a
// grandchild.

import { constants } from "node:os";
import { childrenOf, procText, trySignal } from "../../os/processes/proc.ts";

const PAGE_BYTES = 4_096;
const MAXIMUM_GENERATIONS = 4;
/** Later than the operations for which a process was started: a trim pauses it for some milliseconds. */
const TRIM_AFTER_MS = 10_000;

export function processTree(pid: number, generations = MAXIMUM_GENERATIONS): number[] {
  const children = generations === 0 ? [] : (childrenOf(pid) ?? []);
  return [pid, ...children.flatMap((child) => processTree(child, generations - 1))];
}

/** Resident bytes that are not file-backed. 0 for exited processes, and without /proc. */
export function privateBytes(pids: readonly number[]): number {
  let pages = 0;
  for (const pid of pids) {
    const [, resident = "0", shared = "0"] = procText(`${pid}/statm`)?.split(" ") ?? [];
    pages += Number(resident) - Number(shared);
  }
  return pages * PAGE_BYTES;
}

/**
 * At SIGUSR2, Deno returns the memory with which it has parsed the plugin. A runtime without a handler would die, and
 * is left alone.
 */
function trimMemory(pid: number): void {
  const caught = /^SigCgt:\s+([\da-f]+)$/m.exec(procText(`${pid}/status`) ?? "")?.[1] ?? "0";
  if (((BigInt(`0x${caught}`) >> BigInt(constants.signals.SIGUSR2 - 1)) & 1n) === 0n) return;
  trySignal(pid, "SIGUSR2");
}

/** Trims a sandbox once, between its calls. Returns a function that cancels that. */
export function trimSoon(pid: number, isBusy: () => boolean): () => void {
  const timer = setTimeout(() => {
    if (isBusy()) timer.refresh();
    else trimMemory(processTree(pid).at(-1) ?? pid);
  }, TRIM_AFTER_MS).unref();
  return () => clearTimeout(timer);
}

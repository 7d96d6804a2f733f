// Reads the private memory of a plugin's process (the guest) from /proc, and trims it: makes it return its free memory
// to the system. Under bubblewrap, the guest is a grandchild of the node, so these functions cover a tree of processes.

import { closeSync, openSync, readSync } from "node:fs";
import { constants } from "node:os";
import { tryOrUndefined } from "../../os/best-effort.ts";
import { childrenOf, procText, trySignal } from "../../os/processes/proc.ts";

const PAGE_BYTES = 4_096;
const MAXIMUM_GENERATIONS = 4;
/**
 * Delay before a new process is trimmed. A trim pauses it for some milliseconds, so its first operations come first.
 */
const TRIM_AFTER_MS = 10_000;

export function processTree(pid: number, generations = MAXIMUM_GENERATIONS): number[] {
  const children = generations === 0 ? [] : (childrenOf(pid) ?? []);
  return [pid, ...children.flatMap((child) => processTree(child, generations - 1))];
}

const statm = Buffer.alloc(256);

/** Reads the memory of some processes. Their files stay open, because opening one costs more than reading it. */
export class MemoryGauge {
  #descriptors: readonly number[] = [];

  /** Replaces the processes. Without any, nothing stays open. */
  follow(pids: readonly number[]): void {
    for (const descriptor of this.#descriptors) closeSync(descriptor);
    this.#descriptors = pids.flatMap((pid) => tryOrUndefined(() => openSync(`/proc/${pid}/statm`, "r")) ?? []);
  }

  /** Resident bytes that are not file-backed. 0 for exited processes, and without /proc. */
  privateBytes(): number {
    let pages = 0;
    for (const descriptor of this.#descriptors) {
      const size = tryOrUndefined(() => readSync(descriptor, statm, 0, statm.length, 0)) ?? 0;
      const fields = statm.toString("latin1", 0, size).split(" ");
      pages += Number(fields[1] ?? 0) - Number(fields[2] ?? 0);
    }
    return pages * PAGE_BYTES;
  }
}

/** One reading of a `MemoryGauge`. */
export function privateBytes(pids: readonly number[]): number {
  const gauge = new MemoryGauge();
  gauge.follow(pids);
  const bytes = gauge.privateBytes();
  gauge.follow([]);
  return bytes;
}

/**
 * Sends SIGUSR2, at which Deno returns the memory that it used to parse the plugin. A process that does not catch the
 * signal would die of it, and is left alone.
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

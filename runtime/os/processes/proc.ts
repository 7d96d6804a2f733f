// What Linux says of processes below /proc. A process is named by pid, start time and boot id together: a pid alone is
// reused, and then the wrong process would be believed alive, or killed.
//
// Reads are synchronous: /proc is memory, a read takes microseconds, and a trip through the thread pool takes longer.

import { closeSync, openSync, readdirSync, readSync } from "node:fs";
import type { ProcessIdentity } from "../../../sdk/mod.ts";

/** What /proc/PID/stat says. */
export interface ProcessFacts {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  readonly startTicks: number;
  /** Zombies (and the dead) have ended; they only wait to be noticed. While another thread goes on, a process has not. */
  readonly ended: boolean;
  /** A kernel thread has none, nor has a process whose first thread has ended. */
  readonly hasMemory: boolean;
}

/** Read into again and again: a scan reads hundreds of small files, and what it reads is looked at before the next one. */
let page = Buffer.alloc(64 * 1024);

/** A file below /proc as it is now; undefined if it cannot be read. Valid until the next call. */
export function procBytes(path: string): Buffer | undefined {
  // One line, which the kernel gives in one piece.
  const isShort = path.endsWith("/stat");
  let descriptor: number | undefined;
  try {
    descriptor = openSync(`/proc/${path}`, "r");
    let size = 0;
    for (let more = 1; more > 0 && !(isShort && size > 0); size += more) {
      if (size === page.length) page = Buffer.concat([page, Buffer.alloc(page.length)]);
      more = readSync(descriptor, page, size, page.length - size, null);
    }
    return page.subarray(0, size);
  } catch {
    return undefined;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

/** The same as text. */
export function procText(path: string): string | undefined {
  return procBytes(path)?.toString("latin1");
}

let knownBootId: string | undefined;

/** This boot of the machine; undefined where there is no /proc. */
export function bootId(): string | undefined {
  knownBootId ??= procText("sys/kernel/random/boot_id")?.trim();
  return knownBootId;
}

/** Facts of a process; undefined if there is no such pid. */
export function processFacts(pid: number): ProcessFacts | undefined {
  const stat = procText(`${pid}/stat`);
  if (stat === undefined) return undefined;
  // The name stands in brackets and may contain anything, brackets and blanks too.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ", 21);
  const field = (index: number): number => Number(fields[index] ?? "NaN");
  return {
    pid,
    parent: field(1),
    group: field(2),
    session: field(3),
    startTicks: field(19),
    ended: /^[ZXx]/.test(fields[0] ?? "X") && field(17) <= 1,
    hasMemory: field(20) > 0,
  };
}

/** Whether it is still the same process, and lives. */
export function lives(identity: ProcessIdentity): boolean {
  if (identity.bootId !== bootId()) return false;
  const facts = processFacts(identity.pid);
  return facts !== undefined && !facts.ended && facts.startTicks === identity.startTicks;
}

/** All pids of this moment. */
export function allPids(): number[] {
  return readdirSync("/proc").map(Number).filter(Number.isInteger);
}

// Reads process information from /proc. A process is identified by pid, start time and boot id together: pids are
// reused, so the wrong process could be taken for alive, or killed.
//
// Reads are synchronous: they take microseconds, less than a trip through the thread pool. The files that can block are
// read by memory-files.ts.

import { closeSync, existsSync, openSync, readdirSync, readlinkSync, readSync } from "node:fs";
import type { ProcessIdentity } from "../../../sdk/mod.ts";
import { succeeds, tryOrUndefined } from "../best-effort.ts";
import { noteFailedCall } from "../shortages.ts";

/** From /proc/PID/stat. */
export interface ProcessFacts {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  readonly startTicks: number;
  /** A zombie or dead process with no remaining thread. */
  readonly ended: boolean;
  /** False for a kernel thread, and for a process whose main thread has exited. */
  readonly hasMemory: boolean;
  readonly isKernel: boolean;
  /** Stopped by a signal. */
  readonly isFrozen: boolean;
}

const PF_KTHREAD = 0x20_0000;

/** Reused: a scan reads hundreds of small files, and is done with each before the next. */
let page = Buffer.alloc(64 * 1024);

/** The content of a file, by its path below /proc; undefined if it is unreadable. */
export function procText(path: string): string | undefined {
  // A `stat` file is one line, which the kernel returns in one read.
  const isShort = path.endsWith("/stat");
  let descriptor: number | undefined;
  try {
    descriptor = openSync(`/proc/${path}`, "r");
    let size = 0;
    for (let more = 1; more > 0 && !(isShort && size > 0); size += more) {
      if (size === page.length) page = Buffer.concat([page, Buffer.alloc(page.length)]);
      more = readSync(descriptor, page, size, page.length - size, null);
    }
    return page.toString("latin1", 0, size);
  } catch (error) {
    noteFailedCall(error);
    return undefined;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

let knownBootId: string | undefined;

/** Undefined without /proc. */
export function bootId(): string | undefined {
  knownBootId ??= procText("sys/kernel/random/boot_id")?.trim();
  return knownBootId;
}

/** Undefined if there is no such pid. */
export function processFacts(pid: number): ProcessFacts | undefined {
  const stat = procText(`${pid}/stat`);
  if (stat === undefined) return undefined;
  // The name in parentheses may contain anything, including parentheses and spaces.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ", 21);
  // The index is the number of the field in proc_pid_stat(5), minus 3: 6 is flags, 17 num_threads, and 20 vsize.
  const field = (index: number): number => Number(fields[index] ?? "NaN");
  return {
    pid,
    parent: field(1),
    group: field(2),
    session: field(3),
    startTicks: field(19),
    ended: /^[ZXx]/.test(fields[0] ?? "X") && field(17) <= 1,
    hasMemory: field(20) > 0,
    isKernel: (field(6) & PF_KTHREAD) !== 0,
    isFrozen: fields[0] === "T",
  };
}

/** Undefined unless that same process is still running. */
export function liveFacts(identity: ProcessIdentity): ProcessFacts | undefined {
  const facts = identity.bootId === bootId() ? processFacts(identity.pid) : undefined;
  return facts?.startTicks === identity.startTicks && !facts.ended ? facts : undefined;
}

export function isAlive(identity: ProcessIdentity): boolean {
  return liveFacts(identity) !== undefined;
}

/** Needs no descriptor. True also for a zombie. */
export function isPidInUse(pid: number): boolean {
  return existsSync(`/proc/${pid}`);
}

export function allPids(): number[] {
  return readdirSync("/proc").map(Number).filter(Number.isInteger);
}

/** Thread ids; none if the process is gone. */
export function threadsOf(pid: number | "self"): number[] {
  return tryOrUndefined(() => readdirSync(`/proc/${pid}/task`).map(Number)) ?? [];
}

/**
 * The children of one thread. Those of the main thread include adopted orphans. Undefined if it is gone, or the kernel
 * does not list children.
 */
export function childrenOf(pid: number, thread = pid): number[] | undefined {
  return procText(`${pid}/task/${thread}/children`)?.split(" ").filter(Boolean).map(Number);
}

/** Open file descriptors; none if the process is gone or may not be inspected. */
export function descriptorsOf(pid: number): number[] {
  return tryOrUndefined(() => readdirSync(`/proc/${pid}/fd`).map(Number)) ?? [];
}

/** The target of a link; undefined if it is unreadable. */
export function procLink(path: string): string | undefined {
  return tryOrUndefined(() => readlinkSync(`/proc/${path}`));
}

/** False if the process, or for a negative pid its group, is gone or belongs to another user. */
export function trySignal(pid: number, signal: string | 0): boolean {
  return succeeds(() => process.kill(pid, signal));
}

// Reads the CPU time, memory and traffic of processes from /proc.

import { readdirSync, readFileSync } from "node:fs";
import { systemCode } from "../../runtime/os/errors.ts";

/** The result of `read`, or undefined if its process or thread has ended. */
export function unlessEnded<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    if (["ENOENT", "ESRCH"].includes(systemCode(error))) return undefined;
    throw error;
  }
}

/** A process and its descendants. The plugin is a child of bubblewrap. */
export function processTree(pid: number): number[] {
  const children = (unlessEnded(() => readdirSync(`/proc/${pid}/task`)) ?? [])
    .flatMap(
      (thread) => unlessEnded(() => readFileSync(`/proc/${pid}/task/${thread}/children`, "utf8"))?.split(" ") ?? [],
    )
    .filter((child) => child !== "");
  return [pid, ...children.flatMap((child) => processTree(Number(child)))];
}

/** CPU time of a thread. */
export function threadMs(pid: number, thread: number | string): number {
  return Number(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8").split(" ")[0]) / 1e6;
}

/** CPU time of a process without its children, in ticks of 10 ms. Threads that have ended count too. */
export function ownCpuTimeMs(pid: number | undefined): number {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8")
    .replace(/^.*\) /s, "")
    .split(" ");
  return (Number(fields[11]) + Number(fields[12])) * 10;
}

/** CPU time of all threads of a process and its children. */
export function cpuTimeMs(pid: number | undefined): number {
  if (pid === undefined) return 0;
  let sumMs = 0;
  for (const member of processTree(pid)) {
    for (const thread of readdirSync(`/proc/${member}/task`)) sumMs += threadMs(member, thread);
  }
  return sumMs;
}

/** Proportional set size (PSS) of a process. */
export function proportionalMebibytes(pid: number): number {
  const text = readFileSync(`/proc/${pid}/smaps_rollup`, "utf8");
  return Number(/^Pss:\s+(\d+) kB$/m.exec(text)?.[1] ?? "NaN") / 1024;
}

/** Resident set size (RSS) of a process, which includes the pages that it shares. */
export function residentMebibytes(pid: number): number {
  return Number(/^VmRSS:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1] ?? "NaN") / 1024;
}

/** What the lab's links have sent from the network namespace of a process, with all headers. */
export function sentBytes(pid: number): number {
  const lines = readFileSync(`/proc/${pid}/net/dev`, "utf8").split("\n");
  return lines
    .filter((line) => line.includes("link"))
    .reduce((sum, line) => sum + Number(line.trim().split(/[:\s]+/)[9]), 0);
}

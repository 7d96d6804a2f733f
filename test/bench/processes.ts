// The processor time and memory of processes, as the kernel has counted them.

import { readdirSync, readFileSync } from "node:fs";

/** Processes behind a process: the wall's child is the plugin. */
export function family(pid: number): number[] {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8")
    .split(" ")
    .filter((child) => child !== "");
  return [pid, ...children.flatMap((child) => family(Number(child)))];
}

/** Milliseconds that a thread has run. */
export function threadMs(pid: number, thread: number | string): number {
  return Number(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8").split(" ")[0]) / 1e6;
}

/** Milliseconds that all threads of a process and its children have run. */
export function ranMs(pid: number | undefined): number {
  if (pid === undefined) return 0;
  let sumMs = 0;
  for (const member of family(pid)) {
    for (const thread of readdirSync(`/proc/${member}/task`)) sumMs += threadMs(member, thread);
  }
  return sumMs;
}

/** Memory of a process, with its share of what it has in common with others (PSS). */
export function proportionalMebibytes(pid: number): number {
  const text = readFileSync(`/proc/${pid}/smaps_rollup`, "utf8");
  return Number(/^Pss:\s+(\d+) kB$/m.exec(text)?.[1] ?? "NaN") / 1024;
}

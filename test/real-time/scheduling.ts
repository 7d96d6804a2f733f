// Reads scheduling settings as the kernel reports them.

import { procText, threadsOf } from "../../runtime/os/processes/proc.ts";
import { allowed } from "../lab/cluster.ts";

export const skip = allowed("chrt", "--rr", "10", "true") ? false : "missing: real-time scheduling (CAP_SYS_NICE)";

/** Prints all that a process could inherit from the node's priority, through children that the shell forks at once. */
export const PRINT_SETTINGS =
  "cut -d' ' -f19,40,41 /proc/self/stat; grep 'realtime timeout' /proc/self/limits; cat /proc/self/oom_score_adj; ionice";

/** The distinct real-time priorities of a process's threads; 0 is ordinary. */
export function threadPriorities(pid: number): number[] {
  const stats = threadsOf(pid).flatMap((thread) => procText(`${pid}/task/${thread}/stat`) ?? []);
  return [...new Set(stats.map((stat) => Number(stat.slice(stat.lastIndexOf(")") + 2).split(" ")[37])))];
}

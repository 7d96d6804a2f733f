// Tells which pids cannot have been reused between two moments. Linux allocates them in ascending order, and wraps
// around at pid_max.
//
// Source: pid_namespaces(7), proc_stat(5).

import { nowMs } from "../clock.ts";
import { procText } from "./proc.ts";

/** The state of the kernel's pid allocation at one moment. A number that the kernel does not provide is NaN. */
export interface PidCursor {
  readonly lastPid: number;
  /** Processes and threads since the boot. */
  readonly forks: number;
  readonly atMs: number;
}

/** Up to this many forks between two cursors, the pids cannot have wrapped around. */
const MAX_FORKS = 256;
/** An older cursor is not trusted: failed forks use up pids too, and are not counted. */
const MAX_AGE_MS = 2_000;

export function pidCursor(): PidCursor {
  const forks = Number(/^processes (\d+)/m.exec(procText("stat") ?? "")?.[1]);
  return { lastPid: Number(procText("sys/kernel/ns_last_pid")), forks, atMs: nowMs() };
}

/**
 * Whether a process may have appeared. Both numbers are compared, because a fork takes its pid first, and is counted
 * only when its process appears in /proc.
 */
export function mayHaveForked(from: PidCursor, to: PidCursor): boolean {
  return from.forks === 0 || to.forks !== from.forks || to.lastPid !== from.lastPid;
}

/**
 * Whether the pid may have been given to a new process between the two cursors. It can be ruled out only if the cursors
 * are close in time and in forks, and the allocation has not passed the pid.
 */
export function mayBeReused(pid: number, from: PidCursor, to: PidCursor): boolean {
  const passed = to.lastPid - from.lastPid;
  const isCalm = passed >= 0 && Math.max(passed, to.forks - from.forks) <= MAX_FORKS;

  return !isCalm || to.atMs - from.atMs > MAX_AGE_MS || (pid > from.lastPid && pid <= to.lastPid);
}

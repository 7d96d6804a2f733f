// Notices that the node lacks tasks, memory or file descriptors. A shortage is a state of the whole node, so it is noted
// where the system reports it, whoever catches the error afterwards.
//
// A fork that fails inside another program, such as a script or the sandbox's launcher, reports no code to the node.
// The kernel counts it in `pids.events`, if a control group's limit was the cause.
//
// Source: "PID" in "Control Group v2", and "Process Number Controller", in the kernel's admin guide.

import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { isAgentError } from "../../sdk/errors.ts";
import { tryOrUndefined } from "./best-effort.ts";
import { systemCode } from "./errors.ts";

const LACKS: Readonly<Record<string, string>> = {
  EAGAIN: "has reached a limit of tasks",
  ENOMEM: "is out of memory",
  EMFILE: "has reached its limit of open files",
  ENFILE: "has reached the system's limit of open files",
};
/** Observations that begin within this time share one reading of the kernel's counters. */
const COUNT_INTERVAL_MS = 1_000;

/** The last shortage. Each is a new object. Module state, because it concerns the whole process. */
let last: { readonly code: string } | undefined;
let refusedForks = { count: Number.POSITIVE_INFINITY, atMs: Number.NEGATIVE_INFINITY };

function codeOf(error: unknown): string {
  return isAgentError(error) ? (error.systemCode ?? "") : systemCode(error);
}

/** Notes the error of a process's start, if it is a shortage. */
export function noteFailedStart(error: unknown): void {
  const code = codeOf(error);
  if (Object.hasOwn(LACKS, code)) last = { code };
}

/** Notes the error of any other call. There, EAGAIN means only that a socket or a file system is busy. */
export function noteFailedCall(error: unknown): void {
  if (codeOf(error) !== "EAGAIN") noteFailedStart(error);
}

function readKernelFile(path: string): string | undefined {
  // Each probe comes here, and several of the files are usually missing. An exception costs more than this check.
  return existsSync(path) ? tryOrUndefined(() => readFileSync(path, "utf8")) : undefined;
}

/** This process's control group for the controller `pids`, and the ancestors of that group. */
function limitingGroups(): string[] {
  const memberships = readKernelFile("/proc/self/cgroup") ?? "";
  const version1 = /^\d+:pids:(\/.*)$/m.exec(memberships)?.[1];
  const mountPoint = version1 === undefined ? "/sys/fs/cgroup" : "/sys/fs/cgroup/pids";

  // In a container, the root that is visible may have a limit too.
  const groups = [mountPoint];
  for (let path = version1 ?? /^0::(\/.*)$/m.exec(memberships)?.[1] ?? "/"; path !== "/"; path = dirname(path))
    groups.push(join(mountPoint, path));
  return groups;
}

/** Where `pids.events.local` exists, `pids.events` also counts the limits of other services below the group. */
function refusalsIn(group: string): number {
  const events = readKernelFile(join(group, "pids.events.local")) ?? readKernelFile(join(group, "pids.events"));
  return Number(/^max (\d+)$/m.exec(events ?? "")?.[1] ?? 0);
}

function countRefusedForks(): void {
  const count = limitingGroups().reduce((sum, group) => sum + refusalsIn(group), 0);
  if (count > refusedForks.count) last = { code: "EAGAIN" };
  refusedForks = { count, atMs: performance.now() };
}

/** Describes a shortage that has occurred since the observation began, in one sentence. Undefined if there was none. */
export type ShortageSince = () => string | undefined;

export function observeShortages(): ShortageSince {
  if (performance.now() - refusedForks.atMs >= COUNT_INTERVAL_MS) countRefusedForks();
  const before = last;
  return () => {
    countRefusedForks();
    return last === before || last === undefined ? undefined : `The node ${LACKS[last.code]} (${last.code}).`;
  };
}

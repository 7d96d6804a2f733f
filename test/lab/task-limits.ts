// Limits the number of tasks of some processes, with the controller `pids` of either version of cgroups.

import { randomUUID } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { succeeds } from "../../runtime/os/best-effort.ts";
import { pidsRoot, requires } from "./requires.ts";

/** The value for the `skip` option of a test that limits tasks. It blames the kernel only if that lacks the controller. */
export function requiresTaskLimits(): string | false {
  const lists = ["/proc/cgroups", "/sys/fs/cgroup/cgroup.controllers"].filter(existsSync);
  const hasController = lists.some((path) => /\bpids\b/.test(readFileSync(path, "utf8")));
  return hasController ? requires("task limits") : "not on this kernel: cgroups have no controller pids";
}

export interface TaskGroup {
  /** The file `pids.max`. */
  readonly limitFile: string;
  /** Moves all processes of the group, new ones included, to the group in which the caller was, and removes it. */
  dissolve(): void;
}

function processesIn(group: string): string[] {
  return readFileSync(join(group, "cgroup.procs"), "utf8").match(/\d+/g) ?? [];
}

/** A process may end while it is moved. */
function move(pids: readonly string[], group: string): void {
  for (const pid of pids) succeeds(() => writeFileSync(join(group, "cgroup.procs"), pid, { flag: "r+" }));
}

/** Moves processes into a new group without a limit. */
export function createTaskGroup(pids: readonly string[]): TaskGroup {
  const root = pidsRoot();
  if (root === undefined) throw new Error("This machine has no controller pids.");

  const memberships = readFileSync("/proc/self/cgroup", "utf8");
  const [, own = ""] = /^\d+:pids:(.*)$/m.exec(memberships) ?? /^0::(.*)$/m.exec(memberships) ?? [];
  // A container may see its own group as the root, under the path that the group has outside.
  const former = existsSync(join(root, own)) ? join(root, own) : root;

  const group = join(root, `systole-${randomUUID()}`);
  mkdirSync(group);
  move(pids, group);
  return {
    limitFile: join(group, "pids.max"),
    dissolve() {
      move(processesIn(group), former);
      rmdirSync(group);
    },
  };
}

// Limits the memory and threads of each plugin process with cgroup v2, where that is available. Polling memory from
// outside is always a little late.
//
// The groups are below the node's own, which systemd must have delegated. A group that limits its children may hold no
// process itself, so the node and its services move into a child:
//
//   systole.service/node             systole.service/systole-PID-1  ...

import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { succeeds, tryOrUndefined } from "../../os/best-effort.ts";

const ROOT = "/sys/fs/cgroup";
const NODE_GROUP = "node";
const SANDBOX_GROUP = /^systole-\d+-\d+$/;
/** A service that an earlier node has left running can fork while its processes are moved. */
const MOVE_ATTEMPTS = 10;
const MEBIBYTE = 1024 * 1024;
/** V8 and Deno themselves, which are not counted against a plugin. */
const RUNTIME_MIB = 64;
const MAXIMUM_TASKS = 64;
/** The kernel releases an empty group shortly after its last process exits. */
const REMOVAL_ATTEMPTS = 20;
const REMOVAL_PAUSE_MS = 50;

let groupCount = 0;

export interface ControlGroup {
  /** Removes the group once its processes have exited. */
  remove(): Promise<void>;
}

/** The whitespace-separated fields of a file. Empty if the file cannot be read. */
function readFields(file: string): string[] {
  return tryOrUndefined(() => readFileSync(file, "utf8").split(/\s+/).filter(Boolean)) ?? [];
}

/** Whether that list of a group contains both the memory and the pids controller. */
function hasControllers(directory: string, list: "cgroup.controllers" | "cgroup.subtree_control"): boolean {
  const controllers = readFields(join(directory, list));
  return controllers.includes("memory") && controllers.includes("pids");
}

/** Writes a control file. It never creates the file: the kernel does that together with the group. */
function write(directory: string, file: string, text: string): void {
  writeFileSync(join(directory, file), text, { flag: "r+" });
}

function tryWrite(directory: string, file: string, text: string): boolean {
  return succeeds(() => write(directory, file, text));
}

/** The group in which this process was started. */
function ownGroup(): string {
  const path = readFields("/proc/self/cgroup").find((line) => line.startsWith("0::")) ?? "0::/";
  const directory = join(ROOT, path.slice("0::".length));
  return basename(directory) === NODE_GROUP ? dirname(directory) : directory;
}

/**
 * Removes the empty sandbox groups below `parent`. Groups in use are safe, because the kernel refuses to remove them.
 */
function removeLeftovers(parent: string): void {
  if (!hasControllers(parent, "cgroup.controllers")) return;
  for (const name of readdirSync(parent)) if (SANDBOX_GROUP.test(name)) removeNow(join(parent, name));
}

/**
 * Enables the controllers if the node's group is delegated, and removes stale groups. Call it before the first sandbox.
 * On failure, memory is only polled.
 */
export async function prepareControlGroups(isDelegated: () => Promise<boolean>, own = ownGroup()): Promise<void> {
  // A node of an earlier release may have left groups at the root.
  for (const parent of [ROOT, own]) removeLeftovers(parent);
  if (!hasControllers(own, "cgroup.controllers") || !(await isDelegated())) return;

  const leaf = join(own, NODE_GROUP);
  if (!succeeds(() => mkdirSync(leaf, { recursive: true }))) return;
  for (let attempt = 0; attempt < MOVE_ATTEMPTS; attempt += 1) {
    for (const pid of readFields(join(own, "cgroup.procs"))) tryWrite(leaf, "cgroup.procs", pid);
    if (tryWrite(own, "cgroup.subtree_control", "+memory +pids")) return;
  }
}

/** Puts processes into a group of their own below `parent`; undefined where that is not possible. */
export function confine(pids: readonly number[], limitMiB: number, parent = ownGroup()): ControlGroup | undefined {
  if (!hasControllers(parent, "cgroup.subtree_control")) return undefined;

  groupCount += 1;
  const directory = join(parent, `systole-${process.pid}-${groupCount}`);
  if (!succeeds(() => mkdirSync(directory))) return undefined;

  try {
    write(directory, "memory.max", `${(limitMiB + RUNTIME_MIB) * MEBIBYTE}`);
    // Swap must not evade the limit. The file is missing on systems without swap.
    if (existsSync(join(directory, "memory.swap.max"))) write(directory, "memory.swap.max", "0");
    write(directory, "pids.max", `${MAXIMUM_TASKS}`);
    for (const pid of pids) write(directory, "cgroup.procs", `${pid}`);
  } catch {
    removeNow(directory);
    return undefined;
  }

  return {
    async remove() {
      for (let sample = 0; sample < REMOVAL_ATTEMPTS && !removeNow(directory); sample += 1) {
        await wait(REMOVAL_PAUSE_MS, undefined, { ref: false });
      }
    },
  };
}

function removeNow(directory: string): boolean {
  return succeeds(() => rmdirSync(directory));
}

// A limit that the kernel itself keeps, where this node may make control groups (version 2): a group for each plugin's
// process, with its memory and its number of threads bounded. Looking at memory from outside always comes a little late.
//
// The groups lie below the node's own, which systemd must have delegated. A group that limits its children may hold no process itself, so the node
// and the services that it starts move into a child:
//
//   systole.service/node             systole.service/systole-PID-1  ...

import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";

const ROOT = "/sys/fs/cgroup";
const NODE_GROUP = "node";
const SANDBOX_GROUP = /^systole-\d+-\d+$/;
/** A service that an earlier node has left running can fork while its processes are moved. */
const MOVE_ATTEMPTS = 10;
const MEBIBYTE = 1024 * 1024;
/** V8 and Deno themselves, which are not counted against a plugin. */
const RUNTIME_MIB = 64;
const MAXIMUM_TASKS = 64;
/** The kernel lets go of an empty group a moment after its last process. */
const REMOVAL_LOOKS = 20;
const REMOVAL_PAUSE_MS = 50;

let made = 0;

/** A group that holds a process. */
export interface ControlGroup {
  /** Takes the group away once its processes are gone. */
  remove(): Promise<void>;
}

/** The words in a file of the kernel; none if it cannot be read. */
function wordsIn(file: string): string[] {
  try {
    return readFileSync(file, "utf8").split(/\s+/).filter(Boolean);
  } catch {
    return [];
  }
}

/** Whether this list of controllers can bound memory and tasks. */
function bounds(folder: string, list: "cgroup.controllers" | "cgroup.subtree_control"): boolean {
  const controllers = wordsIn(join(folder, list));
  return controllers.includes("memory") && controllers.includes("pids");
}

/** The kernel makes these files with the group; they are never to be made here. */
function write(folder: string, file: string, text: string): void {
  writeFileSync(join(folder, file), text, { flag: "r+" });
}

function tryWrite(folder: string, file: string, text: string): boolean {
  try {
    write(folder, file, text);
    return true;
  } catch {
    return false;
  }
}

/** The group in which this process was started. */
function ownGroup(): string {
  const path = wordsIn("/proc/self/cgroup").find((line) => line.startsWith("0::")) ?? "0::/";
  const folder = join(ROOT, path.slice("0::".length));
  return basename(folder) === NODE_GROUP ? dirname(folder) : folder;
}

/** The kernel refuses to remove a group that is in use. */
function removeLeftovers(parent: string): void {
  if (!bounds(parent, "cgroup.controllers")) return;
  for (const name of readdirSync(parent)) if (SANDBOX_GROUP.test(name)) removeNow(join(parent, name));
}

/**
 * Lets the node's group limit sandboxes, if it is delegated, and removes the groups that earlier nodes have left. To be called before the first
 * sandbox starts. Where it fails, sandboxes are only watched from outside.
 */
export async function prepareControlGroups(isDelegated: () => Promise<boolean>, own = ownGroup()): Promise<void> {
  // Earlier releases made their groups at the root.
  for (const parent of [ROOT, own]) removeLeftovers(parent);
  if (!bounds(own, "cgroup.controllers") || !(await isDelegated())) return;
  const leaf = join(own, NODE_GROUP);
  try {
    mkdirSync(leaf, { recursive: true });
  } catch {
    return;
  }
  for (let attempt = 0; attempt < MOVE_ATTEMPTS; attempt += 1) {
    for (const pid of wordsIn(join(own, "cgroup.procs"))) tryWrite(leaf, "cgroup.procs", pid);
    if (tryWrite(own, "cgroup.subtree_control", "+memory +pids")) return;
  }
}

/** Puts processes into a group of their own below `parent`; undefined where that is not possible. */
export function confine(pids: readonly number[], limitMiB: number, parent = ownGroup()): ControlGroup | undefined {
  if (!bounds(parent, "cgroup.subtree_control")) return undefined;
  made += 1;
  const folder = join(parent, `systole-${process.pid}-${made}`);
  try {
    mkdirSync(folder);
  } catch {
    return undefined;
  }
  try {
    write(folder, "memory.max", `${(limitMiB + RUNTIME_MIB) * MEBIBYTE}`);
    // What may not be held in memory may not be put out of it either; there is no such file where nothing is ever swapped.
    if (existsSync(join(folder, "memory.swap.max"))) write(folder, "memory.swap.max", "0");
    write(folder, "pids.max", `${MAXIMUM_TASKS}`);
    for (const pid of pids) write(folder, "cgroup.procs", `${pid}`);
  } catch {
    removeNow(folder);
    return undefined;
  }
  return {
    async remove() {
      for (let look = 0; look < REMOVAL_LOOKS && !removeNow(folder); look += 1) {
        await wait(REMOVAL_PAUSE_MS, undefined, { ref: false });
      }
    },
  };
}

function removeNow(folder: string): boolean {
  try {
    rmdirSync(folder);
    return true;
  } catch {
    return false;
  }
}

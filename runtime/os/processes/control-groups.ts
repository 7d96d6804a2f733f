// Control groups (version 2) in which the kernel keeps all descendants of a daemon or an operation together. A group is
// named by its directory. They have no controllers, so they limit nothing and cost little:
//
//   systole.service/services/daemon-TOKEN      systole.service/services/operation-TOKEN
//
// Source: "Control Group v2" in the kernel's admin guide; "Control Group APIs and Delegation" of systemd.

import { mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { succeeds, tryOrUndefined } from "../best-effort.ts";
import { systemCode } from "../errors.ts";
import { procText } from "./proc.ts";

/** The second is for machines whose controllers are of version 1. */
const MOUNT_POINTS = ["/sys/fs/cgroup", "/sys/fs/cgroup/unified"];
/** Batches the removals after many operations. */
const SWEEP_DELAY_MS = 1_000;

let mountPoint: string | undefined;
/**
 * The parent of all groups. Undefined if the node has no delegated control group, and so tracks processes by marks
 * (marks.ts).
 */
let parent: string | undefined;
/** Groups that a process may be about to enter, so they stay while they are empty. */
const reserved = new Set<string>();
let isSweepDue = false;

/**
 * The directory of a process's group. Undefined if the process is gone, or the machine has no hierarchy of version 2.
 */
export function groupOf(pid: number | "self"): string | undefined {
  mountPoint ??= MOUNT_POINTS.find((directory) => succeeds(() => readFileSync(join(directory, "cgroup.controllers"))));
  const path = /^0::(\/.*)$/m.exec(procText(`${pid}/cgroup`) ?? "")?.[1];
  return mountPoint === undefined || path === undefined ? undefined : join(mountPoint, path);
}

/** Call only if this process's group is delegated to it. */
export function useControlGroups(unitGroup = groupOf("self")): void {
  const directory = unitGroup && join(unitGroup, "services");
  if (directory !== undefined && succeeds(() => mkdirSync(directory, { recursive: true }))) parent = directory;
}

export function hasControlGroups(): boolean {
  return parent !== undefined;
}

function subgroupsOf(group: string): string[] {
  const entries = tryOrUndefined(() => readdirSync(group, { withFileTypes: true })) ?? [];
  return entries.filter((entry) => entry.isDirectory()).map(({ name }) => join(group, name));
}

/** The groups of all daemons and operations, including those of the node's earlier incarnations. */
export function allGroups(): string[] {
  return parent === undefined ? [] : subgroupsOf(parent);
}

/**
 * Creates a group, which stays until `releaseGroup`. Undefined if the node uses no control groups, or the kernel
 * refuses.
 */
export function createGroup(name: string): string | undefined {
  const group = parent && join(parent, name);
  if (group === undefined || !succeeds(() => mkdirSync(group))) return undefined;

  reserved.add(group);
  return group;
}

/** Removes the group if it is empty. Otherwise a later release does, once it is. */
export function releaseGroup(group: string): void {
  reserved.delete(group);
  removeGroup(group);
  if (!isSweepDue) setTimeout(sweepGroups, SWEEP_DELAY_MS).unref();
  isSweepDue = true;
}

/** Removes the empty groups, also those of earlier incarnations. */
export function sweepGroups(): void {
  isSweepDue = false;
  for (const group of allGroups()) if (!reserved.has(group)) removeGroup(group);
}

/** Removes an empty group, with those that a service has made below it. No process can enter it afterwards. */
export function removeGroup(group: string): void {
  if (tryOrUndefined(() => isPopulated(group)) !== false) return;

  for (const subgroup of subgroupsOf(group)) removeGroup(subgroup);
  succeeds(() => rmdirSync(group));
}

/** Empty for a group that has been removed. Throws other errors: an unreadable group is not an empty one. */
function readGroupFile(group: string, name: string): string {
  try {
    return readFileSync(join(group, name), "latin1");
  } catch (error) {
    // A threaded group lists no processes: its parent does.
    if (["ENOENT", "ENODEV", "ENOTSUP"].includes(systemCode(error))) return "";
    throw error;
  }
}

/** Whether a process lives in or below the group. Unlike `membersOf`, this cannot miss one that keeps forking. */
export function isPopulated(group: string): boolean {
  return readGroupFile(group, "cgroup.events").includes("populated 1");
}

/** The pids in and below the group. */
export function membersOf(group: string): number[] {
  // A process of another pid namespace is listed as 0.
  const pids = readGroupFile(group, "cgroup.procs").split("\n").map(Number).filter(Boolean);
  return [...pids, ...subgroupsOf(group).flatMap(membersOf)];
}

/**
 * Kills all members at once. Does nothing before Linux 5.14, so the caller must also signal them until none is left.
 */
export function killMembers(group: string): void {
  succeeds(() => writeFileSync(join(group, "cgroup.kill"), "1", { flag: "r+" }));
}

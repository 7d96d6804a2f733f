// Gives each operation that changes a service a control group, which its programs share.
//
// The group's sticky bit says that the operation is unfinished. It is set together with the group's creation, and lasts
// as long as the group, so no crash can separate the two. For the same reason, a login session that the operation opens
// is recorded as an empty subgroup INODE@ENCODED_DIRECTORY.

import { randomUUID } from "node:crypto";
import { chmodSync, mkdirSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import { succeeds } from "../best-effort.ts";
import { allGroups, createGroup, membersOf, releaseGroup, subgroupsOf } from "./control-groups.ts";
import { processTrees } from "./descendants.ts";
import { isOpen, type LoginSession, sessionsOpenedBy } from "./login-sessions.ts";

const STICKY = 0o1000;
const FINISHED_MODE = 0o755;
/** A session is missed only if its `su` or the node ends within this time. */
const FOLLOW_INTERVAL_MS = 200;

/** By resource. The group is made for the first program. */
const operations = new Map<string, { group?: string | undefined }>();

/** Runs an operation. What it leaves running stays in its group, which no later operation uses. */
export async function asOperation<Result>(resource: string, run: () => Promise<Result>): Promise<Result> {
  const operation: { group?: string | undefined } = {};
  operations.set(resource, operation);
  try {
    return await run();
  } finally {
    // After a timeout, the next operation may have begun.
    if (operations.get(resource) === operation) operations.delete(resource);
    if (operation.group !== undefined) finish(operation.group);
  }
}

function finish(group: string): void {
  succeeds(() => chmodSync(group, FINISHED_MODE));
  releaseGroup(group);
}

/** Undefined outside an operation, and on the fallback. */
export function operationGroup(resource: string): string | undefined {
  const operation = operations.get(resource);
  if (operation !== undefined) operation.group ??= createGroup(`operation-${randomUUID()}`, FINISHED_MODE | STICKY);
  return operation?.group;
}

/** Records the login sessions that a program of the operation opens while it runs. */
export function followProgram(group: string, program: { pid: number; exited: Promise<unknown> }): void {
  const record = (): void => {
    for (const session of sessionsOpenedBy(processTrees([program.pid, ...membersOf(group)])))
      succeeds(() => mkdirSync(join(group, `${session.inode}@${encodeURIComponent(session.group)}`)));
  };
  const timer = setInterval(() => succeeds(record), FOLLOW_INTERVAL_MS).unref();
  void program.exited.then(() => clearInterval(timer));
}

/** The recorded sessions that are still open. */
export function sessionsOf(group: string): LoginSession[] {
  const sessions = subgroupsOf(group).flatMap((subgroup) => {
    const [, inode, directory] = /^(\d+)@(%2F.+\.scope)$/.exec(basename(subgroup)) ?? [];
    return directory === undefined ? [] : [{ group: decodeURIComponent(directory), inode: Number(inode) }];
  });
  return sessions.filter(isOpen);
}

/** Before the node's first operation, these are the groups that a crash has left. */
export function unfinishedGroups(): string[] {
  return allGroups().filter((group) => ((statSync(group, { throwIfNoEntry: false })?.mode ?? 0) & STICKY) !== 0);
}

// Gives each operation that changes a service a control group, which its programs share.
//
// The group's sticky bit says that the operation is unfinished. It is set together with the group's creation, so no
// crash can separate the two. A login session that the operation opens is recorded outside the group, because systemd
// removes empty groups when it restarts the unit.

import { randomUUID } from "node:crypto";
import { chmodSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { succeeds } from "../best-effort.ts";
import { allGroups, createGroup, membersOf, releaseGroup } from "./control-groups.ts";
import { processTrees } from "./descendants.ts";
import { sessionsOpenedBy } from "./login-sessions.ts";
import { nodeNumber, registryDirectory } from "./marks.ts";

const STICKY = 0o1000;
const FINISHED_MODE = 0o755;
/** A session is missed only if its `su` or the node ends within this time. */
const FOLLOW_INTERVAL_MS = 200;

interface Operation {
  /** Made for the first program. */
  group?: string | undefined;
  readonly sessionFiles: Set<string>;
}

/** By resource. */
const operations = new Map<string, Operation>();

/** Runs an operation. What it leaves running stays in its group, which no later operation uses. */
export async function asOperation<Result>(resource: string, run: () => Promise<Result>): Promise<Result> {
  const operation: Operation = { sessionFiles: new Set() };
  operations.set(resource, operation);
  try {
    return await run();
  } finally {
    // After a timeout, the next operation may have begun.
    if (operations.get(resource) === operation) operations.delete(resource);
    finish(operation);
  }
}

function finish({ group, sessionFiles }: Operation): void {
  if (group === undefined) return;

  for (const file of sessionFiles) succeeds(() => rmSync(file));
  succeeds(() => chmodSync(group, FINISHED_MODE));
  releaseGroup(group);
}

/** Undefined outside an operation, and on the fallback. */
export function operationGroup(resource: string): string | undefined {
  const operation = operations.get(resource);
  if (operation !== undefined) operation.group ??= createGroup(`operation-${randomUUID()}`, FINISHED_MODE | STICKY);
  return operation?.group;
}

/** Records the login sessions that the operation opens while this program runs: see running-programs.ts. */
export function followProgram(resource: string, program: { pid: number; exited: Promise<unknown> }): void {
  const operation = operations.get(resource);
  if (operation?.group === undefined) return;
  const { group, sessionFiles } = operation;

  const record = (): void => {
    if (operations.get(resource) !== operation) return;
    for (const session of sessionsOpenedBy(processTrees([program.pid, ...membersOf(group)]))) {
      const file = join(registryDirectory(), `${nodeNumber()}.session.${session.inode}`);
      if (!sessionFiles.has(file)) writeFileSync(file, session.group, { flag: "wx", mode: 0o600 });
      sessionFiles.add(file);
    }
  };
  const timer = setInterval(() => succeeds(record), FOLLOW_INTERVAL_MS).unref();
  void program.exited.then(() => clearInterval(timer));
}

/** Before the node's first operation, these are the groups that a crash has left. */
export function unfinishedGroups(): string[] {
  return allGroups().filter((group) => ((statSync(group, { throwIfNoEntry: false })?.mode ?? 0) & STICKY) !== 0);
}

// Finds the login sessions that processes of the node have opened. With pam_systemd, `su -` and `runuser -l` leave
// their control group for that of a new session, which then holds all that they start.

import { statSync } from "node:fs";
import { groupOf, hasControlGroups, membersOf } from "./control-groups.ts";
import { type ProcessFacts, processFacts } from "./proc.ts";

const SESSION_GROUP = /^.*\/session-\w+\.scope/;

export interface LoginSession {
  readonly group: string;
  /** The inode of the group's directory, because a later session can have the same name. */
  readonly inode: number;
}

function inodeOf(group: string): number | undefined {
  return statSync(group, { throwIfNoEntry: false })?.ino;
}

/** True while the same session still exists. */
export function isOpen({ group, inode }: LoginSession): boolean {
  return inodeOf(group) === inode;
}

/**
 * The sessions that these processes have opened. Empty if the node uses no control groups: it may then itself run in
 * the session of an operator.
 */
export function sessionsOpenedBy(processes: readonly ProcessFacts[]): LoginSession[] {
  if (!hasControlGroups()) return [];

  const groups = new Set(processes.flatMap(({ pid }) => SESSION_GROUP.exec(groupOf(pid) ?? "")?.[0] ?? []));
  const oldestTicks = processes.reduce((ticks, { startTicks }) => Math.min(ticks, startTicks), Infinity);
  // A session with an older process was joined, not opened.
  const isOlder = (pid: number): boolean => (processFacts(pid)?.startTicks ?? oldestTicks) < oldestTicks;

  return [...groups].flatMap((group) => {
    const inode = inodeOf(group);
    return inode === undefined || membersOf(group).some(isOlder) ? [] : [{ group, inode }];
  });
}

// Tells from owners and modes who may use a file. Access control lists are not read.

import { dirname } from "node:path";
import { nowMs } from "../../os/clock.ts";
import type { FileFacts } from "../../os/files/calls.ts";
import { visibleFacts } from "../../os/files/resource-files.ts";
import { ANYBODY_MAY_EXECUTE } from "../../os/programs/find-program.ts";
import { findGroupIds, findUser, requireNameOf } from "../../os/system-names.ts";

export const READ = 4;
export const EXECUTE = 1;

export interface Account {
  readonly uid: number;
  readonly gids: readonly number[];
}

export const ANYBODY: Account = { uid: -1, gids: [] };
const ROOT: Account = { uid: 0, gids: [] };
/** How long a lookup of a user or group is cached. A lookup starts a process, so the surveys of one round share it. */
const LOOKUP_AGE_MS = 10_000;

function expiringCache<Key, Value>(find: (key: Key) => Promise<Value>, maxAgeMs: number): (key: Key) => Promise<Value> {
  const results = new Map<Key, Promise<Value>>();
  let clearedMs = nowMs();

  return (key) => {
    if (nowMs() - clearedMs > maxAgeMs) {
      results.clear();
      clearedMs = nowMs();
    }

    const result = results.get(key) ?? find(key);
    results.set(key, result);
    return result;
  };
}

const userName = expiringCache(
  async (uid: number) => (await requireNameOf("passwd", uid)) ?? `uid ${uid}`,
  LOOKUP_AGE_MS,
);
const groupName = expiringCache(
  async (gid: number) => (await requireNameOf("group", gid)) ?? `gid ${gid}`,
  LOOKUP_AGE_MS,
);

export const userOf = expiringCache(findUser, LOOKUP_AGE_MS);

/**
 * The ids of a user. An unknown one counts as root: a directory server that is down must not make files look
 * unreadable.
 */
export const accountOf = expiringCache(async (name: string | undefined): Promise<Account> => {
  const [user, gids] = name === undefined ? [] : await Promise.all([userOf(name), findGroupIds(name)]);
  return user === undefined || gids === undefined ? ROOT : { uid: user.uid, gids };
}, LOOKUP_AGE_MS);

/**
 * A file's mode, owner and group. It uses names, because the ids of a package's user differ between machines. Rejects if
 * a name cannot be looked up, so that the file counts as not examined.
 */
export async function accessText({ mode, uid, gid }: FileFacts): Promise<string> {
  const owner = uid === 0 ? "root" : await userName(uid);
  const group = gid === 0 ? "root" : await groupName(gid);
  return `${mode.toString(8).padStart(4, "0")} ${owner}:${group}`;
}

function modeAllows({ mode, uid, gid, type }: FileFacts, account: Account, right: number): boolean {
  if (account.uid === 0) return right === READ || type === "directory" || (mode & ANYBODY_MAY_EXECUTE) !== 0;
  if (account.uid === uid) return ((mode >> 6) & right) !== 0;
  return ((account.gids.includes(gid) ? mode >> 3 : mode) & right) !== 0;
}

/**
 * Returns a test of whether an account may use a path without links. It caches directories, so it serves one survey.
 */
export function accessChecker() {
  const factsOf = expiringCache(visibleFacts, Number.POSITIVE_INFINITY);

  return async (path: string, facts: FileFacts, account: Account, right: number): Promise<boolean> => {
    for (let parent = dirname(path); parent !== "/" && account.uid !== 0; parent = dirname(parent)) {
      const directory = await factsOf(parent);
      if (directory !== undefined && !modeAllows(directory, account, EXECUTE)) return false;
    }
    return modeAllows(facts, account, right);
  };
}

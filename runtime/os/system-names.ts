// Resolves users and groups through NSS (files, LDAP, ...). The lookup runs in another process: an unresponsive server
// would otherwise block the node, and its peers would fence it.

import { runTool } from "./programs/run.ts";

export interface Group {
  readonly name: string;
  readonly id: number;
}

type Database = "group" | "passwd" | "initgroups";

/** A directory server that is down must not hold up a request. */
const LOOKUP_TIMEOUT_MS = 3_000;
/** The exit code of getent for an unknown name. */
const NOT_FOUND = 2;

/** Undefined if it cannot run, or times out. */
function getent(database: Database, names: readonly string[]) {
  const options = { allowFailure: true, timeoutMs: LOOKUP_TIMEOUT_MS };
  return runTool(["getent", database, ...names], options).catch(() => undefined);
}

/** False if the lookup fails. */
export async function isUnknownName(database: Database, name: string): Promise<boolean> {
  return (await getent(database, [name]))?.code === NOT_FOUND;
}

/** The entries, split at colons. Empty if nothing is found or the lookup times out. */
async function lookUp(database: Database, names: readonly string[]): Promise<string[][]> {
  const stdout = (await getent(database, names))?.stdout ?? "";
  return stdout.split("\n").map((line) => line.split(":"));
}

/** Undefined for an unknown name. A numeric name is taken as a gid, whether or not that group has a name. */
export async function findGroups(names: readonly string[]): Promise<(Group | undefined)[]> {
  const found = await lookUp("group", names);
  return names.map((name) => {
    const id = found.find(([known]) => known === name)?.[2] ?? (/^\d{1,10}$/.test(name) ? name : undefined);
    return id === undefined ? undefined : { name, id: Number(id) };
  });
}

export interface User {
  readonly uid: number;
  /** The primary group, under the user's name. */
  readonly group: Group;
}

/** Undefined for an unknown name. */
export async function findUser(name: string): Promise<User | undefined> {
  const [[found, , uid, gid] = []] = await lookUp("passwd", [name]);
  return found === name ? { uid: Number(uid), group: { name: `of ${name}`, id: Number(gid) } } : undefined;
}

/** Falls back to "uid 1000". */
export async function findUserName(uid: number): Promise<string> {
  const [[name = ""] = []] = await lookUp("passwd", [`${uid}`]);
  return name === "" ? `uid ${uid}` : name;
}

/** The name of a uid or gid. Undefined if it has none. Rejects if the lookup fails, which says nothing about the id. */
export async function requireNameOf(database: "passwd" | "group", id: number): Promise<string | undefined> {
  const result = await getent(database, [`${id}`]);
  if (result?.code === NOT_FOUND) return undefined;

  const [name] = result?.code === 0 ? result.stdout.split(":") : [];
  if (!name) throw new Error(`"getent ${database} ${id}" has failed or could not run.`);
  return name;
}

/** Undefined for a gid without a name. */
export async function findGroupNames(ids: readonly number[]): Promise<(string | undefined)[]> {
  const found = ids.length === 0 ? [] : await lookUp("group", ids.map(String));
  return ids.map((id) => found.find((entry) => entry[2] === `${id}`)?.[0]);
}

/** The groups that a user gets at a login. Undefined for an unknown name, and if the lookup fails. */
export async function findGroupIds(name: string): Promise<number[] | undefined> {
  const user = name.startsWith("-") ? undefined : await findUser(name);
  if (user === undefined) return undefined;

  const [[line = ""] = []] = await lookUp("initgroups", [name]);
  if (!line.startsWith(name)) return undefined;
  return [user.group.id, ...(line.slice(name.length).match(/\d+/g) ?? []).map(Number)];
}

// Names and numbers of users and groups, from all the places that this machine knows them from (files, LDAP, ...). Another process looks them up:
// a server that does not answer would otherwise keep the node waiting, and its peers would fence it.

import { execFileSync } from "node:child_process";
import { withDeadline } from "./deadline.ts";
import { runCommand } from "./programs/run.ts";

/** A directory server that is down must not hold up a command. */
const PATIENCE_MS = 3_000;

/** A group of this machine. */
export interface Group {
  readonly name: string;
  readonly id: number;
}

/** Lines of a database, split at their colons. Empty when nothing is found, or nobody answers. */
async function lookUp(database: "group" | "passwd", names: readonly string[]): Promise<string[][]> {
  const run = (signal: AbortSignal) =>
    runCommand("getent", [database, ...names], { allowFailure: true }, { signal, childEnvironment: {} });
  const stdout = await withDeadline(PATIENCE_MS, run).then(
    (result) => result.stdout,
    () => "",
  );
  return stdout.split("\n").map((line) => line.split(":"));
}

/** Groups by their names; undefined where there is none. A number is a group, whether it has a name or not. */
export async function findGroups(names: readonly string[]): Promise<(Group | undefined)[]> {
  const found = await lookUp("group", names);
  return names.map((name) => {
    const id = found.find(([known]) => known === name)?.[2] ?? (/^\d{1,10}$/.test(name) ? name : undefined);
    return id === undefined ? undefined : { name, id: Number(id) };
  });
}

/** The name of a user, or "uid 1000" where there is none. */
export async function findUserName(uid: number): Promise<string> {
  const [[name = ""] = []] = await lookUp("passwd", [`${uid}`]);
  return name === "" ? `uid ${uid}` : name;
}

/** The name of a group, or its number. It waits, so it is for commands and not for nodes. */
export function groupName(id: number): string {
  try {
    const line = execFileSync("getent", ["group", `${id}`], { encoding: "utf8", timeout: PATIENCE_MS });
    return line.split(":")[0] || `${id}`;
  } catch {
    return `${id}`;
  }
}

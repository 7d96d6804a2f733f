// Runs programs as another user or group, and with resource limits. `prlimit` and `setpriv` each exec what follows, so
// the program keeps the pid and the mark by which the node finds it (processes/marks.ts).
//
// Source: setpriv(1) and prlimit(1) of util-linux; passwd(5), group(5).

import { existsSync, readFileSync } from "node:fs";
import { AgentError } from "../../../sdk/errors.ts";
import type { DaemonOptions } from "../../../sdk/mod.ts";

const SETPRIV = "/usr/bin/setpriv";
const PRLIMIT = "/usr/bin/prlimit";
const PASSWD = "/etc/passwd";
const GROUPS = "/etc/group";
const USER_NAME = /^[A-Za-z_][\w.-]*\$?$/;

type Variables = Readonly<Record<string, string>>;

export interface ProgramStart {
  readonly file: string;
  readonly args: readonly string[];
  readonly env: Variables;
}

interface Account {
  readonly uid: number;
  readonly gid: number;
  readonly home: string;
}

/** The fields of the line for that name. */
function entryOf(file: string, name: string): string[] {
  if (!USER_NAME.test(name) || !existsSync(file)) return [];
  const lines = readFileSync(file, "utf8").split("\n");
  return lines.find((line) => line.startsWith(`${name}:`))?.split(":") ?? [];
}

export function findAccount(name: string): Account | undefined {
  const [, , uid = "", gid = "", , home = ""] = entryOf(PASSWD, name);
  return /^\d+$/.test(uid) && /^\d+$/.test(gid) ? { uid: Number(uid), gid: Number(gid), home: home || "/" } : undefined;
}

export function findGroupId(name: string): number | undefined {
  const [, , gid = ""] = entryOf(GROUPS, name);
  return /^\d+$/.test(gid) ? Number(gid) : undefined;
}

/** What is absent stays as the node has it. */
export type Privileges = Pick<DaemonOptions, "user" | "group" | "limits">;

/**
 * The command line that runs the program with these privileges. `environment` builds the environment from the user's
 * variables. `outcome` ends the error for an unknown user or group.
 * @throws AgentError
 */
export function startWith(
  { user, group, limits = {} }: Privileges,
  { program, args }: { readonly program: string; readonly args: readonly string[] },
  environment: (variables: Variables) => Variables,
  outcome: "was not started" | "cannot be started" = "was not started",
): ProgramStart {
  const unknown = (what: string, file: string) =>
    new AgentError("not-installed", `This node has no ${what} in ${file}, so ${program} ${outcome}.`);
  const account = user === undefined ? undefined : findAccount(user);
  if (user !== undefined && account === undefined) throw unknown(`user ${JSON.stringify(user)}`, PASSWD);
  const gid = group === undefined ? undefined : findGroupId(group);
  if (group !== undefined && gid === undefined) throw unknown(`group ${JSON.stringify(group)}`, GROUPS);

  const refuse = (how: string, why: string) =>
    new AgentError("privileges", `${program} cannot be started ${how}: ${why}.`);
  const through = (tool: string, flags: readonly string[], how: string): string[] => {
    if (flags.length === 0) return [];
    if (!existsSync(tool)) throw refuse(how, `${tool} is missing; install the package util-linux`);
    return [tool, ...flags, "--"];
  };

  const become = identityFlags(account, gid);
  const asWhom = user === undefined ? `with the group ${group}` : `as the user ${user}`;
  if (become.length > 0 && process.getuid?.() !== 0) throw refuse(asWhom, "this node does not run as root");

  // Limits come first, because only root may raise them.
  const limitFlags = Object.entries(limits).map(([name, value]) => `--${name}=${value}`);
  const tools = [...through(PRLIMIT, limitFlags, "with limits"), ...through(SETPRIV, become, asWhom)];
  const [file = program, ...rest] = [...tools, program, ...args];

  const variables = user && account ? { HOME: account.home, USER: user, LOGNAME: user } : {};
  return { file, args: rest, env: environment(variables) };
}

type UserIds = Pick<Account, "uid" | "gid">;

/** Runs it as that user, without supplementary groups. Without `setpriv`, the spawn changes the user. */
export function startAs(user: UserIds, start: ProgramStart): ProgramStart & { readonly user?: UserIds } {
  if (!existsSync(SETPRIV)) return { ...start, user };

  const flags = [`--reuid=${user.uid}`, `--regid=${user.gid}`, "--clear-groups"];
  // setpriv runs twice. The first still has root's capabilities at its exec, so it would run a program that the user
  // may not execute.
  return { file: SETPRIV, args: [...flags, "--", SETPRIV, "--", start.file, ...start.args], env: start.env };
}

/** The flags of `setpriv`. None if the node has that identity itself. */
function identityFlags(account: Account | undefined, gid: number | undefined): string[] {
  if (account !== undefined && account.uid !== process.getuid?.())
    return [`--reuid=${account.uid}`, `--regid=${gid ?? account.gid}`, "--init-groups"];
  return gid === undefined || gid === process.getgid?.() ? [] : [`--regid=${gid}`, "--keep-groups"];
}

// Runs programs as another user. `setpriv` changes user and groups and then execs the program, which therefore keeps its pid and limits.
//
// Source: setpriv(1) of util-linux; passwd(5).

import { existsSync, readFileSync } from "node:fs";
import { AgentError } from "../../../sdk/errors.ts";

export const SETPRIV = "/usr/bin/setpriv";
const PASSWD = "/etc/passwd";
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

export function findAccount(name: string): Account | undefined {
  if (!USER_NAME.test(name) || !existsSync(PASSWD)) return undefined;
  const lines = readFileSync(PASSWD, "utf8").split("\n");
  const [, , uid = "", gid = "", , home = ""] = lines.find((one) => one.startsWith(`${name}:`))?.split(":") ?? [];
  return /^\d+$/.test(uid) && /^\d+$/.test(gid) ? { uid: Number(uid), gid: Number(gid), home: home || "/" } : undefined;
}

/**
 * The command line that runs the program as `user` (undefined: the node's user). `environment` builds the environment from the user's variables.
 * @throws AgentError
 */
export function startAsUser(
  user: string | undefined,
  { program, args }: { readonly program: string; readonly args: readonly string[] },
  environment: (variables: Variables) => Variables,
): ProgramStart {
  if (user === undefined) return { file: program, args, env: environment({}) };
  const account = findAccount(user);
  if (account === undefined)
    throw new AgentError(
      "not-installed",
      `This node has no user ${JSON.stringify(user)} in ${PASSWD}, so ${program} was not started.`,
    );
  const env = environment({ HOME: account.home, USER: user, LOGNAME: user });
  const own = process.getuid?.();
  if (account.uid === own) return { file: program, args, env };
  const refuse = (why: string) =>
    new AgentError("privileges", `${program} cannot be started as the user ${user}: ${why}.`);
  if (own !== 0) throw refuse("this node does not run as root");
  if (!existsSync(SETPRIV)) throw refuse(`${SETPRIV} is missing; install the package util-linux`);
  const become = [`--reuid=${account.uid}`, `--regid=${account.gid}`, "--init-groups", "--"];
  return { file: SETPRIV, args: [...become, program, ...args], env };
}

// The options of `node:child_process`.

import type { ExecFileOptions, SpawnOptions } from "node:child_process";
import { fileURLToPath } from "node:url";
import { unsupported } from "../errors.ts";
import { env as processEnv } from "../node/process.ts";
import { type OptionTable, refused } from "../options.ts";
import { stdioMode } from "./child.ts";
import { definedVariables, type LaunchOptions } from "./launch.ts";

export type ChildProcessOptions = SpawnOptions & ExecFileOptions;

const BY_NAME = refused("Use the option `user` of ctx.run or $.");

export const CHILD_PROCESS: OptionTable<ChildProcessOptions> = {
  cwd: "supported",
  env: "supported",
  stdio: "supported",
  signal: "supported",
  timeout: "supported",
  killSignal: "supported",
  encoding: "supported",
  maxBuffer: "supported",
  shell: refused(
    "Scripts run in sh or bash. Run another shell as a program.",
    (shell) => typeof shell === "boolean" || /^$|(^|\/)(ba)?sh$/.test(String(shell)),
  ),
  argv0: refused("Run the program through a link of that name."),
  uid: BY_NAME,
  gid: BY_NAME,
  detached: refused("Use ctx.daemon.", [false]),
  // `serialization` concerns an IPC channel, which `stdio` refuses.
  serialization: "harmless",
  windowsHide: "harmless",
  windowsVerbatimArguments: "harmless",
};

/**
 * Whether a program gets the node's environment besides `env`. As in Node.js, `env` replaces the environment, unless it
 * was made from `process.env`. That shows in NODE_ENV, the only variable of a plugin's `process.env`.
 */
function inheritsEnvironment(env: object | undefined): boolean {
  return env === undefined || "NODE_ENV" in env;
}

/** The variables that programs get from the node, and that `process.env` does not show. */
const NODE_VARIABLES = ["PATH", "HOME", "USER", "LOGNAME", "LANG", "LC_ALL", "TZ", "TMPDIR"];

/**
 * Refuses a variable of the node that is undefined beside `process.env`. It is ambiguous: `HOME: undefined` removes the
 * variable and `HOME: process.env.HOME` keeps it, but both look the same here.
 */
function checkUndefinedVariables(env: Readonly<Record<string, unknown>>): void {
  const name = NODE_VARIABLES.find((variable) => variable in env && env[variable] === undefined);
  if (name === undefined || !("NODE_ENV" in env)) return;
  throw unsupported(
    `Setting ${name} to undefined beside process.env`,
    "Leave it out to keep the node's value. To remove it, list the whole environment without process.env.",
  );
}

/** What the plugin has written to `process.env`. */
function assignedVariables(): Record<string, string> {
  const { NODE_ENV, ...others } = processEnv;
  return definedVariables(NODE_ENV === "production" ? others : processEnv);
}

export function programOptions({ cwd, env, stdio, shell }: ChildProcessOptions): LaunchOptions {
  if (env) checkUndefinedVariables(env);
  const awaitedOutput = (["stdout", "stderr"] as const).filter((_, index) => stdioMode(stdio, index + 1) === "pipe");
  const posix = shell === true || /(^|\/)sh$/.test(String(shell));

  return {
    env: definedVariables(env ?? assignedVariables()),
    ...(inheritsEnvironment(env ?? undefined) ? {} : { inheritEnv: false }),
    ...(cwd ? { directory: typeof cwd === "string" ? cwd : fileURLToPath(cwd) } : {}),
    awaitedOutput,
    posix,
  };
}

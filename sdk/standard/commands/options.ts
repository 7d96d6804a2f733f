// The options of `node:child_process`.
//
// A call is one invocation of a plugin function. A strict plugin has `strict: true` (../call.ts).

import type { ExecFileOptions, SpawnOptions } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { Call } from "../call.ts";
import { env as processEnv } from "../node/process.ts";
import { ignored, keepsEarlierBehaviour, type OptionTable, refused, reportUnsupported } from "../options.ts";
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
  shell: ignored(
    "Scripts run in sh or bash. Run another shell as a program.",
    (shell) => typeof shell === "boolean" || /^$|(^|\/)(ba)?sh$/.test(String(shell)),
  ),
  argv0: ignored("Run the program through a link of that name."),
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
 * was made from `process.env`. That shows in NODE_ENV, the only variable of a plugin's `process.env`. A plugin that is
 * not strict, or that runs on an older node, always inherits.
 */
function inheritsEnvironment(call: Call, env: object | undefined): boolean {
  if (env === undefined || "NODE_ENV" in env || call.isOnOlderNode) return true;
  return keepsEarlierBehaviour(
    "The option env of node:child_process replaces the environment in Node.js. To add to it, write { ...process.env, NAME: value }.",
  );
}

/** The variables that programs get from the node, and that `process.env` does not show. */
const NODE_VARIABLES = ["PATH", "HOME", "USER", "LOGNAME", "LANG", "LC_ALL", "TZ", "TMPDIR"];

/**
 * Reports a variable of the node that is undefined beside `process.env`. It is ambiguous: `HOME: undefined` removes the
 * variable and `HOME: process.env.HOME` keeps it, but both look the same here.
 */
function checkUndefinedVariables(env: Readonly<Record<string, unknown>>): void {
  const name = NODE_VARIABLES.find((variable) => variable in env && env[variable] === undefined);
  if (name === undefined || !("NODE_ENV" in env)) return;
  reportUnsupported(
    `Setting ${name} to undefined beside process.env`,
    "Leave it out to keep the node's value. To remove it, list the whole environment without process.env.",
  );
}

/** What the plugin has written to `process.env`. */
function assignedVariables(): Record<string, string> {
  const { NODE_ENV, ...others } = processEnv;
  return definedVariables(NODE_ENV === "production" ? others : processEnv);
}

/**
 * Whether scripts run in `sh` and output is read to its end, as in Node.js. That needs a strict plugin, and a node that
 * has those options.
 */
export function startsLikeNode(call: Call): boolean {
  return call.isStrict && !call.isOnOlderNode;
}

export function programOptions(call: Call, { cwd, env, stdio, shell }: ChildProcessOptions): LaunchOptions {
  if (env) checkUndefinedVariables(env);
  const awaitedOutput = (["stdout", "stderr"] as const).filter((_, index) => stdioMode(stdio, index + 1) === "pipe");
  const posix = shell === true || /(^|\/)sh$/.test(String(shell));

  return {
    env: definedVariables(env ?? (call.isStrict ? assignedVariables() : {})),
    ...(inheritsEnvironment(call, env ?? undefined) ? {} : { inheritEnv: false }),
    ...(cwd ? { directory: typeof cwd === "string" ? cwd : fileURLToPath(cwd) } : {}),
    ...(startsLikeNode(call) ? { awaitedOutput, posix } : {}),
  };
}

// The options of `node:child_process`.

import type { ExecFileOptions, SpawnOptions } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { ShellOptions } from "../../mod.ts";
import type { Call } from "../call.ts";
import { ignored, keepsEarlierBehaviour, type OptionTable, refused } from "../options.ts";
import { definedVariables } from "./launch.ts";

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
    "Scripts run in bash. Run another shell as a program.",
    (shell) => typeof shell === "boolean" || /^$|(^|\/)(ba)?sh$/.test(String(shell)),
  ),
  argv0: ignored("Run the program through a link of that name."),
  uid: BY_NAME,
  gid: BY_NAME,
  detached: refused("Use ctx.daemon.", [false]),
  // It concerns an IPC channel, which `stdio` refuses.
  serialization: "harmless",
  windowsHide: "harmless",
  windowsVerbatimArguments: "harmless",
};

/** `env` replaces the environment, unless it was made from `process.env`, whose one variable stands for that of the node. */
function inheritsEnvironment(call: Call, env: object | undefined): boolean {
  if (env === undefined || "NODE_ENV" in env || call.isOnOlderNode) return true;
  return keepsEarlierBehaviour(
    "The option env of node:child_process replaces the environment in Node.js. To add to it, write { ...process.env, NAME: value }.",
  );
}

export function programOptions(call: Call, { cwd, env }: ChildProcessOptions): ShellOptions {
  return {
    env: definedVariables(env ?? {}),
    ...(inheritsEnvironment(call, env ?? undefined) ? {} : { inheritEnv: false }),
    ...(cwd ? { directory: typeof cwd === "string" ? cwd : fileURLToPath(cwd) } : {}),
  };
}

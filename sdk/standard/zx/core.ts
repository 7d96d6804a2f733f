// `zx/core` for plugins: zx's exports, with the effectful ones bound to the running call.

import { resolve } from "node:path";
import { currentCall } from "../call.ts";
import { unavailable } from "../errors.ts";
import { bindDollar } from "./dollar.ts";
import { currentSettings } from "./settings.ts";

export { bus, chalk, Fail, log, os, ProcessOutput, ProcessPromise, path, quote, quotePowerShell } from "zx/core";
export { within } from "./settings.ts";

export const $ = bindDollar(() => {
  const call = currentCall("$");
  return { context: call.context, fail: (error) => call.fail(error) };
});

/** Assigning to it is like assigning to `$`. */
export const defaults = $;

/** Sets the working directory of commands and of `glob`, for the rest of the call or of the `within` block. */
export function cd(directory: { toString(): string }): void {
  const settings = currentSettings();
  const path = typeof directory === "string" ? directory : directory.toString().trim();
  settings.cwd = resolve("/", settings.cwd ?? "", path);
}

/** No effect: scripts run in bash already. */
export function useBash(): void {}

const lookUp = unavailable("which of zx", "Run the program: a missing one rejects with the code not-installed.");
const listProcesses = unavailable("ps of zx", "Use ctx.processes.");

export const which = Object.assign(lookUp, { sync: lookUp });
export const ps = { lookup: listProcesses, tree: listProcesses, kill: listProcesses };
export const kill = unavailable("kill of zx", "Use the method kill of a command, ctx.daemon or ctx.processes.");
export const usePowerShell = unavailable("usePowerShell of zx", "Scripts run in bash.");
export const usePwsh = unavailable("usePwsh of zx", "Scripts run in bash.");
export const syncProcessCwd = unavailable("syncProcessCwd of zx", "Use absolute paths.");
export const resolveDefaults = unavailable("resolveDefaults of zx", "Assign settings to $.");

// The checks that the `preflight` of most agents needs.

import type { Daemon, DaemonOptions } from "./context.ts";
import { AgentError } from "./errors.ts";
import type { FileReader } from "./files.ts";
import type { PreflightResult } from "./preflight-result.ts";

/** Runs the checks of a `preflight` in order, and returns the first result that is not "ready". */
export async function checkAll(...checks: readonly (() => Promise<PreflightResult>)[]): Promise<PreflightResult> {
  for (const check of checks) {
    const result = await check();
    if (result !== "ready") return result;
  }
  return "ready";
}

/**
 * For `preflight`: whether `daemon.start` with these arguments would find its program, interpreter, user, group and
 * directories. Starts nothing.
 */
export async function checkDaemon(
  { daemon }: { readonly daemon: Daemon },
  program: string,
  args: readonly string[] = [],
  options: DaemonOptions = {},
): Promise<PreflightResult> {
  return await daemon.check(program, args, options);
}

/** For `preflight`: whether a file or directory exists. Needs `permissions.read` for it, or for a file below it. */
export async function checkFile({ fs }: { readonly fs: FileReader }, path: string): Promise<PreflightResult> {
  return (await fs.stat(path)) === undefined ? { notReady: `${path} does not exist.`, cause: "file", path } : "ready";
}

/**
 * Throws an AgentError if the result is not ready, so that `start` can share a check with `preflight`. An unknown
 * result passes.
 */
export function requireReady(result: PreflightResult): void {
  if (result === "ready" || "unknown" in result) return;
  throw new AgentError(result.cause === "file" ? "not-installed" : "generic", result.notReady);
}

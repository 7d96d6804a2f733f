// Keeps the logs of a cluster that is being removed, for the analysis of a failed test.

import { cpSync, existsSync } from "node:fs";
import { basename, join, relative } from "node:path";

/** Copies those of the paths below `directory` that exist to a subdirectory of SYSTOLE_TEST_LOGS, if that is set. */
export function keepLogs(directory: string, paths: readonly string[]): void {
  const target = process.env["SYSTOLE_TEST_LOGS"];
  if (!target) return;
  for (const path of paths.filter(existsSync))
    cpSync(path, join(target, basename(directory), relative(directory, path)));
}

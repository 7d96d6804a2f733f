// The type of `ctx.shell`, on which `$` and `node:child_process` are built. The SDK does not export it.

import type { Subprocess, SubprocessOptions } from "./streams.ts";

export interface ShellOptions extends SubprocessOptions {
  /** Runs the script in `/bin/sh`. */
  readonly posix?: boolean;
}

/** Runs a script in bash, or in sh where there is no bash. Needs `permissions.shell`, which allows anything. */
export type Shell = (script: string, options?: ShellOptions) => Promise<Subprocess>;

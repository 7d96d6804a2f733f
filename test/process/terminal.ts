// Runs a command on a pseudo-terminal, with `script` of util-linux.

import { execFile } from "node:child_process";
import { promisify } from "node:util";

/** Returns what the terminal receives, whatever the exit code. The terminal reports no size. */
export async function onTerminal(command: readonly string[], env: Readonly<Record<string, string>>): Promise<string> {
  const words = command.map((word) => `'${word.replaceAll("'", "'\\''")}'`);
  const line = `stty cols 0 rows 0 -onlcr; ${words.join(" ")}; true`;

  const { stdout } = await promisify(execFile)("script", ["-qec", line, "/dev/null"], {
    env: { PATH: process.env["PATH"], LANG: "C.UTF-8", TERM: "xterm", ...env },
  });
  return stdout;
}

// Starts a program through a shell that changes the directory, opens the log file, and replaces itself with the
// program. A spawn blocks its thread until the new process has loaded a program, so whatever may hang has to happen
// after that.

import { resolve } from "node:path";
import { readMemoryFile } from "../processes/memory-files.ts";
import { processFacts } from "../processes/proc.ts";
import type { ChildRequest } from "./child.ts";

const SHELL = "/bin/sh";
const ENTER = 'cd -P "$1" || exit 126; unset OLDPWD PWD; shift; exec "$@"';
const REDIRECT = 'exec >>"$1" 2>&1; shift';

/** The program keeps the shell's pid, mark and session. */
export function indirectStart(request: ChildRequest): ChildRequest {
  const common = { file: SHELL, directory: "/" };
  const command = [resolve(request.directory), request.file, ...request.args];
  if (request.role === "program" || typeof request.output === "number")
    return { ...request, ...common, args: ["-c", ENTER, "sh", ...command] };

  return { ...request, ...common, args: ["-c", `${REDIRECT}; ${ENTER}`, "sh", request.output, ...command] };
}

/**
 * Whether the shell may still need the log file under that name. The command line is empty while a program is being
 * loaded.
 */
export async function isStartingIndirectly(pid: number, output: string): Promise<boolean> {
  const command = await readMemoryFile(pid, "cmdline");
  return command === "" ? processFacts(pid)?.ended === false : command.includes(`\0${output}\0`);
}

// Starts a program through a shell that enters its control group, opens the log file, changes the directory, and
// replaces itself with the program. There are two reasons. The program cannot fork before it is in its group. And a
// spawn blocks the node's thread until the new process has loaded a program, so the steps that may hang are left to the
// shell.

import { resolve } from "node:path";
import { ownFacts } from "../files/resource-files.ts";
import { readMemoryFile } from "../processes/memory-files.ts";
import { processFacts } from "../processes/proc.ts";
import type { ChildRequest } from "./child.ts";

const SHELL = "/bin/sh";
const BASH = "/bin/bash";
const SHELL_NAME = /^[A-Za-z_]\w*$/;

const REDIRECT = 'exec >>"$1" 2>&1; shift';
const JOIN = 'echo 0 >"$1/cgroup.procs" || exit 126; shift';
const ENTER = 'cd -P "$1" || exit 126; unset OLDPWD PWD; shift; exec "$@"';

/** dash drops variables with names such as `node.name`. bash keeps them, and with these flags reads no startup file. */
function shellFor({ env }: ChildRequest): readonly [string, ...string[]] {
  const needsBash = Object.keys(env).some((name) => !SHELL_NAME.test(name)) && ownFacts(BASH) !== undefined;
  return needsBash ? [BASH, "--norc", "-p"] : [SHELL];
}

/**
 * Wraps a request in the shell. `group` is the directory of the control group. The program keeps the shell's pid, its
 * session and its mark (processes/marks.ts).
 */
export function indirectStart(request: ChildRequest, group?: string): ChildRequest {
  const steps: (readonly [script: string, argument: string])[] = [];
  if (request.role === "service" && typeof request.output === "string") steps.push([REDIRECT, request.output]);
  if (group !== undefined) steps.push([JOIN, group]);
  steps.push([ENTER, resolve(request.directory)]);

  const [file, ...flags] = shellFor(request);
  const script = steps.map(([step]) => step).join("; ");
  const words = [...steps.map(([, argument]) => argument), request.file, ...request.args];
  return { ...request, file, directory: "/", args: [...flags, "-c", script, "sh", ...words] };
}

/**
 * Whether the process may still be the shell, which has yet to open the log file `output` by that name. The command
 * line is empty while a program is being loaded.
 */
export async function isStartingIndirectly(pid: number, output: string): Promise<boolean> {
  const command = await readMemoryFile(pid, "cmdline");
  return command === "" ? processFacts(pid)?.ended === false : command.includes(`\0${output}\0`);
}

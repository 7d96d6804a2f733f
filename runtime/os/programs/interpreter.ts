// Finds scripts whose first line keeps them from starting. Linux reports a missing interpreter as if the script were
// missing, and `env` only by an exit code.
//
// Source: execve(2), "Interpreter scripts".

import { basename, resolve } from "node:path";
import { oneLine } from "../../model/one-line.ts";
import { systemCode } from "../errors.ts";
import { fileCall, isForeign, readOwnFile, visibleFacts } from "../files/resource-files.ts";
import {
  ANYBODY_MAY_EXECUTE,
  findProgram,
  MAX_INTERPRETERS,
  type ProgramSearch,
  SHEBANG_BYTES,
} from "./find-program.ts";

const FIRST_LINE = /^#![ \t]*([^ \t\r\n]+)[ \t]*([^\r\n]*)(\r?)/;
/**
 * The shells, which fail on a carriage return anywhere. Other interpreters, such as `perl -w`, ignore it after an
 * option.
 */
const SHELL = /^(?:ba|da|k|z)?sh$/;
/**
 * An argument of `env` that is just a program's name. With options or variables, `env` may find its program elsewhere.
 */
const PLAIN_NAME = /^[\w/][\w./+-]*$/;

/**
 * Why the program is a script that cannot start, as sentences. Undefined otherwise, also if that cannot be found out:
 * the start reports the rest.
 */
export async function interpreterProblem(search: ProgramSearch): Promise<string | undefined> {
  try {
    const script = await findProgram(search);
    return script === undefined ? undefined : await problemOf(script, search, 1);
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return undefined;
  }
}

/** The name of the program that runs a script. Undefined for other files. */
export async function interpreterOf(file: string): Promise<string | undefined> {
  const [, named, rest = ""] = FIRST_LINE.exec(await headOf(file)) ?? [];
  if (named === undefined) return undefined;

  const argument = rest.split(/\s+/).find((word) => PLAIN_NAME.test(word));
  return basename(basename(named) === "env" ? (argument ?? named) : named);
}

/** Empty for a file that nobody may execute. */
async function headOf(file: string): Promise<string> {
  if ((((await visibleFacts(file))?.mode ?? 0) & ANYBODY_MAY_EXECUTE) === 0) return "";
  if (!isForeign(file)) return readOwnFile(file, SHEBANG_BYTES)?.toString() ?? "";
  return (await fileCall("readRange", file, 0, SHEBANG_BYTES)).toString();
}

async function problemOf(script: string, search: ProgramSearch, depth: number): Promise<string | undefined> {
  const [, named, rest = "", carriageReturn] = FIRST_LINE.exec(await headOf(script)) ?? [];
  if (named === undefined || depth > MAX_INTERPRETERS) return undefined;

  const argument = rest.trim();
  const isThroughEnv = basename(named) === "env" && PLAIN_NAME.test(argument);
  if (carriageReturn && (argument === "" || isThroughEnv || SHELL.test(basename(named))))
    return `The script ${script} has Windows line endings (CRLF), so its interpreter cannot run it. Convert it: sed -i 's/\\r$//' ${script}`;

  const program = isThroughEnv ? argument : resolve(search.directory, named);
  const interpreter = await findProgram({ ...search, program });
  if (interpreter === undefined)
    return `The script ${script} needs the interpreter ${oneLine(program)}, which is not installed on this node: install it, or correct the script's first line.`;
  return await problemOf(interpreter, search, depth + 1);
}

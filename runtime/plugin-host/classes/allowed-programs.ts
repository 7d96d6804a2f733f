// Decides whether the node may run an installed agent or alert program. It must be in a directory that the node's
// configuration allows, and nothing in the CIB may choose the code that it runs.

import { isAbsolute, sep } from "node:path";
import { codeLoadingVariables } from "../../../sdk/grants/environment.ts";
import { systemCode } from "../../os/errors.ts";
import { fileCall } from "../../os/files/resource-files.ts";
import { ANYBODY_MAY_EXECUTE } from "../../os/programs/find-program.ts";
import { ResourceError } from "../plugin-error.ts";

/** A program that the CIB names. */
export interface WantedProgram {
  /** The id to use in messages. */
  readonly subject: string;
  readonly path: string;
  /** Environment variables from the CIB. */
  readonly settings: Readonly<Record<string, string>>;
}

export interface AllowedDirectories {
  readonly directories: readonly string[];
  /** A sentence for refusals: the allowed directories, and where they are configured. */
  readonly text: string;
}

const ANYBODY_MAY_WRITE = 0o002;

/** Resolves to the program's real path. Rejects with AgentError if it may not run. */
export async function allowedProgram(
  wanted: WantedProgram,
  { directories, text }: AllowedDirectories,
): Promise<string> {
  const { subject, path, settings } = wanted;
  const refuse = (what: string) => new ResourceError("privileges", subject, `the program ${path} ${what}`);

  if (!isAbsolute(path)) throw refuse(`is not an absolute path. ${text}`);
  const real = await realPath(path);
  if (real === undefined)
    throw new ResourceError("not-installed", subject, `there is no program ${path} on this node.`);
  const allowed = await Promise.all(directories.map(realPath));
  if (!allowed.some((directory) => directory !== undefined && real.startsWith(directory + sep)))
    throw refuse(`is not in an allowed directory. ${text}`);

  const file = await fileCall("stat", real);
  if (file.type !== "file" || (file.mode & ANYBODY_MAY_EXECUTE) === 0)
    throw refuse("is not an executable file. Make it executable (chmod 755).");
  if ((file.mode & ANYBODY_MAY_WRITE) !== 0)
    throw refuse("is world-writable, so it is not run. Remove that permission (chmod o-w).");

  const [steering] = codeLoadingVariables(settings);
  if (steering !== undefined) {
    const name = steering.slice(0, steering.indexOf("="));
    const reason = `the instance attribute ${name} would decide which code ${path} runs, or is not the name of a variable.`;
    throw new ResourceError("arguments", subject, reason);
  }

  return real;
}

async function realPath(path: string): Promise<string | undefined> {
  try {
    return await fileCall("realpath", path);
  } catch (error) {
    if (["ENOENT", "ENOTDIR", "EACCES", "ELOOP"].includes(systemCode(error))) return undefined;
    throw error;
  }
}

// Which programs of others a node starts itself, for agents that exist already: today the alert agents of Pacemaker. A program lies in a folder
// that the node's configuration allows, and nothing that stands in the CIB decides which code it runs. `runCommand` (run.ts) then
// starts it without a shell, in a process group of its own, until the call's deadline, with a bound on what it prints.

import { realpath, stat } from "node:fs/promises";
import { isAbsolute, sep } from "node:path";
import { steeringVariables } from "../../../sdk/grants/steering.ts";
import { AgentError } from "../../../sdk/mod.ts";
import { systemCode } from "../../os/errors.ts";

/** A program that the CIB names. */
export interface WantedProgram {
  /** Id of what names it, for messages. */
  readonly subject: string;
  readonly path: string;
  /** What the CIB puts into its environment. */
  readonly settings: Readonly<Record<string, string>>;
}

/** Where such programs may lie. */
export interface AllowedFolders {
  readonly folders: readonly string[];
  /** A sentence for who is refused: which folders these are, and where they are configured. */
  readonly text: string;
}

const ANYBODY_MAY_WRITE = 0o002;
const ANYBODY_MAY_EXECUTE = 0o111;

/** The path of the program itself, behind all links. Rejects with an AgentError that says why it may not run. */
export async function allowedProgram(wanted: WantedProgram, { folders, text }: AllowedFolders): Promise<string> {
  const { subject, path, settings } = wanted;
  const refuse = (what: string): AgentError => new AgentError("privileges", `${subject}: the program ${path} ${what}`);
  if (!isAbsolute(path)) throw refuse(`is no absolute path. ${text}`);
  const real = await realPath(path);
  if (real === undefined)
    throw new AgentError("not-installed", `${subject}: there is no program ${path} on this node.`);
  const allowed = await Promise.all(folders.map(realPath));
  if (!allowed.some((folder) => folder !== undefined && real.startsWith(folder + sep)))
    throw refuse(`is in none of the folders that are allowed. ${text}`);
  const file = await stat(real);
  if (!file.isFile() || (file.mode & ANYBODY_MAY_EXECUTE) === 0)
    throw refuse("is no file that can be executed. Make it executable (chmod 755).");
  if ((file.mode & ANYBODY_MAY_WRITE) !== 0)
    throw refuse("can be changed by everybody, so it is not run. Take that right away (chmod o-w).");
  const [steering] = steeringVariables(settings);
  if (steering !== undefined) {
    const name = steering.slice(0, steering.indexOf("="));
    const reason = `${subject}: the instance attribute ${name} would decide which code ${path} runs, or is not the name of a variable.`;
    throw new AgentError("arguments", reason);
  }
  return real;
}

async function realPath(path: string): Promise<string | undefined> {
  try {
    return await realpath(path);
  } catch (error) {
    if (["ENOENT", "ENOTDIR", "EACCES", "ELOOP"].includes(systemCode(error))) return undefined;
    throw error;
  }
}

// The environment variables by which Pacemaker's tools choose a CIB and a user.

import { homedir, userInfo } from "node:os";
import { join } from "node:path";
import type { ProcessContext } from "../context.ts";
import { ToolError } from "../exit-codes.ts";

type Environment = ProcessContext["env"];

/** The users to whom Pacemaker applies no ACLs. */
const PRIVILEGED = ["root", "hacluster"];
const SHADOW_DIRECTORY = "/var/lib/pacemaker/cib";

function userName(): string {
  try {
    return userInfo().username;
  } catch {
    // The user has no entry in the password database.
    return "";
  }
}

/** The file of a shadow CIB. crmsh looks for it at the same path. */
export function shadowPath(name: string, env: Environment): string {
  const directory =
    env["CIB_shadow_dir"] || (PRIVILEGED.includes(userName()) ? SHADOW_DIRECTORY : join(homedir(), ".cib"));
  return `${directory}/shadow.${name}`;
}

/** The file that the tools work on; undefined if they work on the running cluster. */
export function cibFileOf(env: Environment): string | undefined {
  const shadow = env["CIB_shadow"];
  return shadow ? shadowPath(shadow, env) : env["CIB_file"] || undefined;
}

/** @throws ToolError if the caller means another cluster, or another user's rights */
export function requireLocalAccess(env: Environment): void {
  if (env["CIB_port"])
    throw new ToolError(
      "disconnected",
      "CIB_port is set, but Systole has no remote CIB port. Run the command on a node of that cluster, without CIB_port.",
    );
  const user = env["CIB_user"];
  if (user && !PRIVILEGED.includes(user) && user !== userName())
    throw new ToolError(
      "insufficientPrivileges",
      `CIB_user is ${user}, but a command always has the ACLs of the user who runs it. Run the command as ${user}, without CIB_user.`,
    );
}

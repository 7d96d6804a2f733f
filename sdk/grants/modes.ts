// File modes that a plugin may set, on a node and in the fake world.

import { AgentError } from "../errors.ts";

/** The defaults: only the node's user has access. */
export const FILE_MODE = 0o600;
export const DIRECTORY_MODE = 0o700;

/** Throws AgentError for setuid, setgid, sticky and invalid modes. */
export function checkMode(mode: number, path: string): number {
  if (Number.isInteger(mode) && mode >= 0 && mode <= 0o777) return mode;
  throw new AgentError(
    "arguments",
    `The mode 0o${mode.toString(8)} for ${path} is refused. Use permission bits up to 0o777: a plugin cannot set setuid, setgid or sticky.`,
    { systemCode: "EPERM" },
  );
}

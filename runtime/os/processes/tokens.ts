// A token is a unique string that identifies the descendants of a daemon or an operation, even outside its control
// group. They inherit it as the name of an open file: `su -` clears the environment and the limits, but leaves
// descriptors open.

import { closeSync } from "node:fs";
import { createMemoryFile } from "../native.ts";
import { procLink } from "./proc.ts";

/** A daemon has its token in this environment variable too. */
export const TOKEN_NAME = "SYSTOLE_DAEMON";
/**
 * The variables of a process with a token. LVM's commands would otherwise warn of the open file on their error output,
 * which scripts read.
 */
export const TOKEN_ENVIRONMENT = { LVM_SUPPRESS_FD_WARNINGS: "1" };

/**
 * The token's descriptor: above those that scripts redirect, and still within the kernel's smallest table of
 * descriptors.
 */
const TOKEN_DESCRIPTOR = 63;
const FILE_PREFIX = "systole-token-";
const TOKEN_LINK = new RegExp(`^/memfd:${FILE_PREFIX}(\\S+)`);

type Descriptors = readonly ("ignore" | "pipe" | number)[];

/** Calls `start` with the standard descriptors, and that of the token. */
export function startWithToken<Started>(
  token: string | undefined,
  standard: Descriptors,
  start: (descriptors: Descriptors) => Started,
): Started {
  const file = token === undefined ? undefined : createMemoryFile(FILE_PREFIX + token);
  if (file === undefined) return start(standard);

  try {
    return start([...standard, ...Array<"ignore">(TOKEN_DESCRIPTOR - standard.length).fill("ignore"), file]);
  } finally {
    closeSync(file);
  }
}

/** Undefined if the process has closed the file, or may not be inspected. */
export function tokenInDescriptor(pid: number): string | undefined {
  return TOKEN_LINK.exec(procLink(`${pid}/fd/${TOKEN_DESCRIPTOR}`) ?? "")?.[1];
}

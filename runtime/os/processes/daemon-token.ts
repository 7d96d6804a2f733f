// A daemon's token identifies its descendants outside its control group. They inherit it twice: as an environment
// variable, and as the name of an open file. `su -` clears the environment, but leaves descriptors open.

import { closeSync } from "node:fs";
import { createMemoryFile } from "../native.ts";
import { procLink } from "./proc.ts";

export const TOKEN_NAME = "SYSTOLE_DAEMON";
/** Above those that scripts redirect, and still within the kernel's smallest table of descriptors. */
const TOKEN_DESCRIPTOR = 63;
const TOKEN_LINK = new RegExp(`^/memfd:${TOKEN_NAME}=(\\S+)`);

type Descriptors = readonly ("ignore" | number)[];

/** Calls `start` with the standard descriptors, and that of the token. Without native calls, there is none. */
export function startWithToken<Started>(
  token: string | undefined,
  standard: Descriptors,
  start: (descriptors: Descriptors) => Started,
): Started {
  const file = token === undefined ? undefined : createMemoryFile(`${TOKEN_NAME}=${token}`);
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

// Names a group for the message of a command. It is apart from system-names.ts, which would load far more into every
// command.

import { execFileSync } from "node:child_process";
import { tryOrUndefined } from "./best-effort.ts";

/** A directory server that is down must not hold up a command. */
const LOOKUP_TIMEOUT_MS = 3_000;

/** Falls back to the number. Blocks, so it is for commands, not for nodes. */
export function groupName(id: number): string {
  const options = { encoding: "utf8", timeout: LOOKUP_TIMEOUT_MS } as const;
  return tryOrUndefined(() => execFileSync("getent", ["group", `${id}`], options))?.split(":")[0] || `${id}`;
}

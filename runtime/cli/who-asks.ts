// The caller of a command, as the history and the events name it.

import { hostname } from "node:os";
import { thisUser } from "../client/caller.ts";
import type { CliIo } from "./io.ts";

/** User and machine; behind sudo the one who called it. */
export function whoAsks(io: CliIo): string {
  const caller = io.env["SUDO_USER"];
  return caller ? `${caller}@${hostname()}` : thisUser();
}

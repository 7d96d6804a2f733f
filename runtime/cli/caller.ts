// Identifies the caller of a command for the history and the events.

import { hostname } from "node:os";
import { thisUser } from "../client/caller.ts";
import type { CliIo } from "./io.ts";

/** `user@host`. Under sudo, the user who invoked it. */
export function callerOf(io: CliIo): string {
  const caller = io.env["SUDO_USER"];
  return caller ? `${caller}@${hostname()}` : thisUser();
}

// Stores why a node refused to run in a file beside its control socket, so that clients can show the reason.

import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { tryOrUndefined } from "./best-effort.ts";

const MAX_CHARACTERS = 4_096;

function fileBeside(socket: string): string {
  return `${socket}.last-words`;
}

/** Do not call after a disk failure: the write could block the exit, and the peers rely on this node's silence. */
export function saveExitReason(socket: string, text: string): void {
  try {
    writeFileSync(fileBeside(socket), text.slice(0, MAX_CHARACTERS), { mode: 0o600 });
  } catch {
    // The log has it too.
  }
}

export function clearExitReason(socket: string): void {
  rmSync(fileBeside(socket), { force: true });
}

/** Undefined if there is none, or it is unreadable. */
export function readExitReason(socket: string): string | undefined {
  return tryOrUndefined(() => readFileSync(fileBeside(socket), "utf8").slice(0, MAX_CHARACTERS));
}

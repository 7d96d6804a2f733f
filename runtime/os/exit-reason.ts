// Stores why a node refused to run in a file beside its control socket, so that clients can show the reason.

import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tryOrUndefined } from "./best-effort.ts";

const MAX_CHARACTERS = 4_096;

function fileBeside(socket: string): string {
  return `${socket}.last-words`;
}

/** The path of an empty file whose existence says that the node was removed from its cluster. */
function removalMark(socket: string): string {
  return `${socket}.removed`;
}

/**
 * `isRemoved`: the node was removed from its cluster. Do not call this after a disk failure: the write could block the
 * exit, and the peers rely on this node's silence.
 */
export function saveExitReason(socket: string, text: string, isRemoved = false): void {
  try {
    if (isRemoved) writeFileSync(removalMark(socket), "", { mode: 0o600 });
    writeFileSync(fileBeside(socket), text.slice(0, MAX_CHARACTERS), { mode: 0o600 });
  } catch {
    // The log has it too.
  }
}

export function clearExitReason(socket: string): void {
  for (const file of [removalMark(socket), fileBeside(socket)]) rmSync(file, { force: true });
}

/** Whether the last node has exited because it was removed from its cluster, or replaced. */
export function wasRemoved(socket: string): boolean {
  // Both files must exist: a mark without a reason is left over from an earlier release.
  return existsSync(removalMark(socket)) && existsSync(fileBeside(socket));
}

/** Undefined if there is none, or it is unreadable. */
export function readExitReason(socket: string): string | undefined {
  return tryOrUndefined(() => readFileSync(fileBeside(socket), "utf8").slice(0, MAX_CHARACTERS));
}

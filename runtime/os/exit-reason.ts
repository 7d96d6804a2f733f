// Why a node that was refused is not running: it leaves its last words beside its control socket, for whoever asks there.

import { readFileSync, rmSync, writeFileSync } from "node:fs";

const MAX_CHARACTERS = 4_096;

function fileBeside(socket: string): string {
  return `${socket}.last-words`;
}

/** Leaves them. Not for a node that ends because of a disk: writing could hold it up, and its peers count on its silence. */
export function leaveLastWords(socket: string, text: string): void {
  try {
    writeFileSync(fileBeside(socket), text.slice(0, MAX_CHARACTERS), { mode: 0o600 });
  } catch {
    // The log has them, too.
  }
}

/** A node runs here again. */
export function forgetLastWords(socket: string): void {
  rmSync(fileBeside(socket), { force: true });
}

/** What was left; undefined when nothing was, or it cannot be read. */
export function lastWords(socket: string): string | undefined {
  try {
    return readFileSync(fileBeside(socket), "utf8").slice(0, MAX_CHARACTERS);
  } catch {
    return undefined;
  }
}

// Writes a file anew as a whole: whoever reads it, also after a power cut, finds the old text or the new one.

import {
  closeSync,
  fchmodSync,
  fchownSync,
  fsyncSync,
  openSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname } from "node:path";

/** Owner and mode stay. A link stays a link. The file exists. */
export function replaceFile(path: string, text: string): void {
  const { real, next } = writeBeside(path, text);
  renameSync(next, real);
  syncFolder(dirname(real));
}

/**
 * Whether there is room for the text, and the right to write it. Leaves the file as it is.
 * @throws the system's error if not.
 */
export function tryReplacing(path: string, text: string): void {
  rmSync(writeBeside(path, text).next);
}

function writeBeside(path: string, text: string): { readonly real: string; readonly next: string } {
  const real = realpathSync(path);
  const { mode, uid, gid } = statSync(real);
  const next = `${real}.new`;
  // What an earlier attempt has left may have another owner.
  rmSync(next, { force: true });
  const file = openSync(next, "wx", 0o600);
  try {
    // Not writeSync, which writes a part of it where the disk gets full, and says nothing.
    writeFileSync(file, text);
    fchownSync(file, uid, gid);
    fchmodSync(file, mode & 0o777);
    fsyncSync(file);
  } catch (error) {
    rmSync(next, { force: true });
    throw error;
  } finally {
    closeSync(file);
  }
  return { real, next };
}

/** What was renamed or removed in it is so after a power cut, too. */
export function syncFolder(path: string): void {
  const folder = openSync(path, "r");
  try {
    fsyncSync(folder);
  } finally {
    closeSync(folder);
  }
}

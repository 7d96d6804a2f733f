// Atomic file writes (write, then rename): a reader finds the old content or the new, never a part.

import { randomUUID } from "node:crypto";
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

export interface AtomicWriteOptions {
  /** Subject to the umask. Default: 0o666. */
  readonly mode?: number;
  /** Syncs the file and its directory, so that the write survives a power cut. */
  readonly durable?: boolean;
  /** Several processes or threads may write this path at once. Uses a unique temporary name instead of `<path>.new`. */
  readonly concurrent?: boolean;
  /** Copies the owner and mode of the existing file, and writes through a symbolic link. */
  readonly preserve?: boolean;
}

/** Creates or replaces a file. On failure it throws the system error and leaves no temporary file. */
export function writeFileAtomic(path: string, data: string | Uint8Array, options: AtomicWriteOptions = {}): void {
  withTemporary(path, data, options, (temporary, target) => {
    renameSync(temporary, target);
    if (options.durable) syncDirectory(dirname(target));
  });
}

/** Dry run of `writeFileAtomic`: throws if space or permission is lacking, and leaves the file unchanged. */
export function checkWritable(path: string, data: string | Uint8Array, options: AtomicWriteOptions = {}): void {
  withTemporary(path, data, options, (temporary) => rmSync(temporary));
}

function withTemporary(
  path: string,
  data: string | Uint8Array,
  { mode = 0o666, durable, concurrent, preserve }: AtomicWriteOptions,
  finish: (temporary: string, target: string) => void,
): void {
  const target = preserve ? realpathSync(path) : path;
  const existing = preserve ? statSync(target) : undefined;
  const temporary = concurrent ? `${target}.${randomUUID()}.new` : `${target}.new`;

  // A leftover of an earlier attempt may have another owner or mode.
  rmSync(temporary, { force: true });
  const file = openSync(temporary, "wx", preserve ? 0o600 : mode);
  try {
    try {
      // Not writeSync, which silently writes only a part when the disk fills up.
      writeFileSync(file, data);
      if (existing !== undefined) {
        fchownSync(file, existing.uid, existing.gid);
        fchmodSync(file, existing.mode & 0o777);
      }
      if (durable) fsyncSync(file);
    } finally {
      closeSync(file);
    }
    finish(temporary, target);
  } catch (error) {
    rmSync(temporary, { force: true });
    throw error;
  }
}

/** Makes renames and removals in the directory survive a power cut. */
export function syncDirectory(path: string): void {
  const directory = openSync(path, "r");
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}

// The file operations of the store, as an interface: tests substitute a disk that loses unsynced writes. All paths are
// absolute.

import { constants, promises as fs } from "node:fs";
import { dirname } from "node:path";
import { SystoleError, systemCode } from "../../os/errors.ts";

const FILE_MODE = 0o600;
const DIRECTORY_MODE = 0o700;
export const TEMPORARY_SUFFIX = ".new";

export interface StoreFile {
  /** Writes all bytes. */
  write(bytes: Uint8Array, position: number): Promise<void>;
  truncate(length: number): Promise<void>;
  /** fdatasync. */
  sync(): Promise<void>;
  close(): Promise<void>;
}

/** Every failure is a SystoleError. */
export interface StoreFiles {
  /** Like `mkdir -p`. */
  makeDirectory(path: string): Promise<void>;
  /** Sorted. */
  list(path: string): Promise<string[]>;
  read(path: string): Promise<Uint8Array>;
  /** Opens for writing. Creates a missing file, and truncates it if `fresh` is set. */
  open(path: string, fresh: boolean): Promise<StoreFile>;
  rename(from: string, to: string): Promise<void>;
  remove(path: string): Promise<void>;
  /** Makes creations, renames and removals in the directory durable. */
  syncDirectory(path: string): Promise<void>;
}

export const realFiles: StoreFiles = {
  makeDirectory: (path) => withDiskErrors(path, () => makeDirectory(path)),
  list: (path) => withDiskErrors(path, async () => (await fs.readdir(path)).sort()),
  read: (path) => withDiskErrors(path, () => fs.readFile(path)),
  open: (path, fresh) =>
    withDiskErrors(path, async () => {
      const flags = constants.O_RDWR | constants.O_CREAT | (fresh ? constants.O_TRUNC : 0);
      return wrap(path, await fs.open(path, flags, FILE_MODE));
    }),
  rename: (from, to) => withDiskErrors(from, () => fs.rename(from, to)),
  remove: (path) => withDiskErrors(path, () => fs.rm(path, { force: true })),
  syncDirectory: (path) => withDiskErrors(path, () => syncDirectory(path)),
};

/** A new directory is durable only once its parent has been synced. */
async function makeDirectory(path: string): Promise<void> {
  const first = await fs.mkdir(path, { recursive: true, mode: DIRECTORY_MODE });
  if (first !== undefined) {
    for (let createdPath = path; createdPath.length >= first.length; createdPath = dirname(createdPath))
      await syncDirectory(dirname(createdPath));
  }
}

async function syncDirectory(path: string): Promise<void> {
  const handle = await fs.open(path, constants.O_RDONLY | constants.O_DIRECTORY);
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

function wrap(path: string, handle: fs.FileHandle): StoreFile {
  return {
    write: (bytes, position) =>
      withDiskErrors(path, async () => {
        let done = 0;
        while (done < bytes.length) {
          const { bytesWritten } = await handle.write(bytes, done, bytes.length - done, position + done);
          done += bytesWritten;
        }
      }),
    truncate: (length) => withDiskErrors(path, () => handle.truncate(length)),
    sync: () => withDiskErrors(path, () => handle.datasync()),
    close: () => withDiskErrors(path, () => handle.close()),
  };
}

async function withDiskErrors<T>(path: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw diskError(path, error);
  }
}

/** Translates a file system error for the operator. */
export function diskError(path: string, error: unknown): SystoleError {
  if (error instanceof SystoleError) return error;
  const code = systemCode(error);
  const cause = { cause: error };
  if (code === "ENOSPC" || code === "EDQUOT") {
    const text = `No space is left on the disk of ${path}, so changes cannot be stored and this node stops. Free some space, then start it again.`;
    return new SystoleError("disk-full", text, cause);
  }
  if (code === "EROFS") {
    const text = `${path} is on a file system that is mounted read-only, so changes cannot be stored. Mount it writable (a disk error often is the cause: see the kernel's log), then start this node again.`;
    return new SystoleError("disk-read-only", text, cause);
  }
  if (code === "EACCES" || code === "EPERM") {
    const text = `${path} may not be written by the user that runs this node. Make that user the owner of the directory, or name another stateDirectory.`;
    return new SystoleError("directory-permission", text, cause);
  }
  if (code === "ENOTDIR" || code === "EEXIST") {
    const text = `${path} cannot be a directory: there is a file in its place. Name another stateDirectory, or move the file away.`;
    return new SystoleError("directory-unwritable", text, cause);
  }
  const text = `The disk failed at ${path} (${code || String(error)}), so changes cannot be stored and this node stops. Check the disk, then start this node again.`;
  return new SystoleError("disk-failed", text, cause);
}

/** The system's error behind a `diskError`, whose own message says that the node stops. */
export function systemCause(error: unknown): unknown {
  return error instanceof Error && error.cause !== undefined ? error.cause : error;
}

/** Replaces a file atomically and durably. A failure may leave the temporary file behind. */
export async function saveJson(files: StoreFiles, path: string, content: object): Promise<void> {
  const file = await files.open(path + TEMPORARY_SUFFIX, true);
  try {
    await file.write(new TextEncoder().encode(`${JSON.stringify(content)}\n`), 0);
    await file.sync();
  } finally {
    await file.close();
  }

  await files.rename(path + TEMPORARY_SUFFIX, path);
  await files.syncDirectory(dirname(path));
}

// The capabilities of `ctx.fs`: text, bytes, directories and modes.

import type { FileType, SystemChanges, SystemFlushes, SystemReads } from "./system-calls.ts";

/** An entry of a directory. */
export interface DirectoryEntry {
  readonly name: string;
  readonly type: FileType;
}

/** The other fields of stat(2), as decimal numbers, because they can exceed 2^53. */
export type FileDetails = Readonly<
  Record<
    "dev" | "ino" | "nlink" | "rdev" | "blksize" | "blocks" | "atimeNs" | "mtimeNs" | "ctimeNs" | "birthtimeNs",
    string
  >
>;

/** The owner and the group of a file, each by name or number. What is absent stays as it is. */
export interface FileOwner {
  readonly user?: string | number;
  readonly group?: string | number;
}

/** The metadata of a file. */
export interface FileStatus {
  readonly type: FileType;
  readonly sizeBytes: number;
  /** The permission bits, such as 0o644. */
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  /** In `Date.now()` time. */
  readonly modifiedAtMs: number;
  /** Always present on a node; optional in fakes. */
  readonly details?: FileDetails;
}

/** Under `permissions.read`. A missing file or directory is `undefined`; any other error rejects with AgentError. */
export interface FileReader extends SystemReads {
  /** The file as UTF-8 text, at most 1 MiB. */
  readText(path: string): Promise<string | undefined>;
  /** At most 1 MiB. */
  readBytes(path: string): Promise<Uint8Array | undefined>;
  /**
   * Sorted by name. Needs a grant for the directory's content, and lists only readable entries and their parent
   * directories.
   */
  list(path: string): Promise<readonly DirectoryEntry[] | undefined>;
  /** With `followLinks: false`, describes a symbolic link itself. */
  stat(path: string, options?: { readonly followLinks?: boolean }): Promise<FileStatus | undefined>;
}

/** Options for writing a file. */
export interface WriteOptions {
  /** Permission bits up to 0o777: setuid, setgid and sticky are refused. Default 0o600. */
  readonly mode?: number;
  /** Appends to the file, or creates it, instead of replacing it atomically. An existing file keeps its mode. */
  readonly append?: boolean;
  /** Rejects with the system code `EEXIST` if the file exists. */
  readonly exclusive?: boolean;
  /**
   * An existing file keeps its owner, group and mode, without setuid, setgid and sticky; `mode` is for a new file only.
   * A symbolic link is followed or refused, never replaced. A file that cannot be replaced atomically, as in
   * `/proc/sys`, is written in place.
   */
  readonly preserve?: boolean;
  /** Resolves only when the file and its name are on the disk. */
  readonly flush?: boolean;
  /**
   * A name that groups several appends to one file. An append rejects with `unimplemented` if the file is no longer the
   * one to which the previous append of the series wrote in this call, as after a rename.
   */
  readonly series?: string;
}

/** Under `permissions.write`. */
export interface FileWriter extends SystemFlushes, SystemChanges {
  /** By default, replaces the file atomically, with mode 0600. */
  writeText(path: string, text: string, options?: WriteOptions): Promise<void>;
  writeBytes(path: string, bytes: Uint8Array, options?: WriteOptions): Promise<void>;
  /** Removes the file; a missing one is no error. */
  remove(path: string): Promise<void>;
  /** Default mode 0o700. With `recursive`, creates missing parents and accepts an existing directory. */
  makeDirectory(path: string, options?: { readonly mode?: number; readonly recursive?: boolean }): Promise<void>;
  /** Removes an empty directory; a missing one is no error. */
  removeDirectory(path: string): Promise<void>;
  /** Renames a regular file. Both paths need the grant; if `to` is readable, `from` must be too. */
  rename(from: string, to: string): Promise<void>;
  /** Permission bits up to 0o777, of a regular file, or of a directory whose whole content may be written. */
  chmod(path: string, mode: number): Promise<void>;
  /** Changes the owner or group, of the same paths as `chmod`. */
  chown(path: string, owner: FileOwner): Promise<void>;
  /** Like `remove` or `removeDirectory`, but a missing one rejects with the system code `ENOENT`. */
  removeExisting(path: string, type: "file" | "directory"): Promise<void>;
}

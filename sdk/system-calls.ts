// The system calls of `ctx.fs`, which replace programs such as `stat`, `df` and `mv`. Like those programs, they follow
// symbolic links. So a plain path in `permissions` does not allow them: each needs a pattern that names its use, such
// as `"status /srv/**"`.

import { AgentError } from "./errors.ts";

/** The type of a directory entry. */
export type FileType = "file" | "directory" | "symlink" | "socket" | "fifo" | "block-device" | "character-device";

/** Options of every system call. */
export interface SystemCallOptions {
  /** Makes the call as this user, with the user's groups. Needs `permissions.user`. */
  readonly user?: string;
  /** After this time the call is given up, and rejects with the system code `ETIMEDOUT`. Default: the deadline. */
  readonly timeoutMs?: number;
}

/** Options of `status`. */
export interface StatusOptions extends SystemCallOptions {
  /** False describes a symbolic link itself. */
  readonly followLinks?: boolean;
  /** Accepts what the kernel has cached, so that a share need not respond. */
  readonly cached?: boolean;
}

/** The result of statx(2). */
export interface InodeStatus {
  readonly type: FileType;
  readonly sizeBytes: number;
  /** `MAJOR:MINOR` of its file system. */
  readonly device: string;
  /** A decimal number, because it can exceed 2^53. */
  readonly inode: string;
  /** `MAJOR:MINOR` of the device that a device file stands for. */
  readonly specialDevice: string;
  /** In `Date.now()` time, rounded down. */
  readonly modifiedAtMs: number;
  /** The same; 0 if the file system records no birth time. */
  readonly bornAtMs: number;
}

/** The size of a file, or of a directory with all that is below it. */
export interface TreeSize {
  readonly sizeBytes: number;
  /** On the disk. */
  readonly allocatedBytes: number;
}

/** A part of a file, at most 1 MiB. */
export interface ByteRange {
  /** A negative one counts from the end. */
  readonly position: number;
  readonly length: number;
}

/** An error that `probeWrites` has met. */
export interface ProbeFailure {
  readonly path: string;
  readonly step: "touch" | "flush";
  /** Such as `EIO`. */
  readonly systemCode: string;
}

/**
 * Under `permissions.read`: `"content PATTERN"` for `readRange`, `"status PATTERN"` for the others. An error of the
 * kernel rejects with an AgentError that has its `systemCode`.
 */
export interface SystemReads {
  /** Undefined for a missing file. */
  status(path: string, options?: StatusOptions): Promise<InodeStatus | undefined>;
  /**
   * The free space on the path's file system that an ordinary user may use. On a network share, the server has to
   * respond.
   */
  freeBytes(path: string, options?: SystemCallOptions): Promise<number>;
  /**
   * Whether the user has this access. The kernel decides, so groups, ACLs and read-only mounts count. False for a
   * missing file.
   */
  canAccess(path: string, access: "read" | "write", options?: SystemCallOptions): Promise<boolean>;
  /** The path with all symbolic links resolved. The path need not exist. */
  realPath(path: string, options?: SystemCallOptions): Promise<string>;
  /** The sorted names in a directory; undefined for a missing one. */
  listNames(path: string, options?: SystemCallOptions): Promise<readonly string[] | undefined>;
  /**
   * The size of a path and all that is below it. Follows no link at or below the path, and omits what it cannot read.
   * Undefined for a missing file.
   */
  treeSize(path: string, options?: SystemCallOptions): Promise<TreeSize | undefined>;
  /** Reads a part of a regular file. The result is shorter if the file ends first. Undefined for a missing file. */
  readRange(path: string, range: ByteRange, options?: SystemCallOptions): Promise<Uint8Array | undefined>;
}

/** Under `permissions.write`: `"flush PATTERN"`. */
export interface SystemFlushes {
  /** Writes one file or directory to its disk, with fsync(2). */
  flush(path: string, options?: SystemCallOptions): Promise<void>;
  /**
   * Tests whether disks take writes: sets the access time of each path, and flushes it. A probe that times out keeps
   * running, and the next call does not start another. That call rejects at once if the disk still hangs, and otherwise
   * returns the late result.
   */
  probeWrites(paths: readonly string[], options?: SystemCallOptions): Promise<readonly ProbeFailure[]>;
}

/** Options of `createDirectory`. */
export interface DirectoryOptions extends SystemCallOptions {
  /** Permission bits up to 0o777, whatever the umask. Default 0o700. */
  readonly mode?: number;
  /** The user who gets the directory. Needs `permissions.user`. */
  readonly owner?: string;
}

/** Options of `changeMode`: permission bits up to 0o777. */
export interface ModeChange extends SystemCallOptions {
  readonly add?: number;
  readonly remove?: number;
}

/**
 * The system calls that change files. Each needs an entry in `permissions.write` with the name of the call and a
 * pattern, as in `"unlink /srv/*.pid"`, or two patterns, as in `"move /srv/*.new -> /srv/*"`. The changes of an
 * operation are made one at a time. A change that is given up is killed, and later changes of the same paths wait until
 * it has ended.
 */
export interface SystemChanges {
  /** Creates an empty file. An existing one keeps its content. */
  createFile(path: string, options?: SystemCallOptions): Promise<void>;
  /** Creates a file or replaces its content in place, and flushes it. At most 1 MiB. */
  overwrite(path: string, text: string, options?: SystemCallOptions): Promise<void>;
  /** Rejects with the system code `EEXIST` if the path exists. */
  createDirectory(path: string, options?: DirectoryOptions): Promise<void>;
  /** Adds and removes permission bits, and keeps the others. */
  changeMode(path: string, change: ModeChange): Promise<void>;
  /** Removes anything but a directory. A missing file is no error. */
  unlink(path: string, options?: SystemCallOptions): Promise<void>;
  /** A missing directory is no error. */
  removeEmptyDirectory(path: string, options?: SystemCallOptions): Promise<void>;
  /** Removes a path and all that is below it, and follows no link there. A missing path is no error. */
  removeTree(path: string, options?: SystemCallOptions): Promise<void>;
  /** With rename(2): it is atomic, replaces `to`, and rejects with the system code `EXDEV` across file systems. */
  move(from: string, to: string, options?: SystemCallOptions): Promise<void>;
  /** Rejects with the system code `EEXIST` if `to` exists. */
  hardLink(from: string, to: string, options?: SystemCallOptions): Promise<void>;
  /** Makes `path` a link to the absolute `target`. Replaces anything but a directory atomically. */
  symbolicLink(target: string, path: string, options?: SystemCallOptions): Promise<void>;
  /** Copies the content and the mode of a file over `to`, and flushes it. */
  copyFile(from: string, to: string, options?: SystemCallOptions): Promise<void>;
  /**
   * Copies a path and all that is below it to the new path `to`, and flushes the copies. Keeps symbolic links, modes
   * and times, and as far as the user may set them, owners, ACLs and extended attributes. Hard links become separate
   * files.
   */
  copyTree(from: string, to: string, options?: SystemCallOptions): Promise<void>;
}

/** All system calls of `ctx.fs`. */
export type SystemCalls = SystemReads & SystemFlushes & SystemChanges;

/**
 * The system calls of `ctx.fs`, made as `user` if there is one. Those that a fake lacks reject with `unimplemented`.
 */
export function systemCalls({ fs }: { readonly fs: Partial<SystemCalls> }, user?: string): SystemCalls {
  const asUser = user === undefined ? {} : { user };
  const absent = (name: string): Promise<never> =>
    Promise.reject(new AgentError("unimplemented", `This ctx.fs has no ${name}.`));

  return {
    status: (path, options) => fs.status?.(path, { ...asUser, ...options }) ?? absent("status"),
    freeBytes: (path, options) => fs.freeBytes?.(path, { ...asUser, ...options }) ?? absent("freeBytes"),
    canAccess: (path, access, options) =>
      fs.canAccess?.(path, access, { ...asUser, ...options }) ?? absent("canAccess"),
    realPath: (path, options) => fs.realPath?.(path, { ...asUser, ...options }) ?? absent("realPath"),
    listNames: (path, options) => fs.listNames?.(path, { ...asUser, ...options }) ?? absent("listNames"),
    treeSize: (path, options) => fs.treeSize?.(path, { ...asUser, ...options }) ?? absent("treeSize"),
    readRange: (path, range, options) => fs.readRange?.(path, range, { ...asUser, ...options }) ?? absent("readRange"),
    flush: (path, options) => fs.flush?.(path, { ...asUser, ...options }) ?? absent("flush"),
    probeWrites: (paths, options) => fs.probeWrites?.(paths, { ...asUser, ...options }) ?? absent("probeWrites"),
    createFile: (path, options) => fs.createFile?.(path, { ...asUser, ...options }) ?? absent("createFile"),
    overwrite: (path, text, options) => fs.overwrite?.(path, text, { ...asUser, ...options }) ?? absent("overwrite"),
    createDirectory: (path, options) =>
      fs.createDirectory?.(path, { ...asUser, ...options }) ?? absent("createDirectory"),
    changeMode: (path, options) => fs.changeMode?.(path, { ...asUser, ...options }) ?? absent("changeMode"),
    unlink: (path, options) => fs.unlink?.(path, { ...asUser, ...options }) ?? absent("unlink"),
    removeEmptyDirectory: (path, options) =>
      fs.removeEmptyDirectory?.(path, { ...asUser, ...options }) ?? absent("removeEmptyDirectory"),
    removeTree: (path, options) => fs.removeTree?.(path, { ...asUser, ...options }) ?? absent("removeTree"),
    move: (from, to, options) => fs.move?.(from, to, { ...asUser, ...options }) ?? absent("move"),
    hardLink: (from, to, options) => fs.hardLink?.(from, to, { ...asUser, ...options }) ?? absent("hardLink"),
    symbolicLink: (target, path, options) =>
      fs.symbolicLink?.(target, path, { ...asUser, ...options }) ?? absent("symbolicLink"),
    copyFile: (from, to, options) => fs.copyFile?.(from, to, { ...asUser, ...options }) ?? absent("copyFile"),
    copyTree: (from, to, options) => fs.copyTree?.(from, to, { ...asUser, ...options }) ?? absent("copyTree"),
  };
}

// The system calls of `ctx.fs`: what programs such as `stat`, `df` and `sync` would be run for. They follow symbolic
// links, as those programs do, so each needs a pattern that begins with its use: `status`, `content` or `flush`.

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
  /** The space that an ordinary user may still use. The server of a share has to respond. */
  freeBytes(path: string, options?: SystemCallOptions): Promise<number>;
  /** Asks the kernel, which knows groups, ACLs and read-only mounts. False for a missing file. */
  canAccess(path: string, access: "read" | "write", options?: SystemCallOptions): Promise<boolean>;
  /** Without symbolic links. The path need not exist. */
  realPath(path: string, options?: SystemCallOptions): Promise<string>;
  /** The sorted names in a directory; undefined for a missing one. */
  listNames(path: string, options?: SystemCallOptions): Promise<readonly string[] | undefined>;
  /** Follows no link at or below the path, and omits what it cannot read. Undefined for a missing file. */
  treeSize(path: string, options?: SystemCallOptions): Promise<TreeSize | undefined>;
  /** Of a regular file, and shorter at its end. Undefined for a missing file. */
  readRange(path: string, range: ByteRange, options?: SystemCallOptions): Promise<Uint8Array | undefined>;
}

/** Under `permissions.write`: `"flush PATTERN"`. */
export interface SystemFlushes {
  /** Writes one file or directory to its disk, with fsync(2). */
  flush(path: string, options?: SystemCallOptions): Promise<void>;
  /**
   * Tests whether disks take writes: sets the access time of each path, and flushes it. A probe that times out goes on,
   * and stands in for the next: that rejects at once while the disk hangs, and else has the late result.
   */
  probeWrites(paths: readonly string[], options?: SystemCallOptions): Promise<readonly ProbeFailure[]>;
}

/** All system calls of `ctx.fs`. */
export type SystemCalls = SystemReads & SystemFlushes;

/** The system calls of `ctx.fs`, made as `user` if there is one. Those that a fake lacks reject with `unimplemented`. */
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
  };
}

// The file system calls that Node.js lacks. They run in libuv's threads, like its own.
//
// Source: statx(2), utimensat(2), mknod(2), xattr(7).

import { constants } from "node:fs";
import { getSystemErrorName } from "node:util";
import type { FileType, InodeStatus } from "../../../sdk/mod.ts";
import { tryOrUndefined } from "../best-effort.ts";
import { nativeCalls } from "../native-module.ts";

// Linux: fcntl.h, stat.h.
const AT_FDCWD = -100;
const AT_SYMLINK_NOFOLLOW = 0x100;
const AT_NO_AUTOMOUNT = 0x800;
const AT_STATX_DONT_SYNC = 0x4000;
const STATX_BASIC_STATS = 0x7ff;
const STATX_BTIME = 0x800;
const UTIME_NOW = 2 ** 30 - 1;
const UTIME_OMIT = 2 ** 30 - 2;
/** The limit of Linux for the list of a file's extended attributes, and for each value. */
const ATTRIBUTE_BYTES = 64 * 1024;
/** The size of struct statx, and the offsets in it. They are the same on every architecture. */
const STATX = {
  bytes: 256,
  mask: 0,
  mode: 28,
  inode: 32,
  size: 40,
  birth: 80,
  modified: 112,
  special: 128,
  device: 136,
};

const TYPES: ReadonlyMap<number, FileType> = new Map([
  [constants.S_IFREG, "file"],
  [constants.S_IFDIR, "directory"],
  [constants.S_IFLNK, "symlink"],
  [constants.S_IFSOCK, "socket"],
  [constants.S_IFIFO, "fifo"],
  [constants.S_IFBLK, "block-device"],
]);

type Done = (error: unknown, result: number) => void;

interface NativeCalls {
  readonly statx: (
    directory: number,
    path: string,
    flags: number,
    mask: number,
    status: Uint8Array,
    done: Done,
  ) => void;
  readonly setTimes: (directory: number, path: string, times: readonly number[], flags: number, done: Done) => void;
  readonly listAttributes: (path: Buffer, names: Buffer, size: number, done: Done) => void;
  readonly getAttribute: (path: Buffer, name: string, value: Buffer, size: number, done: Done) => void;
  readonly setAttribute: (path: Buffer, name: string, value: Buffer, size: number, flags: number, done: Done) => void;
  readonly removeAttribute: (path: Buffer, name: string, done: Done) => void;
  /** glibc has it from 2.33 on. */
  readonly mknod: ((path: Buffer, mode: number, device: number, done: Done) => void) | undefined;
  readonly errno: () => number;
}

export const fileSystemCalls = nativeCalls((koffi): NativeCalls => {
  const c = koffi.load(null);
  return {
    statx: c.func("int statx(int directory, const char *path, int flags, unsigned int mask, uint8_t *status)").async,
    setTimes: c.func("int utimensat(int directory, const char *path, const long *times, int flags)").async,
    listAttributes: c.func("long llistxattr(const uint8_t *path, uint8_t *names, size_t size)").async,
    getAttribute: c.func("long lgetxattr(const uint8_t *path, const char *name, uint8_t *value, size_t size)").async,
    setAttribute: c.func(
      "int lsetxattr(const uint8_t *path, const char *name, const uint8_t *value, size_t size, int flags)",
    ).async,
    removeAttribute: c.func("int lremovexattr(const uint8_t *path, const char *name)").async,
    mknod: tryOrUndefined(() => c.func("int mknod(const uint8_t *path, unsigned int mode, uint64_t device)").async),
    errno: () => koffi.errno(),
  };
});

/** Rejects with the system's error. */
function completion(start: (done: Done) => void): Promise<number> {
  return new Promise((resolve, reject) =>
    start((error, result) => {
      if (error) return reject(error);
      if (result >= 0) return resolve(result);
      const number = -fileSystemCalls().errno();
      const code = getSystemErrorName(number);
      reject(Object.assign(new Error(code), { code, errno: number }));
    }),
  );
}

function typeOf(mode: number): FileType {
  return TYPES.get(mode & constants.S_IFMT) ?? "character-device";
}

function parseStatx(buffer: ArrayBuffer): InodeStatus {
  const word = (offset: number): number => new Uint32Array(buffer, offset, 1)[0] ?? 0;
  const long = (offset: number): bigint => new BigUint64Array(buffer, offset, 1)[0] ?? 0n;
  const timeMs = (offset: number): number =>
    Number(BigInt.asIntN(64, long(offset))) * 1_000 + Math.floor(word(offset + 8) / 1e6);
  const device = (offset: number): string => `${word(offset)}:${word(offset + 4)}`;

  return {
    type: typeOf(new Uint16Array(buffer, STATX.mode, 1)[0] ?? 0),
    sizeBytes: Number(long(STATX.size)),
    device: device(STATX.device),
    inode: `${long(STATX.inode)}`,
    specialDevice: device(STATX.special),
    modifiedAtMs: timeMs(STATX.modified),
    bornAtMs: (word(STATX.mask) & STATX_BTIME) === 0 ? 0 : timeMs(STATX.birth),
  };
}

/** `isCached` accepts the kernel's cached attributes, so that the server of a network file system is not asked. */
export async function inodeStatus(path: string, followsLinks: boolean, isCached: boolean): Promise<InodeStatus> {
  const calls = fileSystemCalls();
  const flags = AT_NO_AUTOMOUNT | (followsLinks ? 0 : AT_SYMLINK_NOFOLLOW) | (isCached ? AT_STATX_DONT_SYNC : 0);
  const buffer = new ArrayBuffer(STATX.bytes);
  const bytes = new Uint8Array(buffer);
  await completion((done) => calls.statx(AT_FDCWD, path, flags, STATX_BASIC_STATS | STATX_BTIME, bytes, done));
  return parseStatx(bytes.buffer);
}

/** Sets the access time, and keeps the modification time. */
export async function touch(path: string): Promise<void> {
  const calls = fileSystemCalls();
  await completion((done) => calls.setTimes(AT_FDCWD, path, [0, UTIME_NOW, 0, UTIME_OMIT], 0, done));
}

function terminated(path: Buffer): Buffer {
  return Buffer.concat([path, Buffer.of(0)]);
}

/** Creates a FIFO, a socket or a device file. */
export async function createSpecialFile(path: Buffer, mode: number, device: number): Promise<void> {
  const { mknod } = fileSystemCalls();
  if (mknod === undefined) throw Object.assign(new Error("no mknod"), { code: "ENOSYS" });
  await completion((done) => mknod(terminated(path), mode, device, done));
}

/** Copies the extended attributes, and with them the ACLs, as far as the user and the file systems allow. */
export async function copyAttributes(from: Buffer, to: Buffer): Promise<void> {
  const calls = fileSystemCalls();
  const [source, target, buffer] = [terminated(from), terminated(to), Buffer.alloc(ATTRIBUTE_BYTES)];
  const attempt = (start: (done: Done) => void) => completion(start).catch(() => undefined);
  // First remove the ACLs that the new file has inherited from its directory.
  for (const name of ["system.posix_acl_access", "system.posix_acl_default"])
    await attempt((done) => calls.removeAttribute(target, name, done));

  const listBytes = await attempt((done) => calls.listAttributes(source, buffer, buffer.length, done));
  for (const name of buffer.toString("utf8", 0, listBytes ?? 0).match(/[^\0]+/g) ?? []) {
    const size = await attempt((done) => calls.getAttribute(source, name, buffer, buffer.length, done));
    if (size !== undefined) await attempt((done) => calls.setAttribute(target, name, buffer, size, 0, done));
  }
}

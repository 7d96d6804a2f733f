// The file system calls that are made for resources, in the node or in its file helper (a process that makes the calls
// that may hang). Arguments and results are plain data, and the first argument is a path.

import { type BigIntStats, constants, type Dirent } from "node:fs";
import * as fs from "node:fs/promises";
import type { FileDetails, FileType } from "../../../sdk/mod.ts";
import { changeCalls } from "./change-calls.ts";
import { bytesOfName, rawName } from "./raw-names.ts";
import { readSector, writeSector } from "./sector-calls.ts";
import { serviceCalls } from "./service-calls.ts";

export interface FileFacts {
  readonly type: FileType;
  /** Device and inode. */
  readonly identity: string;
  readonly size: number;
  /** The permission bits, without the file type. */
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  readonly nlink: number;
  readonly mtimeMs: number;
}

export interface Creation {
  readonly append?: boolean;
  readonly owner?: Pick<FileFacts, "uid" | "gid">;
}

/** A file's facts and first bytes. `bytes` is empty unless it is a regular file. */
interface Content {
  readonly facts: FileFacts;
  readonly bytes: Buffer;
}

/** Follows no link and never blocks on a FIFO. */
const READ_FLAGS = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
/** The initial size of a read buffer. Most files are smaller, and allocating the maximum takes longer than the read. */
const FIRST_BYTES = 64 * 1024;
const ENTRIES_AT_A_TIME = 128;
const PRIVATE_MODE = 0o600;
const NANOSECONDS = 1_000_000_000n;
const BIGINT = { bigint: true } as const;

function typeOf(file: Dirent | BigIntStats): FileType {
  if (file.isFile()) return "file";
  if (file.isDirectory()) return "directory";
  if (file.isSymbolicLink()) return "symlink";
  if (file.isSocket()) return "socket";
  if (file.isFIFO()) return "fifo";
  return file.isBlockDevice() ? "block-device" : "character-device";
}

export function factsOf(stats: BigIntStats): FileFacts {
  return {
    type: typeOf(stats),
    identity: `${stats.dev}:${stats.ino}`,
    size: Number(stats.size),
    mode: Number(stats.mode) & ~constants.S_IFMT,
    uid: Number(stats.uid),
    gid: Number(stats.gid),
    nlink: Number(stats.nlink),
    mtimeMs: Number(stats.mtimeNs / NANOSECONDS) * 1e3 + Number(stats.mtimeNs % NANOSECONDS) / 1e6,
  };
}

/** `isRaw`: the path may hold bytes that are no UTF-8, as `rawName` writes them. */
function systemPath(path: string, isRaw: boolean): string | Buffer {
  return isRaw ? bytesOfName(path) : path;
}

async function describe(path: string, isRaw = false): Promise<FileFacts & { readonly details: FileDetails }> {
  const stats = await fs.lstat(systemPath(path, isRaw), BIGINT);
  const details = {
    dev: `${stats.dev}`,
    ino: `${stats.ino}`,
    nlink: `${stats.nlink}`,
    rdev: `${stats.rdev}`,
    blksize: `${stats.blksize}`,
    blocks: `${stats.blocks}`,
    atimeNs: `${stats.atimeNs}`,
    mtimeNs: `${stats.mtimeNs}`,
    ctimeNs: `${stats.ctimeNs}`,
    birthtimeNs: `${stats.birthtimeNs}`,
  };
  return { ...factsOf(stats), details };
}

async function withFile<Result>(
  path: string,
  flags: number,
  use: (file: fs.FileHandle) => Promise<Result>,
): Promise<Result> {
  const file = await fs.open(path, flags);
  return await use(file).finally(() => file.close());
}

/** Reads to the end, because files in /proc do not tell their size. */
async function readHead(file: fs.FileHandle, maxBytes: number): Promise<Content> {
  const facts = factsOf(await file.stat(BIGINT));
  if (facts.type !== "file") return { facts, bytes: Buffer.alloc(0) };

  let buffer = Buffer.allocUnsafe(Math.min(FIRST_BYTES, maxBytes));
  let size = 0;
  for (let more = 1; more > 0 && size < maxBytes; size += more) {
    if (size === buffer.length) buffer = Buffer.concat([buffer], Math.min(size * 4, maxBytes));
    more = (await file.read(buffer, size, buffer.length - size, null)).bytesRead;
  }
  return { facts, bytes: buffer.subarray(0, size) };
}

async function readTail(file: fs.FileHandle, maxBytes: number): Promise<Buffer> {
  const stats = await file.stat();
  if (!stats.isFile()) return Buffer.alloc(0);

  const buffer = Buffer.alloc(Math.min(stats.size, maxBytes));
  const { bytesRead } = await file.read(buffer, 0, buffer.length, stats.size - buffer.length);
  return buffer.subarray(0, bytesRead);
}

async function readRange(file: fs.FileHandle, position: number, maxBytes: number): Promise<Buffer> {
  const buffer = Buffer.alloc(maxBytes);
  const { bytesRead } = await file.read(buffer, 0, maxBytes, position);
  return buffer.subarray(0, bytesRead);
}

/** Rejects with EEXIST if there is such a file. The mode does not depend on the umask. */
async function create(path: string, bytes: Uint8Array, mode: number, { append, owner }: Creation = {}): Promise<void> {
  const file = await fs.open(path, append ? "ax" : "wx", PRIVATE_MODE);
  try {
    await file.writeFile(bytes);
    if (owner !== undefined) await file.chown(owner.uid, owner.gid);
    if (mode !== PRIVATE_MODE) await file.chmod(mode);
  } catch (error) {
    await fs.rm(path, { force: true });
    throw error;
  } finally {
    await file.close();
  }
}

async function list(path: string, maxEntries: number, isRaw = false): Promise<{ name: string; type: FileType }[]> {
  const entries = [];
  const options = { bufferSize: ENTRIES_AT_A_TIME, encoding: isRaw ? "latin1" : "utf8" } as const;
  for await (const entry of await fs.opendir(systemPath(path, isRaw), options)) {
    if (entries.length === maxEntries) break;
    entries.push({ name: isRaw ? rawName(Buffer.from(entry.name, "latin1")) : entry.name, type: typeOf(entry) });
  }
  return entries;
}

const openFiles = new Map<number, fs.FileHandle>();

/**
 * The open file with this descriptor. `path` is its name in /proc, whose pid shows whether this process has opened it:
 * after a restart of the helper, the same descriptor is another file.
 */
function openedFile(path: string, descriptor: number): fs.FileHandle {
  const file = path === `/proc/${process.pid}/fd/${descriptor}` ? openFiles.get(descriptor) : undefined;
  if (file === undefined) throw Object.assign(new Error("the node's file helper has ended"), { code: "EIO" });
  return file;
}

const calls = {
  ...serviceCalls,
  ...changeCalls,
  stat: async (path: string) => factsOf(await fs.stat(path, BIGINT)),
  lstat: async (path: string) => factsOf(await fs.lstat(path, BIGINT)),
  readlink: (path: string) => fs.readlink(path),
  realpath: (path: string) => fs.realpath(path),
  checkExecutable: (path: string) => fs.access(path, constants.X_OK),
  mkdir: async (path: string, mode: number, recursive = false) => void (await fs.mkdir(path, { mode, recursive })),
  rmdir: (path: string) => fs.rmdir(path),
  unlink: (path: string) => fs.unlink(path),
  rename: (from: string, to: string) => fs.rename(from, to),
  chmod: (path: string, mode: number) => fs.chmod(path, mode),
  chown: (path: string, uid: number, gid: number) => fs.chown(path, uid, gid),
  flush: (path: string, flags = 0) =>
    withFile(path, constants.O_RDONLY | constants.O_NONBLOCK | flags, (file) => file.sync()),
  describe,
  list,
  create,
  readHead: (path: string, maxBytes: number) => withFile(path, READ_FLAGS, (file) => readHead(file, maxBytes)),
  readTail: (path: string, maxBytes: number, flags: number) =>
    withFile(path, constants.O_NONBLOCK | flags, (file) => readTail(file, maxBytes)),
  readRange: (path: string, position: number, maxBytes: number) =>
    withFile(path, constants.O_NONBLOCK, (file) => readRange(file, position, maxBytes)),
  write: (path: string, bytes: Uint8Array, flags: number) =>
    withFile(path, constants.O_WRONLY | flags, (file) => file.writeFile(bytes)),
  async freeShare(path: string) {
    const { bavail, blocks } = await fs.statfs(path);
    return blocks === 0 ? 1 : bavail / blocks;
  },
  async open(path: string, flags: number, isRaw = false) {
    const file = await fs.open(systemPath(path, isRaw), flags, PRIVATE_MODE);
    openFiles.set(file.fd, file);
    return { pid: process.pid, descriptor: file.fd };
  },
  readSector: async (path: string, descriptor: number, position: number, length: number) =>
    await readSector(openedFile(path, descriptor), position, length),
  writeSector: async (path: string, descriptor: number, position: number, bytes: Uint8Array) =>
    await writeSector(openedFile(path, descriptor), position, bytes),
  async close(_path: string, descriptor: number) {
    const file = openFiles.get(descriptor);
    openFiles.delete(descriptor);
    await file?.close();
  },
};

export type CallName = keyof typeof calls;
export type Arguments = { [Name in CallName]: Parameters<(typeof calls)[Name]> };
export type Results = { [Name in CallName]: Awaited<ReturnType<(typeof calls)[Name]>> };

/** Rejects with the system's error. */
export type Call = <Name extends CallName>(name: Name, args: Arguments[Name]) => Promise<Results[Name]>;

const byName: { [Name in CallName]: (...args: Arguments[Name]) => Promise<Results[Name]> } = calls;

export const callHere: Call = (name, args) => byName[name](...args);

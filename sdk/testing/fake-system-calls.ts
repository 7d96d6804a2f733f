// The system calls of the fake file system. Every user may use every file, and its disk works. It has no links: a hard
// link is a copy, and a symbolic link a file that holds its target.

import { posix } from "node:path";
import type { DirectoryEntry, FileOwner, FileStatus } from "../files.ts";
import { checkMode, DIRECTORY_MODE } from "../grants/modes.ts";
import type {
  ByteRange,
  DirectoryOptions,
  InodeStatus,
  ModeChange,
  SystemCalls,
  SystemChanges,
} from "../system-calls.ts";
import { systemFailure } from "./fake-pipe.ts";

const FREE_BYTES = 2 ** 40;

interface Files {
  stat(path: string): FileStatus | undefined;
  list(path: string): readonly DirectoryEntry[] | undefined;
  bytes(path: string): Buffer | undefined;
  /** An existing file keeps its mode. */
  write(path: string, bytes: Buffer): void;
  /** Sets the mode of a path. Creates a directory if the path does not exist. */
  setMode(path: string, mode: number): void;
  setOwner(path: string, owner: FileOwner): void;
  /** Removes a file or an empty directory. */
  remove(path: string): void;
}

type Guarded = <Args extends unknown[], Result>(
  perform: (path: string, ...args: Args) => Result,
) => (path: string, ...args: Args) => Promise<Result>;

function statusOf({ type, sizeBytes, modifiedAtMs, details }: FileStatus): InodeStatus {
  const identity = { device: "0:1", inode: details?.ino ?? "0", specialDevice: "0:0" };
  return { type, sizeBytes, ...identity, modifiedAtMs: Math.floor(modifiedAtMs), bornAtMs: 0 };
}

function fakeChanges(files: Files, guarded: Guarded): SystemChanges {
  const fail = (path: string, code: string): never => {
    throw systemFailure(`Cannot change ${path}`, code);
  };
  const existing = (path: string): FileStatus => files.stat(path) ?? fail(path, "ENOENT");
  const requireNew = (path: string) => files.stat(path) && fail(path, "EEXIST");
  const requireNoDirectory = (path: string) => files.stat(path)?.type === "directory" && fail(path, "EISDIR");
  const namesIn = (path: string): string[] =>
    files.stat(path)?.type === "directory" ? (files.list(path) ?? []).map(({ name }) => name) : [];

  const write = (path: string, content: string | Buffer): void => {
    requireNoDirectory(path);
    files.write(path, Buffer.from(content));
  };
  const removeTree = (path: string): void => {
    for (const name of namesIn(path)) removeTree(`${path}/${name}`);
    files.remove(path);
  };
  const copyTree = (from: string, to: string): void => {
    const { mode, uid, gid } = existing(from);
    const names = namesIn(from);
    requireNew(to);

    const bytes = files.bytes(from);
    if (bytes !== undefined) write(to, bytes);
    files.setMode(to, mode);
    files.setOwner(to, { user: uid, group: gid });
    for (const name of names) copyTree(`${from}/${name}`, `${to}/${name}`);
  };

  return {
    createFile: guarded((path) => write(path, files.bytes(path) ?? "")),
    overwrite: guarded((path, text: string) => write(path, text)),
    createDirectory: guarded((path, { mode = DIRECTORY_MODE, owner }: DirectoryOptions = {}) => {
      requireNew(path);
      files.setMode(path, checkMode(mode, path));
      if (owner !== undefined) files.setOwner(path, { user: owner });
    }),
    changeMode: guarded((path, { add = 0, remove = 0 }: ModeChange) =>
      files.setMode(path, (existing(path).mode | checkMode(add, path)) & ~checkMode(remove, path)),
    ),
    unlink: guarded((path) => {
      requireNoDirectory(path);
      files.remove(path);
    }),
    removeEmptyDirectory: guarded((path) => (files.bytes(path) ? fail(path, "ENOTDIR") : files.remove(path))),
    removeTree: guarded(removeTree),
    move: guarded((from, to: string) => {
      if (existing(from).type === "file") requireNoDirectory(to);
      files.remove(to);
      copyTree(from, to);
      removeTree(from);
    }),
    hardLink: guarded(copyTree),
    symbolicLink: guarded((target, path: string) => write(path, target)),
    copyFile: guarded((from, to: string) => {
      write(to, files.bytes(from) ?? fail(from, "ENOENT"));
      files.setMode(to, existing(from).mode);
    }),
    copyTree: guarded(copyTree),
  };
}

export function fakeSystemCalls(files: Files, guarded: Guarded): SystemCalls {
  const sizeOf = (path: string): number =>
    files.bytes(path)?.length ??
    (files.list(path) ?? []).reduce((sum, { name }) => sum + sizeOf(posix.join(path, name)), 0);
  const requireFile = (path: string): void => {
    if (files.stat(path) === undefined) throw systemFailure(`Cannot use ${path}`, "ENOENT");
  };
  const canAccess = guarded((path) => files.stat(path) !== undefined);

  return {
    ...fakeChanges(files, guarded),
    status: guarded((path) => {
      const status = files.stat(path);
      return status && statusOf(status);
    }),
    freeBytes: guarded(() => FREE_BYTES),
    canAccess,
    realPath: guarded((path) => posix.normalize(path)),
    listNames: guarded((path) => files.list(path)?.map(({ name }) => name)),
    treeSize: guarded((path) => files.stat(path) && { sizeBytes: sizeOf(path), allocatedBytes: sizeOf(path) }),
    readRange: guarded((path, { position, length }: ByteRange) => {
      const bytes = files.bytes(path);
      return bytes && new Uint8Array(bytes.subarray(position).subarray(0, length));
    }),
    flush: guarded(requireFile),
    async probeWrites(paths) {
      const exists = await Promise.all(paths.map((path) => canAccess(path)));
      return paths.filter((_, index) => !exists[index]).map((path) => ({ path, step: "touch", systemCode: "ENOENT" }));
    },
  };
}

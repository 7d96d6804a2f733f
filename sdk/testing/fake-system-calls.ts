// The system calls of the fake file system. It has no symbolic links, every user may use every file, and its disk works.

import { posix } from "node:path";
import type { DirectoryEntry, FileStatus } from "../files.ts";
import type { ByteRange, InodeStatus, SystemCalls } from "../system-calls.ts";
import { systemFailure } from "./fake-pipe.ts";

const FREE_BYTES = 2 ** 40;

interface Files {
  stat(path: string): FileStatus | undefined;
  list(path: string): readonly DirectoryEntry[] | undefined;
  bytes(path: string): Buffer | undefined;
}

type Guarded = <Args extends unknown[], Result>(
  perform: (path: string, ...args: Args) => Result,
) => (path: string, ...args: Args) => Promise<Result>;

function statusOf({ type, sizeBytes, modifiedAtMs, details }: FileStatus): InodeStatus {
  const identity = { device: "0:1", inode: details?.ino ?? "0", specialDevice: "0:0" };
  return { type, sizeBytes, ...identity, modifiedAtMs: Math.floor(modifiedAtMs), bornAtMs: 0 };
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

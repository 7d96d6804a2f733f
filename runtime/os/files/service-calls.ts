// The calls behind the plugins' `ctx.fs` that change no file's content (for the others, see change-calls.ts). They run
// in a file helper process. None leaves a file open, so the helper may be killed at any time.

import { constants } from "node:fs";
import * as fs from "node:fs/promises";
import { join } from "node:path";
import type { ByteRange, ProbeFailure, TreeSize } from "../../../sdk/mod.ts";
import { errorName } from "./error-names.ts";
import { inodeStatus, touch } from "./native-calls.ts";

/** As many as Linux follows. */
const MAX_LINKS = 40;
const BLOCK_BYTES = 512;
/** Leaves most of the helper's threads to other calls. */
const ENTRIES_AT_A_TIME = 8;
/** Neither waits for the other end of a FIFO, nor takes a terminal. */
export const OPEN_FLAGS = constants.O_NONBLOCK | constants.O_NOCTTY;

/**
 * Resolves the symbolic links in a path, without asking any file system for attributes. A component that is missing or
 * cannot be read stays as written.
 */
async function resolveLinks(path: string): Promise<string> {
  const parts = path.split("/");
  let reached = "/";
  for (let links = 0; parts.length > 0; ) {
    const next = join(reached, parts.shift() ?? "");
    const target = links < MAX_LINKS ? await fs.readlink(next).catch(() => undefined) : undefined;
    if (target === undefined) reached = next;
    else {
      links += 1;
      if (target.startsWith("/")) reached = "/";
      parts.unshift(...target.split("/"));
    }
  }
  return reached;
}

async function treeSize(top: string): Promise<TreeSize> {
  const total = { sizeBytes: 0, allocatedBytes: 0 };
  const waiting: string[] = [];
  const add = async (path: string): Promise<void> => {
    const stats = await fs.lstat(path);
    total.sizeBytes += stats.size;
    total.allocatedBytes += stats.blocks * BLOCK_BYTES;
    if (stats.isDirectory()) for (const name of await fs.readdir(path).catch(() => [])) waiting.push(join(path, name));
  };

  await add(top);
  while (waiting.length > 0) await Promise.allSettled(waiting.splice(-ENTRIES_AT_A_TIME).map(add));
  return total;
}

async function readPart(path: string, { position, length }: ByteRange): Promise<Uint8Array> {
  const file = await fs.open(path, constants.O_RDONLY | OPEN_FLAGS);
  try {
    const stats = await file.stat();
    if (!stats.isFile())
      throw Object.assign(new Error("no regular file"), { code: stats.isDirectory() ? "EISDIR" : "EINVAL" });

    const start = position < 0 ? Math.max(0, stats.size + position) : position;
    const buffer = Buffer.alloc(length);
    let size = 0;
    for (let more = 1; more > 0 && size < length; size += more)
      more = (await file.read(buffer, size, length - size, start + size)).bytesRead;
    return buffer.subarray(0, size);
  } finally {
    await file.close();
  }
}

/** A file that the user may only write can be flushed too. */
export async function flushPath(path: string | Buffer): Promise<void> {
  const file = await fs
    .open(path, constants.O_RDONLY | OPEN_FLAGS)
    .catch((error: unknown) => fs.open(path, constants.O_WRONLY | OPEN_FLAGS).catch(() => Promise.reject(error)));
  await file.sync().finally(() => file.close());
}

/**
 * Tests whether the paths can be written, by touching and flushing each. All are touched first, so that one commit of a
 * journal serves those on the same disk.
 */
async function probeWrites(...paths: string[]): Promise<ProbeFailure[]> {
  const failures: ProbeFailure[] = [];
  for (const [step, perform] of [
    ["touch", touch],
    ["flush", flushPath],
  ] as const)
    for (const path of paths)
      await perform(path).catch((error: unknown) => failures.push({ path, step, systemCode: errorName(error) }));
  return failures;
}

export const serviceCalls = {
  inodeStatus,
  resolveLinks,
  treeSize,
  readPart,
  flushPath: (path: string) => flushPath(path),
  probeWrites,
  checkAccess: (path: string, mode: number) => fs.access(path, mode),
  listNames: async (path: string) => (await fs.readdir(path)).sort(),
  async freeBytes(path: string) {
    const { bavail, bsize } = await fs.statfs(path);
    return bavail * bsize;
  },
};

export type ServiceCallName = keyof typeof serviceCalls;

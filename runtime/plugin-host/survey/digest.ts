// Hashes the content of files, and remembers the result until a file changes. These hashes have no key, so they must
// not leave the node.

import { createHash } from "node:crypto";
import { constants } from "node:fs";
import { epochMs } from "../../os/clock.ts";
import type { Results } from "../../os/files/calls.ts";
import { fileCall, openFile } from "../../os/files/resource-files.ts";
import { setBounded } from "../bounded-map.ts";
import { O_PATH } from "../capabilities/files/paths.ts";

/** The size of one read. Hashing it takes about a millisecond of the main thread. */
const CHUNK_BYTES = 512 * 1024;
/**
 * Up to this size, a file is always hashed whole. Above it, the extent "ends" has only the size and the outer chunks.
 */
export const WHOLE_FILE_BYTES = 16 * 1024 * 1024;
const MAX_REMEMBERED = 20_000;
/**
 * A hash is remembered only for a file that is this old. File times are coarse, so a second write may not change them.
 */
const SETTLED_MS = 2_000;

const remembered = new Map<string, string>();

type Extent = "ends" | "whole";

function chunkPositions(size: number, extent: Extent): number[] {
  if (extent === "ends" && size > WHOLE_FILE_BYTES) return [0, size - CHUNK_BYTES];
  return Array.from({ length: Math.ceil(size / CHUNK_BYTES) }, (_, index) => index * CHUNK_BYTES);
}

/**
 * Hashes a regular file, and subtracts the bytes that it reads from `budget`. Undefined if the budget does not suffice.
 */
export async function contentHash(path: string, facts: Results["describe"], budget: { bytes: number }, extent: Extent) {
  const { identity, size, details } = facts;
  const version = `${identity} ${size} ${details.ctimeNs} ${extent}`;
  const known = remembered.get(version);
  if (known !== undefined) return known;

  const positions = chunkPositions(size, extent);
  if (budget.bytes < Math.min(size, positions.length * CHUNK_BYTES)) return undefined;

  const isSettled = epochMs() - Number(details.ctimeNs) / 1e6 > SETTLED_MS;
  const hash = createHash("sha256").update(`${size} `);
  // The file is opened only as a reference (O_PATH), and checked before it is read. Its directory's owner could put a
  // link to a watchdog device there, which a real open would arm.
  const file = await openFile(path, O_PATH | constants.O_NOFOLLOW, true);
  try {
    const opened = await fileCall("stat", file.path);
    if (opened.type !== "file" || opened.identity !== identity) throw new Error("It was replaced meanwhile.");

    for (const position of positions) {
      const chunk = await fileCall("readRange", file.path, position, Math.min(CHUNK_BYTES, size - position));
      budget.bytes -= chunk.length;
      hash.update(chunk);
    }
  } finally {
    await file.close();
  }

  const result = hash.digest("base64");
  if (isSettled) setBounded(remembered, version, result, MAX_REMEMBERED);
  return result;
}

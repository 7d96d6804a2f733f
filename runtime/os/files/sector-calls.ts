// Reads and writes single sectors of an open disk, in the node's file helper (helper-main.ts). The disk may be open for
// direct I/O.

import type { FileHandle } from "node:fs/promises";
import { systemCode } from "../errors.ts";

export const LARGEST_SECTOR = 4_096;
/** The largest memory page, on arm64. */
const LARGEST_PAGE = 65_536;

const sectors = new WeakMap<FileHandle, Buffer>();

/** Returns fewer bytes at the end of the disk. Calls on one file must not overlap. */
export async function readSector(file: FileHandle, position: number, length: number): Promise<Buffer> {
  const sector = await sectorOf(file);
  const { bytesRead } = await file.read(sector, 0, length, position);
  return Buffer.from(sector.subarray(0, bytesRead));
}

export async function writeSector(file: FileHandle, position: number, bytes: Uint8Array): Promise<void> {
  const sector = await sectorOf(file);
  sector.set(bytes);
  await file.write(sector, 0, bytes.length, position);
}

async function sectorOf(file: FileHandle): Promise<Buffer> {
  const sector = sectors.get(file) ?? (await alignedSector(file));
  sectors.set(file, sector);
  return sector;
}

/**
 * Direct I/O needs an aligned address, which Node.js does not guarantee, so one is found by trial.
 *
 * The sector shares its page with nothing else. If the process forks during a read and then writes to that page, Linux
 * (seen with 6.1) gives it a copy, and the data goes to the original: the read succeeds with the previous content. See
 * open(2), "O_DIRECT".
 */
async function alignedSector(file: FileHandle): Promise<Buffer> {
  const room = Buffer.allocUnsafeSlow(2 * (LARGEST_PAGE + LARGEST_SECTOR));
  for (let at = LARGEST_PAGE; at < LARGEST_PAGE + LARGEST_SECTOR; at += 8) {
    const sector = room.subarray(at, at + LARGEST_SECTOR);
    try {
      await file.read(sector, 0, sector.length, 0);
      return sector;
    } catch (error) {
      if (systemCode(error) !== "EINVAL") throw error;
    }
  }
  throw Object.assign(new Error(`its sectors have more than ${LARGEST_SECTOR} bytes`), { code: "EINVAL" });
}

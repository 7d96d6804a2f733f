// SBD shared disk, on which nodes order each other to reset. Each node has one slot. The format is that of the program
// `sbd`, so its commands work on the disk.
//
//   sector 0            header: "SBD_SBD_", version, number of slots, sector size
//   sector 1 + 2 * n    slot n: whether it is in use, and the name of its node
//   sector 2 + 2 * n    the message to that node, and its sender
//
// Checked against sbd 1.5.1.

import { constants } from "node:fs";
import { type FileHandle, open, stat } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import type { SbdSlotOrder } from "../../kernel/watchdog/types.ts";
import { errorText, systemCode } from "../../os/errors.ts";

const MAGIC = "SBD_SBD_";
const VERSION = 2;
const LARGEST_SECTOR = 4_096;
/** The largest memory page, on arm64. */
const LARGEST_PAGE = 65_536;
const LARGEST_NAME = 63;
/** Two nodes may claim the same free slot at once. The one that reads its own name after this delay owns it. */
const CLAIM_MS = 2_000;

/** `sbd` knows further messages. */
export const SBD_MESSAGE = { clear: 0, test: 1, reset: 2, off: 3, exit: 4, crashdump: 5 } as const;

/** Messages that require a reset. */
const RESET_MESSAGES: ReadonlySet<number> = new Set([SBD_MESSAGE.reset, SBD_MESSAGE.off, SBD_MESSAGE.crashdump]);

/** An open disk. Calls must not overlap. */
export class SbdDisk {
  readonly #file: FileHandle;
  readonly #path: string;
  /** One sector, aligned for direct I/O. */
  #sector: Buffer;
  #slots = 0;

  private constructor(file: FileHandle, path: string, sector: Buffer) {
    this.#file = file;
    this.#path = path;
    this.#sector = sector;
  }

  /** @throws Error with a message for the operator. */
  static async open(path: string): Promise<SbdDisk> {
    try {
      // Bypass the page cache, which does not see the writes of other machines. A plain file is for tests on one
      // machine.
      const isDisk = (await stat(path)).isBlockDevice();
      const flags = constants.O_RDWR | constants.O_SYNC | (isDisk ? constants.O_DIRECT : 0);
      const file = await open(path, flags);
      try {
        const disk = new SbdDisk(file, path, await alignedSector(file));
        await disk.#readHeader();
        return disk;
      } catch (error) {
        await file.close();
        throw error;
      }
    } catch (error) {
      if (systemCode(error) === "") throw error;
      throw new Error(`The shared disk ${path} cannot be opened: ${errorText(error)}.`);
    }
  }

  async #readHeader(): Promise<void> {
    const header = await this.#read(0);
    if (header.toString("latin1", 0, MAGIC.length) !== MAGIC || header[8] !== VERSION) {
      throw new Error(
        `The shared disk ${this.#path} has no slots for nodes. Run "sbd -d ${this.#path} create" on one node. It overwrites the disk.`,
      );
    }
    this.#slots = header[9] ?? 0;
    const size = header.readUInt32BE(12);
    if (size < 512 || size > LARGEST_SECTOR)
      throw new Error(`The shared disk ${this.#path} has an unsupported sector size of ${size} bytes.`);
    this.#sector = this.#sector.subarray(0, size);
  }

  async #read(sector: number): Promise<Buffer> {
    const { length } = this.#sector;
    const { bytesRead } = await this.#file.read(this.#sector, 0, length, sector * length);
    if (bytesRead !== length) throw new Error(`The shared disk ${this.#path} ends at sector ${sector}.`);
    return this.#sector;
  }

  async #write(sector: number, first: number, name: string): Promise<void> {
    const { length } = this.#sector;
    this.#sector.fill(0);
    this.#sector[0] = first;
    this.#sector.write(name.slice(0, LARGEST_NAME), 1, "utf8");
    await this.#file.write(this.#sector, 0, length, sector * length);
  }

  async find(node: string): Promise<number | undefined> {
    for (let slot = 0; slot < this.#slots; slot += 1) if (await this.isSlotOf(node, slot)) return slot;
    return undefined;
  }

  async isSlotOf(node: string, slot: number): Promise<boolean> {
    return ownerOf(await this.#read(1 + 2 * slot))?.toLowerCase() === node.toLowerCase();
  }

  /** Returns the node's slot, and allocates one if it has none. */
  async allocate(node: string): Promise<number> {
    for (;;) {
      const known = await this.find(node);
      if (known !== undefined) return known;
      let free = 0;
      while (free < this.#slots && ownerOf(await this.#read(1 + 2 * free)) !== undefined) free += 1;
      if (free === this.#slots) throw new Error(`All ${free} slots of the shared disk ${this.#path} are taken.`);
      await this.#write(2 + 2 * free, SBD_MESSAGE.clear, node);
      await this.#write(1 + 2 * free, 1, node);
      await sleep(CLAIM_MS);
    }
  }

  async send(slot: number, message: number, from: string): Promise<void> {
    await this.#write(2 + 2 * slot, message, from);
  }

  /** The pending reset request of this slot, if any, with the incarnation that it targets, if it names one. */
  async resetRequest(slot: number): Promise<{ readonly incarnation: number | undefined } | undefined> {
    const sector = await this.#read(2 + 2 * slot);
    if (!RESET_MESSAGES.has(sector[0] ?? 0)) return undefined;
    const [, target] = / life (\d+)$/.exec(textIn(sector)) ?? [];
    return { incarnation: target === undefined ? undefined : Number(target) };
  }

  async close(): Promise<void> {
    await this.#file.close();
  }
}

function ownerOf(sector: Buffer): string | undefined {
  return sector[0] === 1 ? textIn(sector) : undefined;
}

function textIn(sector: Buffer): string {
  const end = sector.indexOf(0, 1);
  return sector.toString("utf8", 1, end < 0 ? LARGEST_NAME + 1 : end);
}

/**
 * Direct I/O needs an aligned address, which Node.js does not guarantee, so one is found by trial.
 *
 * The sector shares its page with nothing else. If the node forks during a read and then writes to that page, Linux
 * (seen with 6.1) gives it a copy, and the data goes to the original: the read succeeds with the previous content, and
 * a reset message is missed. See open(2), "O_DIRECT".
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
  throw new Error("The shared disk has sectors of more than 4096 bytes.");
}

/** Resolves with the reason if the disk or the slot is not there, or with that of `use`. */
async function withSlot(
  path: string,
  node: string,
  use: (disk: SbdDisk, slot: number) => Promise<string | undefined>,
): Promise<string | undefined> {
  let disk: SbdDisk | undefined;
  try {
    disk = await SbdDisk.open(path);
    const slot = await disk.find(node);
    return slot === undefined ? `${node} has no slot on the shared disk ${path}.` : await use(disk, slot);
  } catch (error) {
    return errorText(error);
  } finally {
    await disk?.close().catch(() => {});
  }
}

/** Writes a reset request into a node's slot. Resolves with the reason if that failed. */
export function sendReset(
  { disk: path, node, incarnation }: Omit<SbdSlotOrder, "type" | "callId">,
  from: string,
): Promise<string | undefined> {
  return withSlot(path, node, async (disk, slot) => {
    await disk.send(slot, SBD_MESSAGE.reset, incarnation === undefined ? from : `${from} life ${incarnation}`);
    const isKept = (await disk.resetRequest(slot)) !== undefined;
    return isKept ? undefined : `The shared disk ${path} did not store the reset request for ${node}.`;
  });
}

/** Does all that `sendReset` does, except to write. Resolves with the reason if that failed. */
export function checkSlot(path: string, node: string): Promise<string | undefined> {
  return withSlot(path, node, async (disk, slot) => {
    await disk.resetRequest(slot);
    return undefined;
  });
}

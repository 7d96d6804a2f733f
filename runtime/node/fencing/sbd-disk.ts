// SBD shared disk, on which nodes order each other to reset. Each node has one slot. The format is that of the program
// `sbd`, so its commands work on the disk.
//
//   sector 0            header: "SBD_SBD_", version, number of slots, sector size
//   sector 1 + 2 * n    slot n: whether it is in use, and the name of its node
//   sector 2 + 2 * n    the message to that node, and its sender
//
// Checked against sbd 1.5.1.

import { constants } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { errorText, systemCode } from "../../os/errors.ts";
import type { Call } from "../../os/files/calls.ts";
import { LARGEST_SECTOR } from "../../os/files/sector-calls.ts";

const MAGIC = "SBD_SBD_";
const VERSION = 2;
const LARGEST_NAME = 63;
/** Two nodes may claim the same free slot at once. The one that reads its own name after this delay owns it. */
const CLAIM_MS = 2_000;

/** The codes of the messages in a slot. The program `sbd` knows more. */
export const SBD_MESSAGE = { clear: 0, test: 1, reset: 2, off: 3, exit: 4, crashdump: 5 } as const;

/** Messages that require a reset. */
const RESET_MESSAGES: ReadonlySet<number> = new Set([SBD_MESSAGE.reset, SBD_MESSAGE.off, SBD_MESSAGE.crashdump]);

/** The first arguments of the calls on an open file. */
type Handle = readonly [path: string, descriptor: number];

/**
 * An open disk. It may hang, so every access is a call to a file helper (docs/internals/hung-file-systems.md). Calls
 * must not overlap.
 */
export class SbdDisk {
  readonly #path: string;
  readonly #call: Call;
  readonly #handle: Handle;
  readonly #signal: AbortSignal;
  #sectorBytes = LARGEST_SECTOR;
  #slots = 0;

  private constructor(path: string, call: Call, handle: Handle, signal: AbortSignal) {
    this.#path = path;
    this.#call = call;
    this.#handle = handle;
    this.#signal = signal;
  }

  /** No write begins once `signal` has fired. @throws Error with a message for the operator. */
  static async open(path: string, call: Call, signal: AbortSignal): Promise<SbdDisk> {
    let disk: SbdDisk | undefined;
    try {
      // Bypass the page cache, which does not see the writes of other machines. A plain file is for tests on one
      // machine.
      const isDisk = (await call("stat", [path])).type === "block-device";
      const flags = constants.O_RDWR | constants.O_SYNC | (isDisk ? constants.O_DIRECT : 0);
      const { pid, descriptor } = await call("open", [path, flags]);

      disk = new SbdDisk(path, call, [`/proc/${pid}/fd/${descriptor}`, descriptor], signal);
      await disk.#readHeader();
      return disk;
    } catch (error) {
      await disk?.close();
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
    this.#sectorBytes = size;
  }

  async #read(sector: number): Promise<Buffer> {
    const length = this.#sectorBytes;
    const bytes = await this.#call("readSector", [...this.#handle, sector * length, length]);
    if (bytes.length !== length) throw new Error(`The shared disk ${this.#path} ends at sector ${sector}.`);
    return bytes;
  }

  /** Writes a sector of a slot. Its `first` byte is the in-use flag or the code of a message, and a name follows. */
  async #write(sector: number, first: number, name: string): Promise<void> {
    this.#signal.throwIfAborted();

    const bytes = Buffer.alloc(this.#sectorBytes);
    bytes[0] = first;
    bytes.write(name.slice(0, LARGEST_NAME), 1, "utf8");
    await this.#call("writeSector", [...this.#handle, sector * bytes.length, bytes]);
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
    // sbd-slots.ts writes the sender as "NAME life INCARNATION" to reset only that incarnation of the target.
    const [, target] = / life (\d+)$/.exec(textIn(sector)) ?? [];
    return { incarnation: target === undefined ? undefined : Number(target) };
  }

  /** Never rejects. A failure loses nothing, because each write was synchronous. */
  async close(): Promise<void> {
    await this.#call("close", [...this.#handle]).catch(() => {});
  }
}

function ownerOf(sector: Buffer): string | undefined {
  return sector[0] === 1 ? textIn(sector) : undefined;
}

function textIn(sector: Buffer): string {
  const end = sector.indexOf(0, 1);
  return sector.toString("utf8", 1, end < 0 ? LARGEST_NAME + 1 : end);
}

// A simulated file system for the product's real store. Writes stay in memory until they are synced. A power loss keeps
// a random subset of the unsynced 512-byte sectors, and a prefix of the unsynced directory changes. A process exit
// loses nothing.

import { diskError, type StoreFile, type StoreFiles } from "../../runtime/node/store/files.ts";
import type { Random } from "../../runtime/sim/random.ts";

/** The end of a file, for bit rot. */
const TAIL_BYTES = 32;
/** The unit of atomic writes. */
const SECTOR_BYTES = 512;
/** Minimum age of data that rots. The store guarantees to detect corruption after a shorter time than this. */
const OLD_MS = 250;

interface SimulatedFile {
  /** As a program sees it. */
  bytes: Uint8Array;
  /** The content that survives a power loss. */
  synced: Uint8Array;
  /** When it was written last. */
  writtenMs: number;
}

/** Current failure state and sync latency of the file system. */
export interface FileConditions {
  nowMs(): number;
  /** A code of errno with which every write and sync fails; undefined: they work. */
  failure(): string | undefined;
  /** Calls `done` when a sync has ended. */
  sync(done: () => void): void;
}

/** One directory is all that a store has. */
export class SimulatedFiles implements StoreFiles {
  readonly #random: Random;
  readonly #conditions: FileConditions;
  #names = new Map<string, SimulatedFile>();
  /** The directory on the disk, and what was done to it since. */
  #syncedNames = new Map<string, SimulatedFile>();
  #changes: ((names: Map<string, SimulatedFile>) => void)[] = [];
  /** Generation, so that the store of an earlier incarnation has no effect. */
  #generation = 0;

  constructor(random: Random, conditions: FileConditions) {
    this.#random = random;
    this.#conditions = conditions;
  }

  get isEmpty(): boolean {
    return this.#names.size === 0;
  }

  /**
   * The process has ended: the next one reads all that was written, and a loss of power still takes what was not
   * synced.
   */
  processEnded(): void {
    this.#generation += 1;
  }

  /** The power has gone. */
  powerLost(): void {
    this.#generation += 1;
    const survivors = this.#random.integer(0, this.#changes.length);
    for (const change of this.#changes.slice(0, survivors)) change(this.#syncedNames);
    this.#changes = [];
    this.#names = this.#syncedNames;
    this.#syncedNames = new Map(this.#names);
    for (const file of this.#names.values()) {
      file.synced = this.#tear(file);
      file.bytes = file.synced.slice();
    }
  }

  /** The content of a file after a power loss during a write. */
  #tear({ bytes, synced }: SimulatedFile): Uint8Array {
    if (Buffer.compare(bytes, synced) === 0) return synced;
    const length = this.#random.chance(0.5) ? bytes.length : this.#random.integer(0, bytes.length);
    const torn = new Uint8Array(Math.max(length, Math.min(synced.length, bytes.length)));
    torn.set(synced.subarray(0, torn.length));
    for (let at = 0; at < torn.length; at += SECTOR_BYTES) {
      if (this.#random.chance(0.5)) torn.set(bytes.subarray(at, Math.min(at + SECTOR_BYTES, torn.length)), at);
    }
    return torn;
  }

  /** Everything is gone. */
  lose(): void {
    this.#generation += 1;
    this.#names.clear();
    this.#syncedNames.clear();
    this.#changes = [];
  }

  /** Flips bits in an old file. Returns its name; undefined if there is none. */
  rot(): string | undefined {
    const oldMs = this.#conditions.nowMs() - OLD_MS;
    const files = [...this.#names].filter(
      ([name, file]) => file.bytes.length > 0 && file.writtenMs <= oldMs && !name.includes("damaged"),
    );
    if (files.length === 0) return undefined;
    const [name, file] = this.#random.pick(files);
    // Damage at the very end is the hardest to tell from a torn write.
    const first = this.#random.chance(0.3) ? Math.max(0, file.bytes.length - TAIL_BYTES) : 0;
    for (let flips = this.#random.integer(1, 8); flips > 0; flips -= 1) {
      const at = this.#random.integer(first, file.bytes.length - 1);
      file.bytes[at] = (file.bytes[at] ?? 0) ^ (1 << this.#random.integer(0, 7));
    }
    file.synced = file.bytes.slice();
    return name;
  }

  // --- StoreFiles ---

  async makeDirectory(): Promise<void> {}

  async list(): Promise<string[]> {
    return [...this.#names.keys()].map(nameOf).sort();
  }

  async read(path: string): Promise<Uint8Array> {
    const file = this.#names.get(path);
    if (file === undefined) throw diskError(path, failed("ENOENT"));
    return file.bytes.slice();
  }

  async open(path: string, fresh: boolean): Promise<StoreFile> {
    this.#check(path);
    const known = this.#names.get(path);
    const file = known ?? { bytes: new Uint8Array(), synced: new Uint8Array(), writtenMs: this.#conditions.nowMs() };
    if (known === undefined) this.#change((names) => names.set(path, file));
    else if (fresh) file.bytes = new Uint8Array();
    return this.#handle(path, file, this.#generation);
  }

  #handle(path: string, file: SimulatedFile, life: number): StoreFile {
    const alive = () => life === this.#generation;
    return {
      write: async (bytes, position) => {
        if (!alive()) return;
        this.#check(path);
        const end = position + bytes.length;
        if (end > file.bytes.length) {
          const longer = new Uint8Array(end);
          longer.set(file.bytes);
          file.bytes = longer;
        }
        file.bytes.set(bytes, position);
        file.writtenMs = this.#conditions.nowMs();
      },
      truncate: async (length) => {
        if (alive()) file.bytes = file.bytes.slice(0, length);
      },
      sync: () =>
        new Promise((resolve, reject) => {
          this.#conditions.sync(() => {
            // Nobody waits for the calls of an ended incarnation.
            if (!alive()) return;
            const code = this.#conditions.failure();
            if (code !== undefined) {
              reject(diskError(path, failed(code)));
              return;
            }
            file.synced = file.bytes.slice();
            resolve();
          });
        }),
      close: async () => {},
    };
  }

  async rename(from: string, to: string): Promise<void> {
    this.#check(from);
    this.#change((names) => {
      const file = names.get(from);
      if (file === undefined) return;
      names.delete(from);
      names.set(to, file);
    });
  }

  async remove(path: string): Promise<void> {
    this.#change((names) => names.delete(path));
  }

  async syncDirectory(path: string): Promise<void> {
    this.#check(path);
    this.#syncedNames = new Map(this.#names);
    this.#changes = [];
  }

  #change(change: (names: Map<string, SimulatedFile>) => void): void {
    change(this.#names);
    this.#changes.push(change);
  }

  #check(path: string): void {
    const code = this.#conditions.failure();
    if (code !== undefined) throw diskError(path, failed(code));
  }
}

function failed(code: string): Error {
  return Object.assign(new Error(`${code}, as it was to`), { code });
}

function nameOf(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}

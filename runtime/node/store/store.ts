// A node's durable store: a directory with a snapshot of the configuration and a write-ahead log.
//
// A batch of changes costs one write and one fdatasync. When the log is long, a whole document arrives, or the version
// changes, a new generation starts: its log is created first, then its snapshot appears atomically (written, synced,
// renamed, directory synced), and only then are the old files removed. After any crash, exactly one generation is
// valid.
// Unreadable files are set aside. They are never deleted at once and never prevent a start (see recover.ts).

import { join } from "node:path";
import { formatXml } from "../../formats/xml.ts";
import { assert } from "../../kernel/assert.ts";
import { discardedBy } from "../../kernel/cib/discarded.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { type DurableLog, snapshotOf } from "../../kernel/cib/log.ts";
import type { KernelInitial } from "../../kernel/contract.ts";
import type { Timers } from "../../kernel/driver.ts";
import type { EventCode } from "../../kernel/event-codes.ts";
import type { LogSnapshot, StoreRecord } from "../../kernel/messages.ts";
import { isRestored } from "../../kernel/quorum/era.ts";
import { isUnfenced } from "../../model/cib/unfenced-mode.ts";
import { realTimers } from "../../os/timers.ts";
import { diskError, realFiles, type StoreFile, type StoreFiles } from "./files.ts";
import { encode, type LogBase, makeHeader } from "./format.ts";
import { FIRST_SUM, makeFrame } from "./frames.ts";
import { MARK, makeMark } from "./mark.ts";
import { type Recovered, recover, replayRecords } from "./recover.ts";

/** Below the state directory. */
export const STORE_DIRECTORY = "cib";

/** A longer log starts a new generation. */
const ROTATE_BYTES = 8 * 1024 * 1024;
/** The sync mark (mark.ts) records how much of the log is durable. It is fsynced after this much idle time. */
const IDLE_MS = 100;
/** Damaged files kept for inspection; older ones are removed. */
const MAX_DAMAGED_FILES = 6;
const DAMAGED = "damaged-";

/** The state that was recovered at startup. */
export interface StoreInitial extends Omit<KernelInitial, "cib"> {
  /** The durable document (no status section); undefined when the store is empty or damaged. */
  readonly cib: Element | undefined;
  /** Log messages about what was repaired or set aside. */
  readonly notes: readonly { readonly code: EventCode; readonly text: string }[];
}

export interface Store {
  readonly initial: StoreInitial;
  /**
   * Writes the records in order, and resolves when they are on disk.
   * @throws SystoleError (disk-full, disk-read-only, disk-failed, directory-permission); every later write fails too.
   */
  persist(records: readonly StoreRecord[]): Promise<void>;
  close(): Promise<void>;
}

/** For tests and benchmarks. */
export interface StoreOptions {
  readonly files?: StoreFiles;
  readonly rotateBytes?: number;
  readonly timers?: Pick<Timers, "after">;
}

/**
 * Creates the directory if it is missing, truncates a torn tail, and sets damaged files aside.
 * @throws SystoleError if the directory is unusable, or a later release wrote it (store-version).
 */
export async function openStore(directory: string, options: StoreOptions = {}): Promise<Store> {
  const files = options.files ?? realFiles;
  await files.makeDirectory(directory);
  const recovered = await recover(directory, files);
  const store = new DirectoryStore(directory, files, recovered, options);
  await store.open(recovered);
  return store;
}

class DirectoryStore implements Store {
  initial: StoreInitial;
  readonly #directory: string;
  readonly #files: StoreFiles;
  readonly #rotateBytes: number;
  readonly #timers: Pick<Timers, "after">;
  /** Mirror of the disk's content, from which the next snapshot is made. */
  readonly #log: DurableLog;
  #generation: number;
  #file: StoreFile | undefined;
  #mark: StoreFile | undefined;
  #end = 0;
  #sum: Uint8Array = FIRST_SUM;
  #cancelMarkSync: () => void = () => undefined;
  /** Serializes all writes. A failure is permanent. */
  #work: Promise<void> = Promise.resolve();

  constructor(directory: string, files: StoreFiles, recovered: Recovered, options: StoreOptions) {
    this.#directory = directory;
    this.#files = files;
    this.#rotateBytes = options.rotateBytes ?? ROTATE_BYTES;
    this.#timers = options.timers ?? realTimers;
    this.#log = recovered.log;
    this.#generation = recovered.generation;
    const { position, document, entries } = recovered.log;
    const { recentRequests, history } = snapshotOf(recovered.log);
    this.initial = {
      cib: position.intact || isRestored(position) ? document : undefined,
      position,
      recentRequests,
      entries: [...entries],
      history,
      notes: [],
    };
  }

  /** Repairs the directory and opens the log for writing. */
  async open(recovered: Recovered): Promise<void> {
    const notes: { code: EventCode; text: string }[] = [];
    if (recovered.damage !== undefined) {
      this.#generation = recovered.generation + 1;
      await this.#beginLog("damaged");
      const aside = await this.#setAside(recovered.generation);
      const kept = aside === "" ? "No files were left to set aside" : `It was set aside as ${aside}`;
      const text = `The store in ${this.#directory} is damaged: ${recovered.damage}. ${kept}; this node cannot vote until it has resynchronized from the others.`;
      notes.push({ code: "store-damaged", text });
    } else if (recovered.tail === undefined) {
      await this.#beginLog("empty");
    } else {
      await this.#continueLog(recovered.tail);
      if (recovered.tail.torn) {
        notes.push({
          code: "store-tail",
          text: `The last write to ${this.#directory} was incomplete when the node stopped; it was truncated. Nothing that was acknowledged is lost.`,
        });
      }
    }

    for (const name of recovered.leftOver) {
      if (name !== this.#logName()) await this.#files.remove(this.#path(name));
    }

    this.#mark = await this.#files.open(this.#path(MARK), false);
    await this.#files.syncDirectory(this.#directory);
    await this.#writeMark();
    this.initial = { ...this.initial, notes };
  }

  persist(records: readonly StoreRecord[]): Promise<void> {
    const done = this.#work.then(() => this.#write(records));
    // The caller does not wait for rotation and the mark, but the next write does.
    this.#work = done.then(async () => {
      if (this.#end > this.#rotateBytes) await this.#rotate();
      await this.#writeMark();
    });
    this.#work.catch(() => undefined);
    return done;
  }

  async close(): Promise<void> {
    this.#cancelMarkSync();
    await this.#work.catch(() => undefined);
    for (const file of [this.#file, this.#mark]) {
      await file?.sync().catch(() => undefined);
      await file?.close();
    }
    this.#file = undefined;
    this.#mark = undefined;
  }

  /**
   * Appends the records to the log. A record that replaces the `whole` document starts a new generation instead.
   */
  async #write(records: readonly StoreRecord[]): Promise<void> {
    const whole = records.find((record) => record.record === "whole");
    if (whole !== undefined) await this.#keepDiscarded(whole.snapshot);

    this.#remember(records);
    if (whole !== undefined) await this.#rotate();
    else await this.#append(encode(records));
  }

  /**
   * If the replacement discards changes, saves the present document to a file first. Only the operator deletes that
   * file.
   */
  async #keepDiscarded(replacement: LogSnapshot): Promise<void> {
    const { document } = this.#log;
    const name = discardedBy(replacement, this.#log, isUnfenced(document))?.file;
    if (name === undefined) return;

    const file = await this.#files.open(this.#path(name), true);
    await file.write(new TextEncoder().encode(formatXml(document)), 0);
    await file.sync();
    await file.close();
    await this.#files.syncDirectory(this.#directory);
  }

  #remember(records: readonly StoreRecord[]): void {
    const problem = replayRecords(this.#log, records);
    assert(problem === undefined, `a record was written that does not fit: ${problem}`);
  }

  /** Writes and syncs one frame. */
  async #append(payload: Uint8Array): Promise<void> {
    const file = this.#file;
    if (file === undefined) throw diskError(this.#directory, new Error("the store is closed"));
    const { bytes, sum } = makeFrame(this.#sum, payload);
    await file.write(bytes, this.#end);
    await file.sync();
    this.#end += bytes.length;
    this.#sum = sum;
  }

  /**
   * Updates the sync mark. Syncing it at once would double the cost of a change, so that waits until the store is idle.
   */
  async #writeMark(): Promise<void> {
    await this.#mark?.write(makeMark(this.#generation, this.#end, this.#sum), 0);
    this.#cancelMarkSync();
    this.#cancelMarkSync = this.#timers.after(IDLE_MS, () => {
      this.#work = this.#work.then(() => this.#mark?.sync());
      this.#work.catch(() => undefined);
    });
  }

  async #beginLog(base: LogBase): Promise<void> {
    const file = await this.#files.open(this.#path(this.#logName()), true);
    await this.#file?.close();
    this.#file = file;
    this.#end = 0;
    this.#sum = FIRST_SUM;
    await this.#append(makeHeader(this.#generation, base));
    await this.#files.syncDirectory(this.#directory);
  }

  async #continueLog(tail: { readonly end: number; readonly sum: Uint8Array; readonly torn: boolean }): Promise<void> {
    this.#file = await this.#files.open(this.#path(this.#logName()), false);
    this.#end = tail.end;
    this.#sum = Uint8Array.from(tail.sum);
    // Sync before anything relies on the recovered data: the crash may have come before its sync.
    if (tail.torn) await this.#file.truncate(tail.end);
    await this.#file.sync();
  }

  /**
   * Starts the next generation: first its log, then the snapshot that makes it valid, then the old files are removed.
   */
  async #rotate(): Promise<void> {
    const old = this.#generation;
    this.#generation = old + 1;
    await this.#beginLog("snapshot");
    const name = `snapshot-${this.#generation}`;
    const header = makeFrame(FIRST_SUM, makeHeader(this.#generation, "snapshot"));
    const body = makeFrame(header.sum, encode(snapshotOf(this.#log)));
    const file = await this.#files.open(this.#path(`${name}.tmp`), true);
    await file.write(header.bytes, 0);
    await file.write(body.bytes, header.bytes.length);
    await file.sync();
    await file.close();
    await this.#files.rename(this.#path(`${name}.tmp`), this.#path(name));
    await this.#files.syncDirectory(this.#directory);
    await this.#files.remove(this.#path(`snapshot-${old}`));
    await this.#files.remove(this.#path(`log-${old}`));
  }

  #path(name: string): string {
    return join(this.#directory, name);
  }

  #logName(): string {
    return `log-${this.#generation}`;
  }

  /** Renames a generation's files out of the way, and prunes older ones. Returns the new names. */
  async #setAside(generation: number): Promise<string> {
    const names = await this.#files.list(this.#directory);
    const moved: string[] = [];
    for (const name of [`log-${generation}`, `snapshot-${generation}`]) {
      if (!names.includes(name)) continue;
      await this.#files.rename(this.#path(name), this.#path(`${DAMAGED}${name}`));
      moved.push(`${DAMAGED}${name}`);
    }
    const kept = [...new Set([...names.filter((name) => name.startsWith(DAMAGED)), ...moved])].sort(byGeneration);
    for (const name of kept.slice(0, Math.max(0, kept.length - MAX_DAMAGED_FILES)))
      await this.#files.remove(this.#path(name));
    await this.#files.syncDirectory(this.#directory);
    return moved.join(" and ");
  }
}

function byGeneration(a: string, b: string): number {
  return Number(a.split("-")[2]) - Number(b.split("-")[2]) || (a < b ? -1 : 1);
}

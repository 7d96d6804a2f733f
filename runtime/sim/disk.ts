// Simulated disk at the level of store records. Persisted records survive a crash; of an interrupted batch, any prefix
// may. Some seeds run the real store on simulated files instead (test/sim/files.ts).

import type { Element } from "../kernel/cib/element.ts";
import { DurableLog } from "../kernel/cib/log.ts";
import { applyPatchset } from "../kernel/cib/patchset.ts";
import { EMPTY_POSITION } from "../kernel/cib/selection.ts";
import type { KernelInitial } from "../kernel/kernel.ts";
import type { StoreRecord } from "../kernel/messages.ts";
import type { DiskOptions } from "./options.ts";
import type { EventQueue } from "./queue.ts";
import type { Random } from "./random.ts";

/** The most that a disk with the `forgetful` bug loses with its power. */
const FORGOTTEN_RECORDS = 12;

export type PersistResult =
  | { readonly ok: true }
  | { readonly ok: false; readonly code: string; readonly text: string };

/** Injected disk faults and sync latency. */
export class DiskFaults {
  readonly #queue: EventQueue;
  readonly #random: Random;
  readonly #options: DiskOptions;
  /** The errno with which all writes fail: ENOSPC, EIO, EROFS. */
  failure: string | undefined;
  /** Multiplies the duration of every sync. */
  slowness = 1;

  constructor(queue: EventQueue, random: Random, options: DiskOptions) {
    this.#queue = queue;
    this.#random = random;
    this.#options = options;
  }

  sync(done: () => void): void {
    const slow = this.#random.chance(this.#options.slowRate) ? this.#random.exponential(this.#options.slowMs) : 0;
    this.#queue.after((this.#random.exponential(this.#options.syncMs) + slow) * this.slowness, done);
  }
}

export interface Disk {
  readonly faults: DiskFaults;
  /** Recovers the store for a starting process, possibly after a delay. */
  open(initialCib: Element, done: (initial: KernelInitial) => void): void;
  /** `done` is called once, unless the process exits first. */
  persist(records: readonly StoreRecord[], done: (result: PersistResult) => void): void;
  /** A crash or power loss: pending writes survive in part. */
  interrupt(powerLost: boolean): void;
  /** Destroys the store. */
  lose(): void;
  /** Corrupts some bits, and returns where. */
  corrupt(): string | undefined;
}

interface Batch {
  readonly records: readonly StoreRecord[];
  readonly done: (result: PersistResult) => void;
}

export class RecordDisk implements Disk {
  readonly faults: DiskFaults;
  readonly #random: Random;
  readonly #options: DiskOptions;
  #records: StoreRecord[] = [];
  /** Caches the replayed prefix, so that the next start reads only newer records. */
  #read: { readonly log: DurableLog; count: number } | undefined;
  #waiting: Batch[] = [];
  #busy = false;
  #damaged = false;
  /** Invalidates pending writes when the process exits. */
  #generation = 0;

  readonly #report: (text: string) => void;

  /** `report` is called if the records do not form a log, which no disk fault can cause. */
  constructor(queue: EventQueue, random: Random, options: DiskOptions, report: (text: string) => void) {
    this.#random = random;
    this.#options = options;
    this.#report = report;
    this.faults = new DiskFaults(queue, random, options);
  }

  persist(records: readonly StoreRecord[], done: (result: PersistResult) => void): void {
    this.#waiting.push({ records, done });
    if (!this.#busy) this.#next();
  }

  #next(): void {
    const batch = this.#waiting[0];
    this.#busy = batch !== undefined;
    if (batch === undefined) return;
    const generation = this.#generation;
    this.faults.sync(() => {
      if (generation !== this.#generation) return;
      const { failure } = this.faults;
      if (failure !== undefined) {
        this.#write(batch.records, this.#random.integer(0, batch.records.length));
        this.#finish({ ok: false, code: failure, text: "the disk has failed, as it was to" });
        return;
      }
      this.#write(batch.records, batch.records.length);
      this.#finish({ ok: true });
    });
  }

  #write(records: readonly StoreRecord[], count: number): void {
    for (const record of records.slice(0, count)) {
      // A snapshot replaces all earlier records, as the real store does by an atomic rename.
      if (record.record === "whole") {
        this.#records = [];
        this.#read = undefined;
      }
      this.#records.push(record);
    }
  }

  #finish(result: PersistResult): void {
    const batch = this.#waiting.shift();
    batch?.done(result);
    this.#next();
  }

  interrupt(powerLost: boolean): void {
    this.#generation += 1;
    const batch = this.#waiting[0];
    this.#waiting = [];
    this.#busy = false;
    if (batch !== undefined && this.faults.failure === undefined) {
      this.#write(batch.records, this.#random.integer(0, batch.records.length));
    }
    if (powerLost && this.#options.forgetful) {
      this.#records.length = Math.max(
        Math.min(1, this.#records.length),
        this.#records.length - this.#random.integer(0, FORGOTTEN_RECORDS),
      );
      this.#read = undefined;
    }
  }

  lose(): void {
    this.#damaged = this.#damaged || this.#records.length > 0;
    this.#records = [];
    this.#read = undefined;
  }

  /** At this level, the store detects corruption and discards everything. */
  corrupt(): string | undefined {
    if (this.#records.length === 0) return undefined;
    this.lose();
    return "its records";
  }

  /** Replays the records through the kernel's own log. The store stays damaged until a snapshot is written. */
  open(initialCib: Element, done: (initial: KernelInitial) => void): void {
    if (this.#records.some((record) => record.record === "whole")) this.#damaged = false;
    const log = this.#readRecords(initialCib);
    const recentRequests = [...log.recent].map(([id, version]) => ({ id, version }));
    const entries = [...log.entries];
    done({ cib: log.document, position: log.position, recentRequests, entries, history: log.history });
  }

  #readRecords(initialCib: Element): DurableLog {
    const empty = this.#records.length === 0 && !this.#damaged;
    const position = { ...EMPTY_POSITION, empty };
    const begin = { cib: initialCib, position, recentRequests: [], entries: [], history: [] };
    const read = this.#read ?? { log: new DurableLog(begin), count: 0 };
    const { log } = read;

    for (; read.count < this.#records.length; read.count += 1) {
      const record = this.#records[read.count];
      if (record === undefined) break;
      if (record.record !== "entry") log.advance({ record });
      else {
        const patched = applyPatchset(log.document, record.entry.patchset);
        if (!patched.ok || record.entry.index !== log.position.index + 1) {
          this.#report(
            `entry ${record.entry.index} stands behind ${log.position.index}${patched.ok ? "" : `: ${patched.reason}`}`,
          );
          this.lose();
          return this.#readRecords(initialCib);
        }
        log.advance({ record, after: patched.cib });
      }
    }

    // An empty disk is not cached, because its initial position may change.
    if (!empty && this.#records.length > 0) this.#read = read;
    return log;
  }
}

// The write-ahead log as the kernel sees it, with group commit.
//
// The state of a `DurableLog` advances only when the disk has confirmed a write. Records queued during a write go into
// the next one.

import { assert } from "../assert.ts";
import type {
  CibVersion,
  CompletedRequest,
  KernelEffect,
  LogDifference,
  LogEntry,
  LogPosition,
  LogSnapshot,
  NodeIncarnation,
  PastChange,
  StoreRecord,
} from "../messages.ts";
import { isRestored } from "../quorum/era.ts";
import type { Element } from "./element.ts";
import { History } from "./history.ts";
import { applyPatchset } from "./patchset.ts";
import { recordCompleted } from "./recent-requests.ts";
import { durableDocument } from "./version.ts";

/** Size of the request deduplication table, which is part of the replicated state. */
export const RECENT_REQUESTS = 8192;
/** Log retention, in entries and in elements that they create. A node further behind receives a snapshot. */
const RETAINED_ENTRIES = 512;
const RETAINED_ELEMENTS = 20_000;
const MAX_BATCH_RECORDS = 1024;

/** A log on disk, or the coordinator's candidate in memory. */
export interface LogState {
  /** The durable document: the CIB without its status section (version.ts). */
  readonly document: Element;
  readonly position: LogPosition;
  /** The retained entries, ending at `position`. */
  readonly entries: readonly LogEntry[];
  /** The deduplication table: the resulting version of each recent request, by id. */
  readonly recent: ReadonlyMap<string, CibVersion>;
  /** The change history, oldest first. */
  readonly history: readonly PastChange[];
}

/** A record to persist, and the resulting document if it changes. */
export interface LogWrite {
  readonly record: StoreRecord;
  readonly after?: Element;
}

/** Positive if `a` is more up to date, as in Raft: it then has every acknowledged entry that `b` has. */
export function compareLogs(a: LogPosition, b: LogPosition): number {
  return a.adoptedPrimary - b.adoptedPrimary || a.index - b.index;
}

export function snapshotOf(log: LogState): LogSnapshot {
  const recentRequests: CompletedRequest[] = [];
  for (const [id, version] of log.recent) recentRequests.push({ id, version });
  return { cib: log.document, position: log.position, recentRequests, history: log.history };
}

/** The entries or snapshot that catch up a log ending at `position`; undefined if it is up to date. */
export function catchUpFor(log: LogState, position: LogPosition): LogDifference | undefined {
  const whole: LogDifference = { difference: "whole", snapshot: snapshotOf(log) };
  if (!position.intact || !log.position.intact) return whole;
  if (log.position === position || sameEnd(log.position, position)) return undefined;
  // Log matching: logs that share (primaryNumber, index) are equal up to there.
  const at = log.entries.findIndex((entry) => sameEnd(entry, position));
  if (at >= 0) return { difference: "entries", entries: log.entries.slice(at + 1) };
  if (position.index === 0 && log.entries[0]?.index === 1) return { difference: "entries", entries: log.entries };
  return whole;
}

/**
 * True if two logs end with the same entry. Tentative entries (primary number 0) never match, because two of them can
 * differ at the same index.
 */
function sameEnd(a: { primaryNumber: number; index: number }, b: { primaryNumber: number; index: number }): boolean {
  return a.primaryNumber === b.primaryNumber && a.index === b.index && (a.primaryNumber > 0 || a.index === 0);
}

/** Applies a catch-up in memory and lists the writes that persist it. Returns an error message on a mismatch. */
export function extendLog(
  log: LogState,
  difference: LogDifference | undefined,
): { readonly log: LogState; readonly work: readonly LogWrite[] } | string {
  if (difference === undefined) return { log, work: [] };
  if (difference.difference === "whole") {
    const { cib, position, recentRequests, history } = difference.snapshot;
    const recent = new Map(recentRequests.map((request) => [request.id, request.version]));
    const document = durableDocument(cib);
    const whole: LogState = { document, position: { ...position, intact: true }, entries: [], recent, history };
    return { log: whole, work: [{ record: { record: "whole", snapshot: difference.snapshot }, after: document }] };
  }

  let document = log.document;
  let index = log.position.index;
  const recent = new Map(log.recent);
  const history = new History(log.history);
  const work: LogWrite[] = [];
  for (const entry of difference.entries) {
    if (entry.index !== index + 1) return `Entry ${entry.index} came after ${index}.`;
    const patched = applyPatchset(document, entry.patchset);
    if (!patched.ok) return patched.reason;
    history.add(entry, document, patched.cib);
    document = patched.cib;
    index = entry.index;
    recordCompleted(recent, entry.requestId, entry.patchset.target, RECENT_REQUESTS);
    work.push({ record: { record: "entry", entry }, after: document });
  }

  const last = difference.entries[difference.entries.length - 1];
  const primaryNumber = last?.primaryNumber ?? log.position.primaryNumber;
  const position = { ...log.position, primaryNumber, index };
  return {
    log: { document, position, entries: [...log.entries, ...difference.entries], recent, history: history.changes },
    work,
  };
}

export class DurableLog implements LogState {
  document: Element;
  position: LogPosition;
  entries: LogEntry[];
  recent: Map<string, CibVersion>;
  #history: History;
  #queued: LogWrite[] = [];
  #pendingWrite: { readonly id: number; readonly work: readonly LogWrite[]; readonly sinceMs: number } | undefined;
  #lastId = 0;
  /** The approximate number of elements in `entries`. */
  #weight = 0;

  constructor(initial: {
    readonly cib: Element;
    readonly position: LogPosition;
    readonly recentRequests: readonly CompletedRequest[];
    readonly entries: readonly LogEntry[];
    readonly history: readonly PastChange[];
  }) {
    this.document = durableDocument(initial.cib);
    this.position = initial.position;
    this.entries = [...initial.entries];
    this.recent = new Map(initial.recentRequests.map((request) => [request.id, request.version]));
    this.#history = new History(initial.history);
    for (const entry of this.entries) this.#weight += weightOf(entry);
    this.#trim();
  }

  get history(): readonly PastChange[] {
    return this.#history.changes;
  }

  /** True while a write is pending. The end of the log is uncertain meanwhile. */
  get busy(): boolean {
    return this.#pendingWrite !== undefined;
  }

  get busySinceMs(): number | undefined {
    return this.#pendingWrite?.sinceMs;
  }

  /** True if records wait for the next write. */
  get hasQueued(): boolean {
    return this.#queued.length > 0;
  }

  enqueue(work: LogWrite): void {
    // These rules are not asserted in `advance`, which also replays what a disk or a backup holds.
    const { record } = work;
    const { promisedPrimary } = this.position;
    if (record.record === "promise") {
      assert(record.primaryNumber > promisedPrimary, "a node promises only higher primary numbers, each once");
    } else if (record.record === "adopt") {
      assert(record.primaryNumber === promisedPrimary, "a log is adopted only under the number promised on disk");
    } else if (record.record === "whole") {
      assert(record.snapshot.position.promisedPrimary === promisedPrimary, "a snapshot must keep the node's promise");
    }
    this.#queued.push(work);
  }

  /** Drops the queued records. A write that has begun is not affected. */
  dropWaiting(): void {
    this.#queued = [];
  }

  /** Starts the next write, unless one is pending or nothing is queued. */
  flush(nowMs: number): KernelEffect | undefined {
    if (this.#pendingWrite !== undefined || this.#queued.length === 0) return undefined;
    const work = this.#queued.slice(0, MAX_BATCH_RECORDS);
    this.#queued = this.#queued.slice(MAX_BATCH_RECORDS);
    this.#lastId += 1;
    this.#pendingWrite = { id: this.#lastId, work, sinceMs: nowMs };
    return { type: "persist", id: this.#lastId, records: work.map((item) => item.record) };
  }

  /** Applies the records of a write that the disk has confirmed. Returns false if `id` is not the pending write. */
  persisted(id: number): boolean {
    if (this.#pendingWrite?.id !== id) return false;
    const { work } = this.#pendingWrite;
    this.#pendingWrite = undefined;
    for (const item of work) this.advance(item);
    return true;
  }

  /** Applies a persisted record. The store also calls this, to track what it has written. */
  advance({ record, after }: LogWrite): void {
    if (record.record === "promise") {
      this.position = { ...this.position, promisedPrimary: record.primaryNumber, promisedMembers: record.members };
    } else if (record.record === "adopt") {
      const { primaryNumber } = record;
      this.position = { ...this.position, adoptedPrimary: primaryNumber, wholePrimary: primaryNumber };
    } else if (record.record === "whole") {
      const { cib, position, recentRequests, history } = record.snapshot;
      this.document = after ?? durableDocument(cib);
      this.position = { ...position, intact: !isRestored(position), empty: false };
      this.entries = [];
      this.#weight = 0;
      this.recent = new Map(recentRequests.map((request) => [request.id, request.version]));
      this.#history = new History(history);
    } else {
      this.#append(record.entry, after);
    }
  }

  #append(entry: LogEntry, after: Element | undefined): void {
    assert(after !== undefined && entry.index === this.position.index + 1, `log entry ${entry.index} out of order`);
    this.#history.add(entry, this.document, after);
    this.document = after;
    const adoptedPrimary = Math.max(this.position.adoptedPrimary, entry.primaryNumber);
    this.position = { ...this.position, primaryNumber: entry.primaryNumber, index: entry.index, adoptedPrimary };
    this.entries.push(entry);
    this.#weight += weightOf(entry);
    recordCompleted(this.recent, entry.requestId, entry.patchset.target, RECENT_REQUESTS);
    this.#trim();
  }

  #trim(): void {
    // Trim half at a time, so that dropping from the front of an array stays cheap.
    if (this.entries.length <= 2 * RETAINED_ENTRIES && this.#weight <= RETAINED_ELEMENTS) return;
    let keepFrom = Math.max(0, this.entries.length - RETAINED_ENTRIES);
    let weight = 0;
    for (let i = this.entries.length - 1; i >= keepFrom; i -= 1) {
      const entry = this.entries[i];
      const next = weight + (entry === undefined ? 0 : weightOf(entry));
      if (next > RETAINED_ELEMENTS / 2) keepFrom = i + 1;
      else weight = next;
    }
    this.entries = this.entries.slice(keepFrom);
    this.#weight = weight;
  }
}

/** The approximate memory cost of an entry, in elements. */
function weightOf(entry: LogEntry): number {
  let weight = 0;
  for (const change of entry.patchset.changes) weight += change.operation === "create" ? sizeOf(change.element) : 1;
  return weight;
}

function sizeOf(element: Element): number {
  let size = 1;
  for (const child of element.children) size += sizeOf(child);
  return size;
}

export function incarnationsOf(members: readonly NodeIncarnation[]): NodeIncarnation[] {
  return members.map(({ id, incarnation }) => ({ id, incarnation }));
}

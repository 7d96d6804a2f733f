// One node's copy of the availability record: a bounded set of marks. The content of the set depends only on which
// marks were added, not on their order.

import { instanceKey, type Mark } from "../../../model/records/availability/marks.ts";
import { checksumOf } from "../../../model/values/checksum.ts";

/** A failover takes about one mark for each resource. */
export const MAX_MARKS = 20_000;

/** Old marks are dropped in batches of this share of the limit. */
const BATCH_SHARE = 0.1;

const DAY_MS = 86_400_000;
/** The order of marks with the same time. */
const KINDS: readonly Mark["kind"][] = ["started", "lost", "fence", "down", "disabled", "joined", "up"];

/**
 * A checksum of the marks of each day, by the number of the day. Two copies exchange only the days in which they
 * differ.
 */
export type Digest = Readonly<Record<string, number>>;

/** Zero only for equal marks. */
type Order = (first: Mark, second: Mark) => number;

interface Retained {
  /** Oldest first. */
  readonly marks: readonly Mark[];
  /**
   * The record is complete from this time on. Older marks only say what the state was then. Undefined for an empty
   * record.
   */
  readonly sinceEpochMs: number | undefined;
}

export class MarkSet {
  readonly #limit: number;
  readonly #checksums = new Map<number, number>();
  #marks: Mark[] = [];
  #retained: Retained | undefined;
  #retainedCount = 0;

  constructor(limit = MAX_MARKS) {
    this.#limit = limit;
  }

  /** Adds marks, and returns those that are new, oldest first. */
  add(marks: readonly Mark[]): Mark[] {
    const order = timeOrder();
    const isSame = (mark: Mark, other: Mark | undefined): boolean => other !== undefined && order(mark, other) === 0;
    const added = marks
      .toSorted(order)
      .filter((mark, index, sorted) => !isSame(mark, sorted[index - 1]))
      .filter((mark) => !isSame(mark, this.#marks[lowerBound(this.#marks, mark, order)]))
      .map(compact);
    const [oldest] = added;
    if (oldest === undefined) return [];

    const later = this.#marks.splice(lowerBound(this.#marks, oldest, order));
    for (const mark of [...later, ...added].sort(order)) this.#marks.push(mark);
    for (const mark of added) this.#updateChecksum(mark, 1);

    this.#retained = undefined;
    if (this.#marks.length > this.#retainedCount + BATCH_SHARE * this.#limit) this.#retain();
    return added;
  }

  /**
   * All marks, oldest first. Includes marks that are about to be dropped. The list grows in place, and is replaced when
   * marks are dropped.
   */
  get sorted(): readonly Mark[] {
    return this.#marks;
  }

  /** The marks that are kept. It is the same object until a mark is added. */
  get retained(): Retained {
    return this.#retained ?? this.#retain();
  }

  get digest(): Digest {
    if (this.#retained === undefined) this.#retain();
    return Object.fromEntries(this.#checksums);
  }

  /** The marks that a copy with this digest may lack. */
  beyond(other: Digest): Mark[] {
    const { digest } = this;
    return this.retained.marks.filter((mark) => digest[dayOf(mark)] !== other[dayOf(mark)]);
  }

  /** Keeps the newest marks, and of the older ones the last about each subject. */
  #retain(): Retained {
    const older = this.#marks.slice(0, -this.#limit);
    const sinceEpochMs = this.#marks[older.length]?.epochMs;

    const subjects = new Set<string>();
    const dropped = new Set<Mark>();
    for (const mark of older.reverse()) {
      const subject = subjectOf(mark);
      if (subjects.has(subject) || subjects.size === this.#limit) dropped.add(mark);
      else subjects.add(subject);
    }

    for (const mark of dropped) this.#updateChecksum(mark, -1);
    if (dropped.size > 0) this.#marks = this.#marks.filter((mark) => !dropped.has(mark));

    this.#retainedCount = this.#marks.length;
    this.#retained = { marks: [...this.#marks], sinceEpochMs };
    return this.#retained;
  }

  #updateChecksum(mark: Mark, sign: 1 | -1): void {
    const day = dayOf(mark);
    const sum = ((this.#checksums.get(day) ?? 0) + sign * checksumOf(keyOf(mark))) >>> 0;
    if (sum === 0) this.#checksums.delete(day);
    else this.#checksums.set(day, sum);
  }
}

/** The number of marks before this one. */
function lowerBound(sorted: readonly Mark[], mark: Mark, order: Order): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (order(sorted[middle] ?? mark, mark) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/**
 * A total order of marks: by time, then by kind, then by content. Thousands of marks can have the same time, so each
 * order caches their keys while it is used. The keys are too large for the set to keep.
 */
function timeOrder(): Order {
  const keys = new Map<Mark, string>();
  const cachedKey = (mark: Mark): string => {
    const key = keys.get(mark) ?? keyOf(mark);
    keys.set(mark, key);
    return key;
  };

  return (first, second) =>
    first.epochMs - second.epochMs ||
    KINDS.indexOf(first.kind) - KINDS.indexOf(second.kind) ||
    (cachedKey(first) < cachedKey(second) ? -1 : Number(cachedKey(first) > cachedKey(second)));
}

/** Copies a mark to save memory: a parsed object has no spare fields, and shares short strings with the others. */
function compact(mark: Mark): Mark {
  return JSON.parse(JSON.stringify(mark));
}

function keyOf(mark: Mark): string {
  return JSON.stringify(mark, Object.keys(mark).sort());
}

/** What a mark describes the state of. A later mark with the same subject supersedes it. */
function subjectOf(mark: Mark): string {
  if (mark.kind === "up" || mark.kind === "down") return instanceKey(mark.resource, mark.node);
  if (mark.kind === "disabled") return mark.resource;
  const detail = "by" in mark ? mark.by : mark.kind === "fence" ? mark.isFailed : mark.isReboot;
  return `${mark.kind} ${mark.node} ${detail}`;
}

function dayOf({ epochMs }: Mark): number {
  return Math.floor(epochMs / DAY_MS);
}

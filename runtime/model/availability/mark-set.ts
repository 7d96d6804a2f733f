// One node's copy of the availability record: a bounded set of marks. Its content depends only on the marks that were
// added, not on their order.

import { instanceKey, type Mark } from "./marks.ts";

/** A failover takes about one mark for each resource. */
export const MAX_MARKS = 20_000;

const DAY_MS = 86_400_000;
/** The order of marks with the same time. */
const KINDS: readonly Mark["kind"][] = ["started", "lost", "fence", "down", "disabled", "joined", "up"];

/**
 * A checksum of the marks of each day, by the number of the day. Two copies exchange only the days in which they
 * differ.
 */
export type Digest = Readonly<Record<string, number>>;

interface Entry {
  readonly mark: Mark;
  readonly key: string;
  readonly checksum: number;
}

export interface Retained {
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
  #entries = new Map<string, Entry>();
  #retained: Retained | undefined;

  constructor(limit = MAX_MARKS) {
    this.#limit = limit;
  }

  /** Returns those that are new. */
  add(marks: readonly Mark[]): Mark[] {
    const added: Mark[] = [];
    for (const mark of marks) {
      const key = JSON.stringify(mark, Object.keys(mark).sort());
      if (this.#entries.has(key)) continue;
      this.#entries.set(key, { mark, key, checksum: checksumOf(key) });
      added.push(mark);
    }

    if (added.length > 0) this.#retained = undefined;
    if (this.#entries.size > 3 * this.#limit) this.#retain();
    return added;
  }

  /** The same object until a mark is added. */
  get retained(): Retained {
    return this.#retained ?? this.#retain();
  }

  get digest(): Digest {
    if (this.#retained === undefined) this.#retain();
    const sums: Record<string, number> = {};
    for (const { mark, checksum } of this.#entries.values())
      sums[dayOf(mark)] = ((sums[dayOf(mark)] ?? 0) + checksum) >>> 0;
    return sums;
  }

  /** The marks that a copy with this digest may lack. */
  beyond(other: Digest): Mark[] {
    const { digest } = this;
    return this.retained.marks.filter((mark) => digest[dayOf(mark)] !== other[dayOf(mark)]);
  }

  /** Keeps the newest marks, and of the older ones the last about each subject. */
  #retain(): Retained {
    const all = [...this.#entries.values()].sort(byTime);
    const recent = all.slice(-this.#limit);
    const older = all.slice(0, all.length - recent.length);
    const last = new Map(older.map((entry) => [subjectOf(entry.mark), entry]));
    const kept = [...[...last.values()].sort(byTime).slice(-this.#limit), ...recent];

    this.#entries = new Map(kept.map((entry) => [entry.key, entry]));
    this.#retained = { marks: kept.map(({ mark }) => mark), sinceEpochMs: recent[0]?.mark.epochMs };
    return this.#retained;
  }
}

function byTime(one: Entry, other: Entry): number {
  const kinds = KINDS.indexOf(one.mark.kind) - KINDS.indexOf(other.mark.kind);
  return one.mark.epochMs - other.mark.epochMs || kinds || (one.key < other.key ? -1 : 1);
}

function subjectOf(mark: Mark): string {
  if (mark.kind === "up" || mark.kind === "down") return instanceKey(mark.resource, mark.node);
  if (mark.kind === "disabled") return mark.resource;
  const detail = "by" in mark ? mark.by : mark.kind === "fence" ? mark.isFailed : mark.isReboot;
  return `${mark.kind} ${mark.node} ${detail}`;
}

function dayOf({ epochMs }: Mark): number {
  return Math.floor(epochMs / DAY_MS);
}

function checksumOf(text: string): number {
  let sum = 0;
  for (let at = 0; at < text.length; at += 1) {
    sum = Math.imul(sum ^ text.charCodeAt(at), 0x2c1b3c6d);
    sum ^= sum >>> 15;
  }
  return sum >>> 0;
}

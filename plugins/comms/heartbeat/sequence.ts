// Tracks the sequence numbers of one peer: gaps, retransmission requests and acknowledgements.

interface Missing {
  readonly requestAtMs: number;
  readonly tries: number;
}

/** After a larger gap, the sender no longer has the messages. */
const MAX_GAP = 250;
const MAX_MISSING = 500;
const RETRY_MS = 250;
/** A message is then given up, or peers would wait forever for this node's acknowledgement. */
const MAX_TRIES = 40;
/** Heartbeat retransmits at most this many per request. */
export const MAX_REQUESTED = 50;
/** Each node acknowledges every tenth message, at its own offset. */
const ACKNOWLEDGED = 10;

interface Range {
  readonly first: number;
  readonly last: number;
}

/** `late`: a message that was missing. `known`: a duplicate, or one that was given up. */
export type Arrival = "new" | "late" | "known";

/** Pure: time is an argument. */
export class Sequence {
  readonly #share: number;
  #last: number | undefined;
  #acknowledged = 0;
  readonly #missing = new Map<number, Missing>();

  /** `share`: this node's acknowledgement offset, 0 to 9. */
  constructor(share: number) {
    this.#share = share;
  }

  /** Called when the peer restarted or was lost: its next message starts a new sequence. */
  reset(): void {
    this.#last = undefined;
    this.#acknowledged = 0;
    this.#missing.clear();
  }

  get missing(): number {
    return this.#missing.size;
  }

  take(seq: number, nowMs: number): Arrival {
    const last = this.#last ?? seq - 1;
    if (this.#last === undefined) this.#acknowledged = last;
    if (seq <= last) return this.#missing.delete(seq) ? "late" : "known";

    this.#last = seq;
    const gap = seq - last - 1;
    if (gap > MAX_GAP || this.#missing.size + gap > MAX_MISSING) return "new";
    const requestAtMs = nowMs + firstDelayMs(seq, this.#share);
    for (let skipped = last + 1; skipped < seq; skipped += 1) this.#missing.set(skipped, { requestAtMs, tries: 0 });
    return "new";
  }

  /** Gives a message up. Returns whether it was missing. */
  forget(seq: number): boolean {
    return this.#missing.delete(seq);
  }

  /** The ranges to request now, and the number of messages given up. */
  due(nowMs: number): { readonly ask: readonly Range[]; readonly lost: number } {
    const ask: Range[] = [];
    let lost = 0;
    for (const [seq, { requestAtMs, tries }] of this.#missing) {
      if (requestAtMs > nowMs) continue;
      if (tries >= MAX_TRIES) {
        lost += 1;
        this.#missing.delete(seq);
        continue;
      }
      this.#missing.set(seq, { requestAtMs: nowMs + RETRY_MS, tries: tries + 1 });
      const before = ask.at(-1);
      if (before?.last === seq - 1 && seq - before.first < MAX_REQUESTED)
        ask[ask.length - 1] = { ...before, last: seq };
      else ask.push({ first: seq, last: seq });
    }
    return { ask, lost };
  }

  dueMs(): number {
    let earliest = Number.POSITIVE_INFINITY;
    for (const { requestAtMs } of this.#missing.values()) earliest = Math.min(earliest, requestAtMs);
    return earliest;
  }

  /** The next cumulative acknowledgement, if there is one. */
  acknowledge(): number | undefined {
    if (this.#last === undefined) return undefined;
    const completeUpTo = this.#missing.size === 0 ? this.#last : Math.min(...this.#missing.keys()) - 1;
    // Round down to this node's offset.
    const number = completeUpTo - ((((completeUpTo - this.#share) % ACKNOWLEDGED) + ACKNOWLEDGED) % ACKNOWLEDGED);
    if (number <= this.#acknowledged) return undefined;
    this.#acknowledged = number;
    return number;
  }
}

/** Jitter of 50 to 250 ms, so that not all nodes request at once. */
function firstDelayMs(seq: number, share: number): number {
  return 50 + ((seq * 37 + share * 20) % 200);
}

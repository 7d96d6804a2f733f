// Retransmission buffer with this node's most recent messages.

import type { Field } from "./codec.ts";

const MAX_KEPT = 500;
/** Several nodes request the same message at once, and one retransmission serves all. */
const REPEAT_MS = 240;

interface Sent {
  readonly fields: readonly Field[];
  repeatedMs: number;
}

/** Pure: time is an argument. */
export class History {
  #last = 0;
  readonly #sent = new Map<number, Sent>();

  /** Allocates the next sequence number. */
  next(): number {
    this.#last += 1;
    return this.#last;
  }

  get last(): number {
    return this.#last;
  }

  keep(seq: number, fields: readonly Field[]): void {
    this.#sent.set(seq, { fields, repeatedMs: Number.NEGATIVE_INFINITY });
    this.#sent.delete(seq - MAX_KEPT);
  }

  /** The message to retransmit, `gone` if it was evicted, or undefined if nothing is due. */
  retransmit(seq: number, nowMs: number): readonly Field[] | "gone" | undefined {
    if (seq > this.#last) return undefined;
    const sent = this.#sent.get(seq);
    if (sent === undefined) return "gone";
    if (nowMs - sent.repeatedMs < REPEAT_MS) return undefined;
    sent.repeatedMs = nowMs;
    return sent.fields;
  }
}

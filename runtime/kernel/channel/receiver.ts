// Receiving side of a channel stream: reorders fragments, reassembles messages and acknowledges.

import { assert } from "../assert.ts";
import type { Acknowledge, Fragment } from "../membership/datagram.ts";
import type { Incarnation } from "../membership/view.ts";

/** The limit of buffered out-of-order fragments. It covers all that a sender can have unacknowledged. */
const MAX_OUT_OF_ORDER = 128;

/** Selective acknowledgements per datagram. */
const MAX_SELECTIVE_ACKS = 64;

/** Larger messages are dropped: no sender could have queued them. */
const MAX_MESSAGE_BYTES = 128 * 1024 * 1024;

/** Limits for the messages that are buffered until a view admits their sender. */
const MAX_EARLY_MESSAGES = 1024;
const MAX_EARLY_BYTES = 16 * 1024 * 1024;

/** Delayed acknowledgement: sent after this time or this many fragments. */
const ACKNOWLEDGE_DELAY_MS = 8;
const ACKNOWLEDGE_EVERY = 8;

export class Receiver {
  readonly from: Incarnation;
  readonly stream: number;
  /** Complete messages, in order. The channel drains them once their sender is a member. */
  ready: Uint8Array[] = [];
  #readyBytes = 0;
  #upTo = 0;
  readonly #outOfOrder = new Map<number, Fragment>();
  #fragments: Uint8Array[] = [];
  #fragmentBytes = 0;
  #unacknowledged = 0;
  #acknowledgeAtMs: number | undefined;

  constructor(from: Incarnation, stream: number) {
    this.from = from;
    this.stream = stream;
  }

  /**
   * Takes a fragment, and returns false for a duplicate. `early`: the sender is no member yet, so buffering is bounded.
   */
  receive(fragment: Fragment, early: boolean, nowMs: number): boolean {
    const { sequence } = fragment;
    // The buffer is full. The fragment is dropped without an acknowledgement, so the sender repeats it.
    if (early && (this.ready.length >= MAX_EARLY_MESSAGES || this.#readyBytes + this.#fragmentBytes > MAX_EARLY_BYTES))
      return true;
    // A duplicate, or a fragment too far ahead to buffer. Both are dropped, and answered by an acknowledgement at once.
    if (sequence <= this.#upTo || sequence > this.#upTo + MAX_OUT_OF_ORDER || this.#outOfOrder.has(sequence)) {
      this.#acknowledgeAtMs = nowMs;
      return sequence > this.#upTo + MAX_OUT_OF_ORDER;
    }
    if (sequence > this.#upTo + 1) {
      this.#outOfOrder.set(sequence, fragment);
      this.#acknowledgeAtMs = nowMs;
      return true;
    }

    this.#append(fragment);
    let next = this.#outOfOrder.get(this.#upTo + 1);
    const filledGap = next !== undefined;
    while (next !== undefined) {
      this.#outOfOrder.delete(next.sequence);
      this.#append(next);
      next = this.#outOfOrder.get(this.#upTo + 1);
    }

    this.#unacknowledged += 1;
    const atOnce = filledGap || this.#unacknowledged >= ACKNOWLEDGE_EVERY;
    if (atOnce) this.#acknowledgeAtMs = nowMs;
    else this.#acknowledgeAtMs ??= nowMs + ACKNOWLEDGE_DELAY_MS;
    return true;
  }

  #append(fragment: Fragment): void {
    assert(fragment.sequence === this.#upTo + 1, "each fragment must be taken once, and in order");
    this.#upTo = fragment.sequence;
    this.#fragmentBytes += fragment.bytes.length;
    if (this.#fragmentBytes <= MAX_MESSAGE_BYTES) this.#fragments.push(fragment.bytes);
    if (!fragment.last) return;
    if (this.#fragmentBytes <= MAX_MESSAGE_BYTES) {
      this.ready.push(this.#join());
      this.#readyBytes += this.#fragmentBytes;
    }
    this.#fragments = [];
    this.#fragmentBytes = 0;
  }

  #join(): Uint8Array {
    if (this.#fragments.length === 1) return this.#fragments[0]!;
    const whole = new Uint8Array(this.#fragmentBytes);
    let offset = 0;
    for (const fragment of this.#fragments) {
      whole.set(fragment, offset);
      offset += fragment.length;
    }
    return whole;
  }

  drain(): readonly Uint8Array[] {
    const messages = this.ready;
    if (messages.length > 0) {
      this.ready = [];
      this.#readyBytes = 0;
    }
    return messages;
  }

  deadlineMs(): number {
    return this.#acknowledgeAtMs ?? Number.POSITIVE_INFINITY;
  }

  /** The acknowledgement to send, if one is due. */
  acknowledgement(self: Incarnation, nowMs: number): Acknowledge | undefined {
    if (this.#acknowledgeAtMs === undefined || nowMs < this.#acknowledgeAtMs) return undefined;
    this.#acknowledgeAtMs = undefined;
    this.#unacknowledged = 0;
    const also =
      this.#outOfOrder.size === 0
        ? []
        : [...this.#outOfOrder.keys()].sort((a, b) => a - b).slice(0, MAX_SELECTIVE_ACKS);
    return { type: "acknowledge", incarnation: self, to: this.from, stream: this.stream, upTo: this.#upTo, also };
  }
}

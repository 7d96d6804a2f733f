// Sending side of a channel stream: fragmentation, retransmission and congestion control.
//
// Loss is detected by three later fragments arriving, or by a timeout derived from the round-trip time. The window
// shrinks on loss, so an overflowing socket buffer is not flooded. Bursts are bounded, so heartbeats never queue behind
// bulk data.

import { assert } from "../assert.ts";
import { backoff } from "../backoff.ts";
import type { Acknowledge, Fragment } from "../membership/datagram.ts";
import type { Incarnation } from "../membership/view.ts";

/** The largest congestion window: the number of full datagrams that fit the default UDP receive buffer. */
export const MAX_WINDOW_FRAGMENTS = 64;
const MIN_WINDOW_FRAGMENTS = 8;

/** The most fragments sent to one peer in one step. */
export const MAX_BURST_FRAGMENTS = 32;

/** The limit of the queue for one peer. A peer with a longer backlog is too slow to be a member. */
export const MAX_QUEUED_BYTES = 128 * 1024 * 1024;

/** The channel is broken if a reachable peer acknowledges nothing for this long. */
export const STALL_LIMIT_MS = 5_000;
/** A stall also needs this many retransmissions, because a pause of this node says nothing about the peer. */
const STALL_RETRANSMITS = 5;
/**
 * How long a stalled peer must have been reachable before the channel breaks. Its first datagram after the stall limit
 * may mark the end of an outage, such as a Corosync ring reforming, and acknowledgements then follow within this time.
 */
const STALL_GRACE_MS = 1_000;

/** Retransmission timeout until a round trip has been measured. Too short a value only duplicates a datagram. */
const FIRST_TIMEOUT_MS = 50;
/** The shortest retransmission timeout, well above the receiver's acknowledgement delay. */
const MIN_TIMEOUT_MS = 20;
/** The longest retransmission timeout. It leaves ten attempts before the channel counts as stalled. */
const MAX_TIMEOUT_MS = 500;
/** A fragment is lost when one this far ahead has arrived and `LATE_ROUND_TRIPS` have passed since it was sent. */
const REORDER_FRAGMENTS = 3;
const LATE_ROUND_TRIPS = 1.5;

interface Outgoing {
  readonly fragment: Fragment;
  sentMs: number;
  tries: number;
  acked: boolean;
  lost: boolean;
}

export interface StreamEnds {
  readonly incarnation: Incarnation;
  readonly to: Incarnation;
  readonly stream: number;
  readonly fragmentBytes: number;
}

const SENT = new Uint8Array();

export class Sender {
  readonly ends: StreamEnds;
  readonly #queue: Uint8Array[] = [];
  #queueHead = 0;
  /** Bytes of the first queued message that are already fragmented. */
  #cutBytes = 0;
  #queuedBytes = 0;
  #unacked: Outgoing[] = [];
  #nextSequence = 1;
  /** Fragments sent and neither acknowledged nor lost. */
  #inFlight = 0;
  #lostCount = 0;
  #window = MAX_WINDOW_FRAGMENTS / 2;
  #smoothedMs: number | undefined;
  #variationMs = 0;
  #timeoutMs = FIRST_TIMEOUT_MS;
  #timeoutAtMs: number | undefined;
  #progressMs = 0;
  /** Timeouts since the last progress. */
  #retransmits = 0;
  /** When the first datagram arrived after the stall limit. */
  #reachableSinceMs: number | undefined;
  /** The highest fragment acknowledged beyond a gap. */
  #highestArrived = 0;
  #gapAtMs: number | undefined;
  /** Losses below this sequence do not shrink the window again, so it shrinks once for the losses of one window. */
  #recoverAfter = 0;

  constructor(ends: StreamEnds) {
    this.ends = ends;
  }

  /** Queues a message. Returns false if the queue is full. */
  submit(bytes: Uint8Array, nowMs: number): boolean {
    if (this.#queuedBytes + bytes.length > MAX_QUEUED_BYTES) return false;
    if (this.#unacked.length === 0) this.#noteProgress(nowMs);
    this.#queue.push(bytes);
    this.#queuedBytes += bytes.length;
    return true;
  }

  /** The fragments to send now, at most one burst. */
  pump(nowMs: number): Fragment[] {
    const burst: Fragment[] = [];
    if (this.#lostCount > 0) this.#resend(burst, nowMs);
    while (burst.length < MAX_BURST_FRAGMENTS && this.#hasNew() && this.#roomInWindow()) {
      const fragment = this.#nextFragment();
      this.#unacked.push({ fragment, sentMs: nowMs, tries: 1, acked: false, lost: false });
      this.#inFlight += 1;
      burst.push(fragment);
    }
    if (this.#unacked.length > 0) this.#timeoutAtMs ??= nowMs + this.#timeoutMs;
    return burst;
  }

  /** True if only the burst limit held fragments back. */
  canSendMore(): boolean {
    return (this.#lostCount > 0 && this.#inFlight < this.#window) || (this.#hasNew() && this.#roomInWindow());
  }

  deadlineMs(): number {
    return Math.min(this.#timeoutAtMs ?? Number.POSITIVE_INFINITY, this.#gapAtMs ?? Number.POSITIVE_INFINITY);
  }

  isStalled(nowMs: number): boolean {
    const isReachable = this.#reachableSinceMs !== undefined && nowMs - this.#reachableSinceMs >= STALL_GRACE_MS;
    return this.#unacked.length > 0 && isReachable && this.#retransmits >= STALL_RETRANSMITS;
  }

  noteReachable(nowMs: number): void {
    if (nowMs - this.#progressMs > STALL_LIMIT_MS) this.#reachableSinceMs ??= nowMs;
  }

  #noteProgress(nowMs: number): void {
    this.#progressMs = nowMs;
    this.#retransmits = 0;
    this.#reachableSinceMs = undefined;
  }

  #hasNew(): boolean {
    return this.#queueHead < this.#queue.length;
  }

  /** True if the window has room. The second bound limits what the receiver would have to buffer beyond a gap. */
  #roomInWindow(): boolean {
    return this.#inFlight < this.#window && this.#unacked.length < 2 * MAX_WINDOW_FRAGMENTS;
  }

  #resend(burst: Fragment[], nowMs: number): void {
    for (const outgoing of this.#unacked) {
      if (burst.length >= MAX_BURST_FRAGMENTS || this.#inFlight >= this.#window) return;
      if (!outgoing.lost) continue;
      outgoing.lost = false;
      outgoing.sentMs = nowMs;
      outgoing.tries += 1;
      this.#lostCount -= 1;
      this.#inFlight += 1;
      burst.push(outgoing.fragment);
    }
  }

  #nextFragment(): Fragment {
    const message = this.#queue[this.#queueHead]!;
    const { incarnation, to, stream, fragmentBytes } = this.ends;
    const end = Math.min(this.#cutBytes + fragmentBytes, message.length);
    const last = end === message.length;
    // Most messages fit one fragment.
    const bytes = last && this.#cutBytes === 0 ? message : message.subarray(this.#cutBytes, end);
    this.#queuedBytes -= bytes.length;
    this.#cutBytes = last ? 0 : end;
    if (last) {
      // Release the message at once: it may be a whole CIB, and the queue is shortened only now and then.
      this.#queue[this.#queueHead] = SENT;
      this.#queueHead += 1;
    }
    if (this.#queueHead > 32 && this.#queueHead * 2 > this.#queue.length) {
      this.#queue.splice(0, this.#queueHead);
      this.#queueHead = 0;
    }
    const fragment: Fragment = { type: "fragment", incarnation, to, stream, sequence: this.#nextSequence, last, bytes };
    this.#nextSequence += 1;
    return fragment;
  }

  acknowledge(ack: Acknowledge, nowMs: number): void {
    if (ack.upTo >= this.#nextSequence) return;

    const first = this.#unacked[0]?.fragment.sequence ?? this.#nextSequence;
    assert(first + this.#unacked.length === this.#nextSequence, "a fragment must be kept until it is acknowledged");
    const done = Math.max(0, ack.upTo - first + 1);
    let newlyAcked = 0;
    for (let i = 0; i < done; i++) newlyAcked += this.#mark(this.#unacked[i]!, nowMs);
    this.#unacked.splice(0, done);

    const base = this.#unacked[0]?.fragment.sequence ?? this.#nextSequence;
    for (const sequence of ack.also) {
      const outgoing = this.#unacked[sequence - base];
      if (outgoing === undefined) continue;
      newlyAcked += this.#mark(outgoing, nowMs);
      this.#highestArrived = Math.max(this.#highestArrived, sequence);
    }

    if (this.#highestArrived > ack.upTo) this.#findGaps(nowMs);
    else this.#gapAtMs = undefined;
    if (newlyAcked === 0) return;

    this.#noteProgress(nowMs);
    if (this.#unacked.length < this.#window) this.#window = Math.min(MAX_WINDOW_FRAGMENTS, this.#window + newlyAcked);
    this.#timeoutMs = this.#estimateTimeoutMs();
    this.#timeoutAtMs = this.#unacked.length > 0 ? nowMs + this.#timeoutMs : undefined;
  }

  /** Marks a fragment as acknowledged. Returns 1 if that is new, otherwise 0. */
  #mark(outgoing: Outgoing, nowMs: number): number {
    if (outgoing.acked) return 0;
    outgoing.acked = true;
    if (outgoing.lost) this.#lostCount -= 1;
    else this.#inFlight -= 1;
    outgoing.lost = false;
    if (outgoing.tries === 1) this.#measure(nowMs - outgoing.sentMs);
    return 1;
  }

  /** Updates the smoothed round-trip time and its variation, as TCP does. */
  #measure(roundTripMs: number): void {
    if (this.#smoothedMs === undefined) {
      this.#smoothedMs = roundTripMs;
      this.#variationMs = roundTripMs / 2;
      return;
    }
    this.#variationMs += (Math.abs(roundTripMs - this.#smoothedMs) - this.#variationMs) / 4;
    this.#smoothedMs += (roundTripMs - this.#smoothedMs) / 8;
  }

  #estimateTimeoutMs(): number {
    const wanted = (this.#smoothedMs ?? FIRST_TIMEOUT_MS) + 4 * this.#variationMs;
    return Math.min(MAX_TIMEOUT_MS, Math.max(MIN_TIMEOUT_MS, wanted));
  }

  /** Fast retransmit. Datagrams can be reordered, so a missing fragment first gets time to arrive late. */
  #findGaps(nowMs: number): void {
    const lateMs = LATE_ROUND_TRIPS * (this.#smoothedMs ?? FIRST_TIMEOUT_MS);
    this.#gapAtMs = undefined;
    for (const outgoing of this.#unacked) {
      const { sequence } = outgoing.fragment;
      if (sequence > this.#highestArrived - REORDER_FRAGMENTS) return;
      if (outgoing.acked || outgoing.lost) continue;
      const lostAtMs = outgoing.sentMs + lateMs * outgoing.tries;
      if (nowMs < lostAtMs) this.#gapAtMs = Math.min(lostAtMs, this.#gapAtMs ?? lostAtMs);
      else {
        this.#lose(outgoing);
        if (sequence >= this.#recoverAfter) this.#shrinkWindow();
      }
    }
  }

  #lose(outgoing: Outgoing): void {
    outgoing.lost = true;
    this.#lostCount += 1;
    this.#inFlight -= 1;
  }

  #shrinkWindow(): void {
    this.#window = Math.max(MIN_WINDOW_FRAGMENTS, Math.floor(this.#window / 2));
    this.#recoverAfter = this.#nextSequence;
  }

  /** On timeout, marks all fragments in flight as lost and returns true. */
  expire(nowMs: number): boolean {
    if (this.#gapAtMs !== undefined && nowMs >= this.#gapAtMs) this.#findGaps(nowMs);
    if (this.#timeoutAtMs === undefined || nowMs < this.#timeoutAtMs) return false;
    for (const outgoing of this.#unacked) {
      if (!outgoing.acked && !outgoing.lost) this.#lose(outgoing);
    }
    this.#shrinkWindow();
    this.#retransmits += 1;
    this.#timeoutMs = backoff(1, this.#timeoutMs, MAX_TIMEOUT_MS);
    this.#timeoutAtMs = nowMs + this.#timeoutMs;
    return true;
  }
}

// Messages over an authenticated stream, with bounded memory in both directions.
//
// A large message can be sent in fragments, of which only a few are unacknowledged. Other messages overtake the rest,
// so a ping never waits behind a bundle.

import type { Duplex } from "node:stream";
import { nowMs } from "../../os/clock.ts";
import { errorText, systemCode } from "../../os/errors.ts";
import {
  encodeFrame,
  FRAGMENT_BYTES,
  type Frame,
  FrameReader,
  MAX_MESSAGE_BYTES,
} from "../../protocol/remote/frames.ts";

/** The most fragments that may be unacknowledged. They hold 256 KiB, which take 0.2 s at 10 Mbit/s. */
export const WINDOW_FRAGMENTS = 8;
/** A peer that leaves this much unread is broken. */
const MAX_BACKLOG_BYTES = 2 * MAX_MESSAGE_BYTES;
/**
 * The rate at which this end reads; a faster peer has to wait. Some hundred resources that start at once stay below it.
 */
const RATE = { periodMs: 100, frames: 500, bytes: 4 * 1024 * 1024 } as const;
/** How long a closing stream waits for its last messages to be delivered. */
const CLOSE_TIMEOUT_MS = 2_000;

const EMPTY = new Uint8Array();

export interface StreamListener {
  message(bytes: Uint8Array): void;
  /** Called once, and never from within a method of the stream. */
  closed(reason: string): void;
}

export class MessageStream {
  readonly #socket: Duplex;
  readonly #listener: StreamListener;
  readonly #reader = new FrameReader();
  /** What is left of the large messages to send. */
  readonly #unsent: Uint8Array[] = [];
  #credit = WINDOW_FRAGMENTS;
  #fragments: Uint8Array[] = [];
  #period = { endMs: 0, frames: 0, bytes: 0 };
  #reason: string | undefined;

  constructor(socket: Duplex, listener: StreamListener) {
    this.#socket = socket;
    this.#listener = listener;
    socket.on("data", (chunk: Buffer) => this.#read(chunk));
    socket.on("end", () => this.close("the connection was closed"));
    socket.on("error", (error) => this.abort(`the connection broke (${systemCode(error) || errorText(error)})`));
    socket.once("close", () => listener.closed(this.#reason ?? "the connection was closed"));
  }

  /** At most MAX_MESSAGE_BYTES. With `mayBeOvertaken`, later messages can arrive first. */
  send(bytes: Uint8Array, mayBeOvertaken = false): void {
    if (mayBeOvertaken && bytes.length > FRAGMENT_BYTES) this.#unsent.push(bytes);
    else this.#write({ kind: "message", payload: bytes });
    this.#sendFragments();
  }

  /** Still delivers what was sent, except for what may be overtaken. */
  close(reason: string): void {
    if (this.#reason !== undefined) return;
    this.#reason = reason;
    this.#socket.end();

    const timer = setTimeout(() => this.#socket.destroy(), CLOSE_TIMEOUT_MS).unref();
    this.#socket.once("close", () => clearTimeout(timer));
  }

  abort(reason: string): void {
    this.#reason ??= reason;
    this.#socket.destroy();
  }

  #write(frame: Frame): void {
    if (this.#reason === undefined) this.#socket.write(encodeFrame(frame));
  }

  #sendFragments(): void {
    for (; this.#credit > 0; this.#credit -= 1) {
      const rest = this.#unsent.shift();
      if (rest === undefined) break;

      const isLast = rest.length <= FRAGMENT_BYTES;
      if (!isLast) this.#unsent.unshift(rest.subarray(FRAGMENT_BYTES));
      this.#write({ kind: isLast ? "last-fragment" : "fragment", payload: rest.subarray(0, FRAGMENT_BYTES) });
    }

    const backlog = this.#unsent.reduce((sum, { length }) => sum + length, this.#socket.writableLength);
    if (backlog > MAX_BACKLOG_BYTES) this.abort("the other side does not read");
  }

  #read(chunk: Buffer): void {
    if (this.#reason !== undefined) return;
    const frames = this.#reader.push(chunk);
    if (frames === undefined) this.abort("the other side has sent an invalid frame");

    for (const frame of frames ?? []) if (this.#reason === undefined) this.#take(frame);
    this.#throttle(frames?.length ?? 0, chunk.length);
  }

  #take({ kind, payload }: Frame): void {
    if (kind === "message") this.#listener.message(payload);
    else if (kind === "credit") {
      this.#credit = Math.min(this.#credit + 1, WINDOW_FRAGMENTS);
      this.#sendFragments();
    } else if (this.#fragments.length * FRAGMENT_BYTES + payload.length > MAX_MESSAGE_BYTES) {
      this.abort("the other side has sent a message that is too large");
    } else {
      this.#fragments.push(payload);
      this.#write({ kind: "credit", payload: EMPTY });
      this.#sendFragments();
      if (kind === "last-fragment") this.#listener.message(Buffer.concat(this.#fragments.splice(0)));
    }
  }

  #throttle(frames: number, bytes: number): void {
    const atMs = nowMs();
    if (atMs >= this.#period.endMs) this.#period = { endMs: atMs + RATE.periodMs, frames: 0, bytes: 0 };
    const period = this.#period;
    period.frames += frames;
    period.bytes += bytes;

    const share = Math.max(period.frames / RATE.frames, period.bytes / RATE.bytes);
    if (share < 1) return;
    this.#socket.pause();
    setTimeout(() => this.#socket.resume(), period.endMs - atMs + (share - 1) * RATE.periodMs).unref();
  }
}

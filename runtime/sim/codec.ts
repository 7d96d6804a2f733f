// A cheap stand-in for the message codec in simulations: the bytes are only a handle into a table of messages. They are
// padded to force fragmentation, and verified on receipt to expose wrong reassembly or duplicate delivery.

import type { Message } from "../services/messages.ts";
import type { Random } from "./random.ts";

const HEADER_BYTES = 8;
const MAX_PADDING_BYTES = 120;

export interface MessageCodec {
  wrap(message: Message): Uint8Array;
  /** Throws if the bytes are not a message. */
  unwrap(bytes: Uint8Array): Message;
}

export class HandleCodec implements MessageCodec {
  readonly #random: Random;
  readonly #messages = new Map<number, Message>();
  #next = 1;

  constructor(random: Random) {
    this.#random = random;
  }

  wrap(message: Message): Uint8Array {
    const handle = this.#next;
    this.#next += 1;
    this.#messages.set(handle, message);
    const padding = this.#random.chance(0.2) ? this.#random.integer(1, MAX_PADDING_BYTES) : 0;
    const bytes = new Uint8Array(HEADER_BYTES + padding);
    put32(bytes, 0, handle);
    put32(bytes, 4, bytes.length);
    for (let index = HEADER_BYTES; index < bytes.length; index += 1) bytes[index] = (handle + index) & 255;
    return bytes;
  }

  /** Also throws for a message that was delivered before. */
  unwrap(bytes: Uint8Array): Message {
    const handle = take32(bytes, 0);
    const message = this.#messages.get(handle);
    if (message === undefined) throw new Error(`message ${handle} was delivered twice or never sent`);
    if (take32(bytes, 4) !== bytes.length) throw new Error(`message ${handle} has the wrong length`);
    for (let index = HEADER_BYTES; index < bytes.length; index += 1) {
      if (bytes[index] !== ((handle + index) & 255)) throw new Error(`message ${handle} was put together wrongly`);
    }
    this.#messages.delete(handle);
    return message;
  }
}

function put32(bytes: Uint8Array, at: number, value: number): void {
  for (let index = 0; index < 4; index += 1) bytes[at + index] = value >>> (24 - 8 * index);
}

function take32(bytes: Uint8Array, at: number): number {
  let value = 0;
  for (let index = 0; index < 4; index += 1) value = value * 256 + (bytes[at + index] ?? 0);
  return value;
}

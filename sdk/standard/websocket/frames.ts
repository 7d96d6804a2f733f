// The wire format of WebSocket (RFC 6455), without extensions. The client and the server of the fake world share it.

import { Buffer } from "node:buffer";
import { createHash, randomBytes } from "node:crypto";
import type { ByteReader } from "../../mod.ts";

export const OPCODES = { continuation: 0, text: 1, binary: 2, close: 8, ping: 9, pong: 10 } as const;
export const CLOSE_CODES = { normal: 1000, protocol: 1002, none: 1005, lost: 1006, text: 1007, size: 1009 } as const;

export type Role = "client" | "server";

/** A whole message, or a control frame. */
export interface Message {
  readonly opcode: number;
  readonly payload: Buffer;
}

/** The limit is low, because a message is held in the plugin's memory several times. */
const MAX_MESSAGE_BYTES = 16 * 1024 * 1024;
export const MAX_CONTROL_BYTES = 125;
const ACCEPT_SUFFIX = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";

const FINAL = 0x80;
const RESERVED = 0x70;
const OPCODE = 0x0f;
const MASKED = 0x80;
const LENGTH = 0x7f;
/** Values of the length field, which announce a length of 2 or 8 bytes. */
const SHORT = 126;
const LONG = 127;
const MASK_BYTES = 4;

/** The peer has violated the protocol. */
export class FrameError extends Error {
  readonly closeCode: number;

  constructor(what: string, closeCode: number = CLOSE_CODES.protocol) {
    super(`The WebSocket peer sent ${what}.`);
    this.closeCode = closeCode;
  }
}

/** The server's answer to `Sec-WebSocket-Key`. */
export function acceptValue(key: string): string {
  return createHash("sha1").update(`${key}${ACCEPT_SUFFIX}`).digest("base64");
}

function masked(payload: Uint8Array, mask: Uint8Array): Buffer {
  const result = Buffer.from(payload);
  for (let at = 0; at < result.length; at += 1) result[at] = (result[at] ?? 0) ^ (mask[at % MASK_BYTES] ?? 0);
  return result;
}

export function encodeFrame(sender: Role, opcode: number, payload: Uint8Array): Buffer {
  const { length } = payload;
  const field = length < SHORT ? length : length <= 0xffff ? SHORT : LONG;
  const extended = Buffer.alloc(field === LONG ? 8 : field === SHORT ? 2 : 0);
  if (field === SHORT) extended.writeUInt16BE(length);
  if (field === LONG) extended.writeBigUInt64BE(BigInt(length));

  const head = Uint8Array.of(FINAL | opcode, sender === "client" ? MASKED | field : field);
  if (sender === "server") return Buffer.concat([head, extended, payload]);
  const mask = randomBytes(MASK_BYTES);
  return Buffer.concat([head, extended, mask, masked(payload, mask)]);
}

export function decodeText(payload: Uint8Array): string {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(payload);
  } catch {
    throw new FrameError("text that is not UTF-8", CLOSE_CODES.text);
  }
}

export function encodeClose(code: number, reason = ""): Buffer {
  if (code === CLOSE_CODES.none) return Buffer.alloc(0);
  return Buffer.concat([Uint8Array.of(code >> 8, code), Buffer.from(reason)]);
}

export function decodeClose(payload: Buffer): { readonly code: number; readonly reason: string } {
  if (payload.length === 0) return { code: CLOSE_CODES.none, reason: "" };

  const code = payload.length < 2 ? 0 : payload.readUInt16BE();
  const isValid = (code >= 1000 && code <= 1003) || (code >= 1007 && code <= 1014) || (code >= 3000 && code <= 4999);
  if (!isValid) throw new FrameError("an invalid close code");
  return { code, reason: decodeText(payload.subarray(2)) };
}

export class MessageReader {
  readonly #source: ByteReader;
  readonly #sender: Role;
  #buffered: Buffer;
  /** The fragments of a message. Control frames may come between them. */
  #partial: { readonly opcode: number; readonly pieces: Buffer[]; bytes: number } | undefined;

  /** `buffered`: what was read together with the handshake. */
  constructor(source: ByteReader, sender: Role, buffered: Buffer = Buffer.alloc(0)) {
    this.#source = source;
    this.#sender = sender;
    this.#buffered = buffered;
  }

  /** Throws FrameError for invalid data, and when the stream ends. */
  async next(): Promise<Message> {
    for (;;) {
      const { isFinal, opcode, payload } = await this.#frame();
      if (opcode >= OPCODES.close) return { opcode, payload };
      if ((opcode === OPCODES.continuation) !== (this.#partial !== undefined))
        throw new FrameError("fragments in a wrong order");

      const message = this.#partial ?? { opcode, pieces: [], bytes: 0 };
      if (payload.length > 0) message.pieces.push(payload);
      message.bytes += payload.length;
      this.#partial = isFinal ? undefined : message;
      if (isFinal) return { opcode: message.opcode, payload: Buffer.concat(message.pieces) };
    }
  }

  async #frame(): Promise<Message & { readonly isFinal: boolean }> {
    const [first = 0, second = 0] = await this.#take(2);
    const isFinal = (first & FINAL) !== 0;
    const opcode = first & OPCODE;
    const isMasked = (second & MASKED) !== 0;
    if ((first & RESERVED) !== 0 || !Object.values<number>(OPCODES).includes(opcode))
      throw new FrameError("a frame of an unknown type");
    if (isMasked !== (this.#sender === "client")) throw new FrameError("a frame with wrong masking");

    let length = second & LENGTH;
    if (length === SHORT) length = (await this.#take(2)).readUInt16BE();
    else if (length === LONG) length = Number((await this.#take(8)).readBigUInt64BE());
    const isControl = opcode >= OPCODES.close;
    if (isControl && (!isFinal || length > MAX_CONTROL_BYTES)) throw new FrameError("an invalid control frame");
    if (!isControl && length + (this.#partial?.bytes ?? 0) > MAX_MESSAGE_BYTES)
      throw new FrameError(`a message of more than ${MAX_MESSAGE_BYTES} bytes`, CLOSE_CODES.size);

    const mask = isMasked ? await this.#take(MASK_BYTES) : undefined;
    const payload = await this.#take(length);
    return { isFinal, opcode, payload: mask === undefined ? payload : masked(payload, mask) };
  }

  async #take(count: number): Promise<Buffer> {
    const pieces: Uint8Array[] = [this.#buffered];
    for (let bytes = this.#buffered.length; bytes < count; ) {
      const piece = await this.#source.read();
      if (piece === undefined) throw new FrameError("no close frame before the connection ended", CLOSE_CODES.lost);
      pieces.push(piece);
      bytes += piece.length;
    }

    const all = pieces.length === 1 ? this.#buffered : Buffer.concat(pieces);
    this.#buffered = all.subarray(count);
    return all.subarray(0, count);
  }
}

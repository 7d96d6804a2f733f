// Codec for RMCP+ packets and IPMI messages. Decoding never throws: malformed input gives undefined.
// Source: IPMI 2.0 specification, 13.6 (RMCP+ packet), 13.8 (message), 13.28 and 13.29 (integrity, AES-CBC).
//
// The header has the payload type at byte 5, the session id at 6, the sequence number at 10, and the length at 14.

import { createCipheriv, createDecipheriv } from "node:crypto";
import { constantTimeEqual, hmacOf, type Suite } from "./suites.ts";

/** Version, reserved, no acknowledgement, class IPMI; then the format of version 2.0. */
const HEADER = [0x06, 0x00, 0xff, 0x07, 0x06] as const;
const HEADER_BYTES = 16;
/** The integrity code covers everything after the first four bytes. */
const COVERED_FROM = 4;
const NEXT_HEADER = 0x07;
const ENCRYPTED = 0x80;
const AUTHENTICATED = 0x40;
const BLOCK_BYTES = 16;

const BMC_ADDRESS = 0x20;
const OWN_ADDRESS = 0x81;

export const Payload = {
  Message: 0x00,
  OpenRequest: 0x10,
  OpenResponse: 0x11,
  Rakp1: 0x12,
  Rakp2: 0x13,
  Rakp3: 0x14,
  Rakp4: 0x15,
} as const;

export interface SessionKeys {
  readonly suite: Suite;
  readonly integrityKey: Uint8Array;
  readonly cipherKey: Uint8Array;
}

export interface Datagram {
  readonly sequence: number;
  readonly payload: Uint8Array;
}

function joined(...parts: readonly (Uint8Array | readonly number[])[]): Uint8Array {
  return Uint8Array.from(parts.flatMap((part) => [...part]));
}

/** IPMI is little-endian. */
export function number32(value: number): Uint8Array {
  const bytes = new Uint8Array(4);
  new DataView(bytes.buffer).setUint32(0, value, true);
  return bytes;
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** A datagram outside a session: session id and sequence number are 0. */
export function plainDatagram(type: number, payload: Uint8Array): Uint8Array {
  return joined(HEADER, [type], number32(0), number32(0), [payload.length & 0xff, payload.length >> 8], payload);
}

/** Returns the payload of a datagram of this type outside a session. */
export function readPlain(bytes: Uint8Array, type: number): Uint8Array | undefined {
  const view = viewOf(bytes);
  if (bytes.length < HEADER_BYTES || HEADER.some((byte, at) => bytes[at] !== byte) || bytes[5] !== type)
    return undefined;
  const length = view.getUint16(14, true);
  if (view.getUint32(6, true) !== 0 || bytes.length < HEADER_BYTES + length) return undefined;
  return bytes.subarray(HEADER_BYTES, HEADER_BYTES + length);
}

function typeWithin({ suite }: SessionKeys): number {
  return (suite.confidentiality === 0 ? 0 : ENCRYPTED) | (suite.integrity === 0 ? 0 : AUTHENTICATED);
}

/** Encodes a message within a session. `iv`: 16 random bytes, never reused. */
export function encodeSessionDatagram(
  keys: SessionKeys,
  session: number,
  sequence: number,
  message: Uint8Array,
  iv: Uint8Array,
): Uint8Array {
  const { suite, integrityKey } = keys;
  const payload = suite.confidentiality === 0 ? message : joined(iv, encrypted(keys, message, iv));
  const length = [payload.length & 0xff, payload.length >> 8];
  const head = joined(HEADER, [typeWithin(keys)], number32(session), number32(sequence), length, payload);
  if (suite.integrity === 0) return head;

  // With the padding, its length and the next header, the covered length is a multiple of four.
  const padBytes = (4 - ((head.length - COVERED_FROM + 2) % 4)) % 4;
  const whole = joined(head, Array(padBytes).fill(0xff), [padBytes, NEXT_HEADER]);
  return joined(whole, hmacOf(suite, integrityKey, whole.subarray(COVERED_FROM)).subarray(0, suite.codeBytes));
}

function encrypted({ cipherKey }: SessionKeys, message: Uint8Array, iv: Uint8Array): Uint8Array {
  const padBytes = (BLOCK_BYTES - ((message.length + 1) % BLOCK_BYTES)) % BLOCK_BYTES;
  const pad = Array.from({ length: padBytes }, (_, at) => at + 1);
  const cipher = createCipheriv("aes-128-cbc", cipherKey, iv).setAutoPadding(false);
  return joined(cipher.update(joined(message, pad, [padBytes])), cipher.final());
}

/** Decodes a datagram if it belongs to this session and is authentic. */
export function decodeSessionDatagram(keys: SessionKeys, session: number, bytes: Uint8Array): Datagram | undefined {
  const view = viewOf(bytes);
  const isOurs = bytes.length >= HEADER_BYTES && !HEADER.some((byte, at) => bytes[at] !== byte);
  if (!isOurs || bytes[5] !== typeWithin(keys) || view.getUint32(6, true) !== session) return undefined;

  const end = HEADER_BYTES + view.getUint16(14, true);
  if (end > bytes.length || (keys.suite.integrity !== 0 && !isAuthentic(keys, bytes, end))) return undefined;
  const payload = bytes.subarray(HEADER_BYTES, end);
  const message = keys.suite.confidentiality === 0 ? payload : decrypted(keys, payload);
  return message && { sequence: view.getUint32(10, true), payload: message };
}

/** The payload must be followed by exactly the padding, its length, the next header and the integrity code. */
function isAuthentic({ suite, integrityKey }: SessionKeys, bytes: Uint8Array, end: number): boolean {
  const covered = bytes.length - suite.codeBytes;
  const padBytes = bytes[covered - 2] ?? 0;
  if (covered < end + 2 || bytes[covered - 1] !== NEXT_HEADER || covered !== end + padBytes + 2) return false;
  const code = hmacOf(suite, integrityKey, bytes.subarray(COVERED_FROM, covered)).subarray(0, suite.codeBytes);
  return constantTimeEqual(code, bytes.subarray(covered));
}

function decrypted({ cipherKey }: SessionKeys, payload: Uint8Array): Uint8Array | undefined {
  const body = payload.subarray(BLOCK_BYTES);
  if (body.length === 0 || body.length % BLOCK_BYTES !== 0) return undefined;
  const cipher = createDecipheriv("aes-128-cbc", cipherKey, payload.subarray(0, BLOCK_BYTES)).setAutoPadding(false);
  const clear = joined(cipher.update(body), cipher.final());
  const padBytes = clear[clear.length - 1] ?? 0;
  const end = clear.length - 1 - padBytes;
  if (padBytes >= BLOCK_BYTES || end < 0) return undefined;
  const isPadded = clear.subarray(end, -1).every((byte, at) => byte === at + 1);
  return isPadded ? clear.subarray(0, end) : undefined;
}

/** The byte that makes the sum of all a multiple of 256. */
function checksum(...bytes: readonly number[]): number {
  return -bytes.reduce((sum, byte) => sum + byte, 0) & 0xff;
}

export interface Command {
  readonly function: number;
  readonly command: number;
  readonly data: readonly number[];
}

/** `number`: the request's sequence number, 0 to 63. */
export function requestMessage({ function: netFunction, command, data }: Command, number: number): Uint8Array {
  const to = [BMC_ADDRESS, netFunction << 2];
  const rest = [OWN_ADDRESS, number << 2, command, ...data];
  return Uint8Array.from([...to, checksum(...to), ...rest, checksum(...rest)]);
}

export function hasRightChecksums(message: Uint8Array): boolean {
  return checksum(...message.subarray(0, 2)) === message[2] && checksum(...message.subarray(3, -1)) === message.at(-1);
}

/**
 * Decodes the response to exactly this request. Its network function is the request's plus 1. Byte 4 has the sequence
 * number, 5 the command, and 6 the completion code.
 */
export function readResponse(
  message: Uint8Array,
  { function: netFunction, command }: Command,
  number: number,
): { readonly completion: number; readonly data: Uint8Array } | undefined {
  const [to = 0, functionByte = 0] = message;
  if (message.length < 8 || to !== OWN_ADDRESS || functionByte >> 2 !== netFunction + 1) return undefined;
  if ((message[4] ?? 0) >> 2 !== number || message[5] !== command) return undefined;
  return { completion: message[6] ?? 0xff, data: message.subarray(7, -1) };
}

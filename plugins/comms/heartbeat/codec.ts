// Wire format of Linux-HA Heartbeat. A message is an ordered list of fields, in netstring format (`###` to `%%%`, which
// daemons send) or in the classic format (`>>>` to `<<<`). Both are parsed; the first is written.
//
// Parsing has two steps, to limit unauthenticated work: `unwrap` finds the digest and the bytes it covers, and
// `readFields` runs only after the digest was verified.

import { Buffer } from "node:buffer";
import { inflateSync } from "node:zlib";
import type { Budget } from "./budget.ts";

/** Field types: the digit before a field's name. */
export const TEXT = 0;
export const BINARY = 1;

export interface Field {
  readonly name: string;
  readonly type: typeof TEXT | typeof BINARY;
  readonly value: Uint8Array;
}

/** The raw values of a parsed message, by name. */
export type Fields = ReadonlyMap<string, Uint8Array>;

export interface Wrapped {
  /** Key id and digest, unparsed. */
  readonly auth: string;
  /** The bytes that the digest covers, in order. */
  readonly covered: readonly Uint8Array[];
  /** The fields, without delimiters. */
  readonly body: Uint8Array;
  readonly form: Form;
}

type Form = "netstring" | "classic";

const MAX_FIELDS = 4_096;
/** Heartbeat's limit before compression. */
const MAX_UNPACKED_BYTES = 2 * 1024 * 1024;
const LENGTH_DIGITS = 7;
const MAX_AUTH_LENGTH = 64;

const [COLON, COMMA, EQUALS, OPEN, CLOSE, NEWLINE, ZERO, NINE] = [...":,=()\n09"].map((one) => one.charCodeAt(0));
/** Encodes a newline inside a value in the classic format. */
const HIDDEN_NEWLINE = 19;

function viewOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Latin-1 maps characters to bytes one to one. */
export function text(name: string, value: string): Field {
  return { name, type: TEXT, value: Buffer.from(value, "latin1") };
}

/** The message up to and including `%%%`, which is what the digest covers. */
export function writeMessage(fields: readonly Field[]): Uint8Array {
  const pieces: Uint8Array[] = [Buffer.from("###\n")];
  for (const { name, type, value } of fields) {
    const head = `(${type})${name}=`;
    pieces.push(Buffer.from(`${head.length + value.length}:${head}`, "latin1"), value, Buffer.from(","));
  }
  return Buffer.concat([...pieces, Buffer.from("%%%\n")]);
}

/** Appends the digest. */
export function wrap(message: Uint8Array, auth: string): Uint8Array {
  return Buffer.concat([message, Buffer.from(`${auth.length}:${auth},`)]);
}

/** Undefined if this is no Heartbeat message. */
export function unwrap(datagram: Uint8Array): Wrapped | undefined {
  const bytes = viewOf(datagram);
  if (bytes.subarray(0, 4).equals(Buffer.from("###\n"))) return unwrapNetstring(bytes);
  if (bytes.subarray(0, 4).equals(Buffer.from(">>>\n"))) return unwrapClassic(bytes);
  return undefined;
}

function unwrapNetstring(bytes: Buffer): Wrapped | undefined {
  // A digest has no percent sign, so the last ones end the fields.
  const end = bytes.lastIndexOf("%%%\n");
  if (end < 4 || bytes.length - end - 4 > MAX_AUTH_LENGTH) return undefined;
  const [, length, auth = ""] = /^(\d+):([^,]*),$/.exec(bytes.toString("latin1", end + 4)) ?? [];
  if (Number(length) !== auth.length) return undefined;
  return { auth, covered: [bytes.subarray(0, end + 4)], body: bytes.subarray(4, end), form: "netstring" };
}

function unwrapClassic(bytes: Buffer): Wrapped | undefined {
  const end = bytes.lastIndexOf("\n<<<\n");
  if (end < 3) return undefined;
  const body = bytes.subarray(4, end + 1);
  // The digest is one of the lines, and covers all the others.
  const start = body.subarray(0, 5).equals(Buffer.from("auth=")) ? 0 : body.indexOf("\nauth=") + 1;
  if (start === 0 && !body.subarray(0, 5).equals(Buffer.from("auth="))) return undefined;
  const stop = body.indexOf(NEWLINE ?? 0, start) + 1;
  if (stop - start > MAX_AUTH_LENGTH) return undefined;
  return {
    auth: body.toString("latin1", start + 5, stop - 1),
    covered: [body.subarray(0, start), body.subarray(stop)],
    body,
    form: "classic",
  };
}

/** Why an authenticated message cannot be parsed. */
export type Unreadable = "malformed" | "bz2" | "too-much";

/**
 * Decompresses if necessary. For a repeated name, the first value wins. `unpacking`: the budget for decompressed bytes.
 */
export function readFields({ body, form }: Pick<Wrapped, "body" | "form">, unpacking?: Budget): Fields | Unreadable {
  const fields = form === "netstring" ? readNetstring(viewOf(body)) : readClassic(viewOf(body));
  const packed = fields?.get("_compressed_payload");
  if (fields === undefined || packed === undefined) return fields ?? "malformed";
  if (textOf(fields, "_compression_algorithm") === "bz2") return "bz2";
  if (unpacking?.isLeft() === false) return "too-much";
  const inner = unpack(packed, unpacking);
  return inner === undefined || inner.has("_compressed_payload") ? "malformed" : inner;
}

export function textOf(fields: Fields, name: string): string | undefined {
  const value = fields.get(name);
  return value && viewOf(value).toString("latin1");
}

function unpack(packed: Uint8Array, unpacking: Budget | undefined): Fields | undefined {
  let bytes: Buffer;
  try {
    bytes = inflateSync(packed, { maxOutputLength: MAX_UNPACKED_BYTES });
  } catch {
    unpacking?.spend(MAX_UNPACKED_BYTES);
    return undefined;
  }
  unpacking?.spend(bytes.length);
  const head = bytes.toString("latin1", 0, 4);
  if (head === "###\n") return readNetstring(bytes.subarray(4, Math.max(4, bytes.lastIndexOf("%%%\n"))));
  if (head === ">>>\n") return readClassic(bytes.subarray(4, Math.max(4, bytes.lastIndexOf("\n<<<\n") + 1)));
  return undefined;
}

/** A sequence of `LEN:(TYPE)NAME=VALUE,`. */
function readNetstring(bytes: Buffer): Fields | undefined {
  const fields = new Map<string, Uint8Array>();
  let at = 0;
  for (let count = 0; at < bytes.length; count += 1) {
    const colon = bytes.indexOf(COLON ?? 0, at);
    const length = colon < 0 ? undefined : lengthIn(bytes, at, colon);
    if (length === undefined || count >= MAX_FIELDS) return undefined;
    const end = colon + 1 + length;
    const equals = bytes.indexOf(EQUALS ?? 0, colon);
    const isField = bytes[colon + 1] === OPEN && bytes[colon + 3] === CLOSE && bytes[end] === COMMA;
    if (!isField || equals <= colon + 4 || equals >= end) return undefined;
    const name = bytes.toString("latin1", colon + 4, equals);
    if (!fields.has(name)) fields.set(name, bytes.subarray(equals + 1, end));
    at = end + 1;
  }
  return fields;
}

function lengthIn(bytes: Buffer, start: number, end: number): number | undefined {
  if (end === start || end - start > LENGTH_DIGITS) return undefined;
  let length = 0;
  for (let at = start; at < end; at += 1) {
    const digit = bytes[at] ?? 0;
    if (digit < (ZERO ?? 0) || digit > (NINE ?? 0)) return undefined;
    length = length * 10 + digit - (ZERO ?? 0);
  }
  return length;
}

/** Lines of `NAME=VALUE` or `(TYPE)NAME=VALUE`; binary values are base64. */
function readClassic(bytes: Buffer): Fields | undefined {
  const fields = new Map<string, Uint8Array>();
  let at = 0;
  for (let count = 0; at < bytes.length; count += 1) {
    const end = bytes.indexOf(NEWLINE ?? 0, at);
    const equals = bytes.indexOf(EQUALS ?? 0, at);
    const typed = bytes[at] === OPEN && bytes[at + 2] === CLOSE;
    const start = typed ? at + 3 : at;
    if (end < 0 || equals <= start || equals > end || count >= MAX_FIELDS) return undefined;
    const name = bytes.toString("latin1", start, equals);
    const value = bytes.subarray(equals + 1, end);
    // The values of the types 1 (`BINARY`) and 4 are in base64.
    const isCoded = typed && ["1", "4"].includes(String.fromCharCode(bytes[at + 1] ?? 0));
    if (!fields.has(name)) fields.set(name, isCoded ? Buffer.from(value.toString("latin1"), "base64") : unhide(value));
    at = end + 1;
  }
  return fields;
}

function unhide(value: Uint8Array): Uint8Array {
  if (!value.includes(HIDDEN_NEWLINE)) return value;
  // Texts can be long, and `map` is slow.
  const shown = new Uint8Array(value);
  for (let at = 0; at < shown.length; at += 1) if (shown[at] === HIDDEN_NEWLINE) shown[at] = NEWLINE ?? 0;
  return shown;
}

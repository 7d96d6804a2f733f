// Codec of the messages between main threads.
//
// One transmission is a single message or a bundle, which is an array of encoded messages. Either may be compressed: a
// byte string with the deflated bytes (RFC 1951). Every datagram costs CPU time at both ends, and compression cuts a
// status to a tenth of them.
//
// A message is JSON, which Node.js handles several times as fast as CBOR. It is CBOR for RPC, which carries binary
// data, and if its JSON is too long. A receiver accepts both for any message.

import { constants, deflateRawSync, inflateRawSync } from "node:zlib";
import { sanitizeMessage } from "../kernel/cib/content.ts";
import { DOCUMENT_LIMITS, MESSAGE_LIMITS } from "../kernel/limits.ts";
import { isRecord } from "../kernel/objects.ts";
import type { Message } from "../services/messages.ts";
import { serviceMessageSchemas } from "../services/wire/members.ts";
import { decodeCbor, encodeCbor } from "./cbor.ts";
import { type Codec, createCodec, type Decoded, type Rejection, unusable } from "./codec.ts";
import { kernelMessageSchemas } from "./peer/kernel.ts";
import { type RpcMessage, rpcMessageSchemas } from "./peer/rpc.ts";

/**
 * The limits of one message. A whole CIB with its log must fit. Each element nests twice (the element, its children),
 * and the message adds a few levels.
 */
const BOUNDS = {
  maxBytes: MESSAGE_LIMITS.bytes,
  maxDepth: 2 * DOCUMENT_LIMITS.depth + 16,
  maxItems: 16_000_000,
} as const;
/** A bundle is an array of small byte strings; large messages travel alone. */
const BUNDLE_BOUNDS = { maxBytes: 1024 * 1024, maxDepth: 1, maxItems: 65_536 } as const;
/** CBOR major types, from the first byte. A single message is a map. */
const ARRAY = 4;
const BYTE_STRING = 2;
/** Anything shorter fits into one datagram. */
const MIN_COMPRESSED_BYTES = 1_200;
/** The first byte tells JSON from CBOR, where only a text of more than 4 GiB starts with this byte. */
const JSON_BEGINS = "{".charCodeAt(0);

export type WireMessage = Message | Pick<RpcMessage, "type">;

const RPC_TYPES: ReadonlySet<string> = new Set(rpcMessageSchemas.map((schema) => schema.properties.type.const));

/** Whether it is for the peer RPC rather than the node machine. */
export function isRpcMessage(message: WireMessage): message is Pick<RpcMessage, "type"> {
  return RPC_TYPES.has(message.type);
}

export interface MessageCodec extends Pick<Codec<WireMessage>, "encode" | "decode"> {
  /** Decodes a message or a bundle, in order. An invalid message does not affect the others. Never throws. */
  decodeAll(bytes: Uint8Array): readonly Decoded<WireMessage>[];
}

/** Caches the last encoding, because most messages go to several members. */
export function createMessageCodec(): MessageCodec {
  const codec = createCodec<WireMessage>(
    [...kernelMessageSchemas, ...serviceMessageSchemas, ...rpcMessageSchemas],
    BOUNDS,
  );
  let last: { readonly message: WireMessage; readonly bytes: Uint8Array } | undefined;
  const decode = (bytes: Uint8Array): Decoded<WireMessage> => {
    if (bytes[0] !== JSON_BEGINS) return codec.decode(bytes);
    const parsed = parseJson(bytes);
    return typeof parsed === "string" ? unusable(parsed) : codec.check(parsed.value);
  };

  return {
    decode,
    decodeAll(received) {
      const bytes = (received[0] ?? 0) >> 5 === BYTE_STRING ? decompress(received) : received;
      if (typeof bytes === "string") return [unusable(bytes)];
      if ((bytes[0] ?? 0) >> 5 !== ARRAY) return [decode(bytes)];

      const decoded = decodeCbor(bytes, BUNDLE_BOUNDS);
      if (typeof decoded === "string") return [unusable(decoded)];
      const parts = Array.isArray(decoded.value) ? decoded.value : [];
      return parts.map((part: unknown) => (part instanceof Uint8Array ? decode(part) : unusable("not-plain")));
    },
    encode(message) {
      if (last?.message !== message) last = { message, bytes: serialize(message) };
      return last.bytes;
    },
  };
}

function serialize(message: WireMessage): Uint8Array {
  const isJson = !isRpcMessage(message);
  const bytesOf = (value: unknown): Uint8Array => (isJson ? asJson(value) : undefined) ?? encodeCbor(value);
  const bytes = bytesOf(message);

  // Only kernel messages have a view.
  const mayHaveLongText = bytes.length > MESSAGE_LIMITS.textCharacters && !("view" in message);
  return mayHaveLongText ? bytesOf(withTruncatedTexts(message)) : bytes;
}

/** Undefined if the result is too long: JSON escapes quotes and newlines, which the CIB's size limit does not count. */
function asJson(message: unknown): Uint8Array | undefined {
  const bytes = Buffer.from(JSON.stringify(message));
  return bytes.length > BOUNDS.maxBytes / 2 ? undefined : bytes;
}

function parseJson({ buffer, byteOffset, length }: Uint8Array): { readonly value: unknown } | Rejection["code"] {
  if (length > BOUNDS.maxBytes) return "too-large";
  try {
    return { value: JSON.parse(Buffer.from(buffer, byteOffset, length).toString()) };
  } catch {
    return "invalid";
  }
}

/** A single message is returned unchanged. */
export function bundle(messages: readonly Uint8Array[]): Uint8Array {
  const [first] = messages;
  return messages.length === 1 && first !== undefined ? first : encodeCbor(messages);
}

/** Compresses a message or a bundle, if that makes it smaller. */
export function compress(bytes: Uint8Array): Uint8Array {
  if (bytes.length < MIN_COMPRESSED_BYTES || bytes.length > BOUNDS.maxBytes) return bytes;
  const short = encodeCbor(deflateRawSync(bytes, { level: constants.Z_BEST_SPEED }));
  return short.length < bytes.length ? short : bytes;
}

function decompress(bytes: Uint8Array): Uint8Array | Rejection["code"] {
  const decoded = decodeCbor(bytes, BOUNDS);
  if (typeof decoded === "string") return decoded;
  if (!(decoded.value instanceof Uint8Array)) return "not-plain";
  try {
    const { buffer, byteOffset, length } = inflateRawSync(decoded.value, { maxOutputLength: BOUNDS.maxBytes });
    return new Uint8Array(buffer, byteOffset, length);
  } catch (error) {
    return error instanceof RangeError ? "too-large" : "invalid";
  }
}

const FREE_TEXT: ReadonlySet<string> = new Set(["reason", "text", "who", "why"]);
/** The members of these objects are named by the user, so one called "text" is no free text. */
const USER_DATA: ReadonlySet<string> = new Set(["parameters", "meta"]);

/**
 * Truncates the free texts of a message. They quote programs, names and values of any length, and a receiver drops the
 * whole message if one is too long. Not for the kernel's messages: they carry the CIB, and are sanitized where they are
 * made.
 */
function withTruncatedTexts(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withTruncatedTexts);
  if (!isRecord(value) || value instanceof Uint8Array) return value;

  const truncated = (name: string, member: unknown): unknown => {
    if (typeof member === "string") return FREE_TEXT.has(name) ? sanitizeMessage(member) : member;
    return USER_DATA.has(name) ? member : withTruncatedTexts(member);
  };
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, truncated(name, member)]));
}

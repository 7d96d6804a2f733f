// Bounded CBOR (RFC 8949) codec for plain values: definite lengths only, and no tags.
//
// Input is authenticated, but its sender may be faulty or of another release. So a non-recursive pass over the item
// heads checks depth, count and lengths before anything is allocated.

import { decode, encode } from "cborg";

export interface CborBounds {
  readonly maxBytes: number;
  readonly maxDepth: number;
  readonly maxItems: number;
}

export type CborFault = "too-large" | "too-deep" | "too-many-items" | "truncated" | "not-plain" | "not-cbor";

/** Accepts objects, arrays, strings, numbers, booleans, null and Uint8Array. Omits undefined members. */
export function encodeCbor(value: unknown): Uint8Array {
  return encode(value, { ignoreUndefinedProperties: true });
}

/** Never throws. */
export function decodeCbor(bytes: Uint8Array, bounds: CborBounds): { readonly value: unknown } | CborFault {
  const fault = inspect(bytes, bounds);
  if (fault !== undefined) return fault;
  try {
    return { value: decode(bytes, { allowUndefined: false, rejectDuplicateMapKeys: true }) };
  } catch {
    return "not-cbor";
  }
}

const MAJOR_BYTES = 2;
const MAJOR_TEXT = 3;
const MAJOR_ARRAY = 4;
const MAJOR_MAP = 5;
const MAJOR_TAG = 6;
const MAJOR_SIMPLE = 7;

function inspect(bytes: Uint8Array, bounds: CborBounds): CborFault | undefined {
  if (bytes.length > bounds.maxBytes) return "too-large";

  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const open: { readonly left: number; readonly isMap: boolean }[] = [];
  // The items that are left in the innermost array or map. `open` has the same for those around it.
  let left = 1;
  let isMap = false;
  let items = 0;
  let at = 0;

  for (;;) {
    while (left === 0) {
      const outer = open.pop();
      if (outer === undefined) return at === bytes.length ? undefined : "not-cbor";
      ({ left, isMap } = outer);
    }

    // In a map, keys and values alternate.
    const isKey = isMap && left % 2 === 0;
    left -= 1;
    items += 1;
    if (items > bounds.maxItems) return "too-many-items";

    const head = readHead(view, at);
    if (typeof head === "string") return head;
    at = head.end;

    if (head.major === MAJOR_BYTES || head.major === MAJOR_TEXT) {
      if (head.argument > bytes.length - at) return "truncated";
      if (isKey && head.major === MAJOR_TEXT && isPrototypeName(bytes, at, head.argument)) return "not-plain";
      at += head.argument;
    } else if (head.major === MAJOR_ARRAY || head.major === MAJOR_MAP) {
      // Each member takes at least one byte, so a larger count cannot be right.
      if (head.argument > bytes.length - at) return "truncated";
      if (open.length >= bounds.maxDepth) return "too-deep";
      open.push({ left, isMap });
      isMap = head.major === MAJOR_MAP;
      left = isMap ? head.argument * 2 : head.argument;
    }
  }
}

interface Head {
  readonly major: number;
  readonly argument: number;
  readonly end: number;
}

const ARGUMENT_IN_8_BITS = 24;
const ARGUMENT_IN_64_BITS = 27;

function readHead(view: DataView, at: number): Head | CborFault {
  if (at >= view.byteLength) return "truncated";
  const first = view.getUint8(at);
  const major = first >> 5;
  const info = first & 0x1f;
  if (major === MAJOR_TAG || info > ARGUMENT_IN_64_BITS) return "not-plain";
  if (info < ARGUMENT_IN_8_BITS) return { major, argument: info, end: at + 1 };
  const size = 1 << (info - ARGUMENT_IN_8_BITS);
  const end = at + 1 + size;
  if (end > view.byteLength) return "truncated";
  // A float's bits are not a length.
  if (major === MAJOR_SIMPLE) return { major, argument: 0, end };
  if (size === 1) return { major, argument: view.getUint8(at + 1), end };
  if (size === 2) return { major, argument: view.getUint16(at + 1), end };
  if (size === 4) return { major, argument: view.getUint32(at + 1), end };
  return { major, argument: Number(view.getBigUint64(at + 1)), end };
}

const PROTOTYPE_NAME = new TextEncoder().encode("__proto__");

/** Whether the key is `__proto__`, which would set the prototype of the decoded object. */
function isPrototypeName(bytes: Uint8Array, at: number, length: number): boolean {
  if (length !== PROTOTYPE_NAME.length || bytes[at] !== 0x5f) return false;
  for (let i = 0; i < length; i += 1) if (bytes[at + i] !== PROTOTYPE_NAME[i]) return false;
  return true;
}

// Represents file names, which are bytes, as strings without loss. A byte that is no part of valid UTF-8 becomes a lone
// surrogate from U+DC80 to U+DCFF, as in Python's PEP 383.

import { isUtf8 } from "node:buffer";

const SURROGATE_BASE = 0xdc00;
const SEQUENCE_LENGTHS = [1, 2, 3, 4];
const RAW_BYTE = /([\udc80-\udcff])/u;
/** What `printableName` escapes. This includes a backslash that could be taken for the start of an escape. */
const UNPRINTABLE = /[\p{Cc}\udc80-\udcff\ufffe\uffff]|\\(?=x([0189a-f][\da-f]|7f|5c))/gu;

export function rawName(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString();

  let name = "";
  for (let at = 0; at < bytes.length; ) {
    const length = SEQUENCE_LENGTHS.find((count) => isUtf8(bytes.subarray(at, at + count)));
    name += length
      ? bytes.toString("utf8", at, at + length)
      : String.fromCharCode(SURROGATE_BASE + bytes.readUInt8(at));
    at += length ?? 1;
  }
  return name;
}

export function bytesOfName(name: string): Buffer {
  const bytesOf = (part: string) =>
    RAW_BYTE.test(part) ? Buffer.of(part.charCodeAt(0) - SURROGATE_BASE) : Buffer.from(part);
  return Buffer.concat(name.split(RAW_BYTE).map(bytesOf));
}

/** With escapes such as `\xe9`. Different names give different texts. */
export function printableName(name: string): string {
  return name.replace(UNPRINTABLE, (character) => bytesOfName(character).toString("hex").replace(/../g, "\\x$&"));
}

export function isPrintable(name: string): boolean {
  return printableName(name) === name;
}

// Message authentication of Heartbeat, and the parser for its key file `authkeys`.

import { createHmac } from "node:crypto";

type Method = "crc" | "md5" | "sha1";

/** `crc` only detects corruption and has no secret. */
interface Key {
  readonly method: Method;
  readonly secret: string;
}

export interface Keys {
  /** The number of the key for outgoing messages. */
  readonly sending: number;
  readonly byNumber: ReadonlyMap<number, Key>;
}

const HIGHEST_NUMBER = 15;

function isMethod(word: string): word is Method {
  return word === "crc" || word === "md5" || word === "sha1";
}

/** Parses `authkeys`, or returns an error text, which never quotes a key. */
export function readKeys(file: string): Keys | string {
  const byNumber = new Map<number, Key>();
  let sending: number | undefined;
  for (const [index, line] of file.split("\n").entries()) {
    const [first = "", second = "", secret = ""] = line.replace(/#.*/, "").trim().split(/\s+/);
    if (first === "") continue;
    const number = Number(first === "auth" ? second : first);
    if (!Number.isInteger(number) || number < 0 || number > HIGHEST_NUMBER)
      return `line ${index + 1} has no number from 0 to ${HIGHEST_NUMBER}`;
    if (first === "auth") sending = number;
    else if (!isMethod(second)) return `line ${index + 1} names no method: write crc, md5 or sha1`;
    else if (second !== "crc" && secret === "") return `line ${index + 1} has no key after ${second}`;
    else byNumber.set(number, { method: second, secret });
  }
  if (sending === undefined) return `there is no line "auth 1" that says which key to send with`;
  return byNumber.has(sending) ? { sending, byNumber } : `"auth ${sending}" names a key that is not defined`;
}

/** Returns the key number and the digest. */
export function sign(keys: Keys, message: Uint8Array): string {
  const key = keys.byNumber.get(keys.sending);
  return `${keys.sending} ${key === undefined ? "" : digest(key, [message])}`;
}

export type Refusal = "unknown-key" | "wrong-key";

/** Verifies the digest. Any key in the file is accepted, so that keys can be rotated while nodes run. */
export function refusalOf(keys: Keys, auth: string, covered: readonly Uint8Array[]): Refusal | undefined {
  const blank = auth.indexOf(" ");
  const number = auth.slice(0, blank);
  const key = /^\d{1,2}$/.test(number) ? keys.byNumber.get(Number(number)) : undefined;
  if (key === undefined) return "unknown-key";
  return digest(key, covered) === auth.slice(blank + 1) ? undefined : "wrong-key";
}

function digest({ method, secret }: Key, pieces: readonly Uint8Array[]): string {
  if (method === "crc") return crc(pieces).toString(16);
  const hmac = createHmac(method, secret);
  for (const piece of pieces) hmac.update(piece);
  return hmac.digest("hex");
}

const POLYNOMIAL = 0x04c11db7;

const TABLE = Uint32Array.from({ length: 256 }, (_, index) => {
  let value = index << 24;
  for (let bit = 0; bit < 8; bit += 1) value = value < 0 ? (value << 1) ^ POLYNOMIAL : value << 1;
  return value >>> 0;
});

/** CRC-32, most significant bit first, starting at 0 and inverted at the end: `cksum` without the length. */
function crc(pieces: readonly Uint8Array[]): number {
  let value = 0;
  for (const piece of pieces) {
    for (const byte of piece) value = (value << 8) ^ (TABLE[((value >>> 24) ^ byte) & 0xff] ?? 0);
  }
  return ~value >>> 0;
}

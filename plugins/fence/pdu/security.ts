// User-based security model of SNMP version 3: key derivation, authentication and encryption.
// Source: RFC 3414 (keys, MD5, SHA-1, DES), RFC 7860 (SHA-2), RFC 3826 (AES).

import { createHash, createHmac, randomBytes, timingSafeEqual } from "node:crypto";
import { AgentError, type HostCrypto } from "systole/sdk";

/** Length of the truncated HMAC. */
const CODE_BYTES = { md5: 12, sha1: 12, sha224: 16, sha256: 24, sha384: 32, sha512: 48 } as const;
export const HASHES = [
  "md5",
  "sha1",
  "sha224",
  "sha256",
  "sha384",
  "sha512",
] as const satisfies readonly (keyof typeof CODE_BYTES)[];
export const CIPHERS = ["des", "aes"] as const;

/** A password is repeated to this length, which slows down guessing. */
const STRETCHED_BYTES = 1_048_576;
const MIN_PASSWORD_LENGTH = 8;
const DES_BLOCK_BYTES = 8;
const KEY_BYTES = 16;

/** Without `password` there is no authentication; without `privacyPassword` no encryption. */
export interface User {
  readonly name: string;
  readonly password: string | undefined;
  readonly hash: (typeof HASHES)[number];
  readonly privacyPassword: string | undefined;
  readonly cipher: (typeof CIPHERS)[number];
}

/** The device's id and time, for replay protection. */
export interface Engine {
  readonly id: Uint8Array;
  readonly boots: number;
  readonly time: number;
}

export interface Keys {
  readonly hash: User["hash"];
  /** The key for the HMAC. */
  readonly code: Uint8Array;
  readonly cipher: User["cipher"];
  /** The key for encryption. */
  readonly privacy: Uint8Array | undefined;
}

/** Localizes the user's keys to the engine; undefined for a user without a password. */
export function keysOf({ password, hash, privacyPassword, cipher }: User, { id }: Engine): Keys | undefined {
  if (password === undefined) return undefined;
  const key = (text: string): Uint8Array => {
    const bytes = new TextEncoder().encode(text);
    if (bytes.length < MIN_PASSWORD_LENGTH)
      throw new AgentError(
        "arguments",
        `SNMP version 3 needs passwords of at least ${MIN_PASSWORD_LENGTH} characters.`,
      );
    const stretched = new Uint8Array(STRETCHED_BYTES);
    stretched.set(bytes);
    for (let filled = bytes.length; filled < STRETCHED_BYTES; filled *= 2) stretched.copyWithin(filled, 0, filled);
    const master = createHash(hash).update(stretched).digest();
    return createHash(hash).update(master).update(id).update(master).digest();
  };
  const code = key(password);
  return { hash, code, cipher, privacy: privacyPassword === undefined ? undefined : key(privacyPassword) };
}

export function emptyHmac(keys: Keys | undefined): Uint8Array {
  return new Uint8Array(keys === undefined ? 0 : CODE_BYTES[keys.hash]);
}

/** The HMAC of a message whose HMAC field is zeroed. */
export function hmacOf({ hash, code }: Keys, message: Uint8Array): Uint8Array {
  return createHmac(hash, code).update(message).digest().subarray(0, CODE_BYTES[hash]);
}

/** Verifies the HMAC `found`, which must be a view into `message`. */
export function isAuthentic(keys: Keys, message: Uint8Array, found: Uint8Array): boolean {
  const cleared = message.slice();
  const at = found.byteOffset - message.byteOffset;
  cleared.fill(0, at, at + found.length);
  const right = hmacOf(keys, cleared);
  return found.length === right.length && timingSafeEqual(found, right);
}

export interface Encrypted {
  readonly salt: Uint8Array;
  readonly bytes: Uint8Array;
}

export async function encrypt(crypto: HostCrypto, keys: Keys, engine: Engine, clear: Uint8Array): Promise<Encrypted> {
  const salt = new Uint8Array(randomBytes(8));
  if (keys.cipher === "des") salt.set(number32(engine.boots));
  const padded = new Uint8Array(
    keys.cipher === "des" ? Math.ceil(clear.length / DES_BLOCK_BYTES) * DES_BLOCK_BYTES : clear.length,
  );
  padded.set(clear);
  const { cipher, key, iv } = cipherOf(keys, engine, salt);
  return { salt, bytes: await crypto.encrypt(cipher, key, iv, padded) };
}

/** Undefined for an invalid salt or length. */
export async function decrypt(
  crypto: HostCrypto,
  keys: Keys,
  engine: Engine,
  { salt, bytes }: Encrypted,
): Promise<Uint8Array | undefined> {
  if (salt.length !== 8 || (keys.cipher === "des" && bytes.length % DES_BLOCK_BYTES !== 0)) return undefined;
  const { cipher, key, iv } = cipherOf(keys, engine, salt);
  return await crypto.decrypt(cipher, key, iv, bytes);
}

function cipherOf({ cipher, privacy = new Uint8Array(KEY_BYTES) }: Keys, engine: Engine, salt: Uint8Array) {
  if (cipher === "des") {
    const iv = privacy.slice(8, 16).map((byte, at) => byte ^ (salt[at] ?? 0));
    return { cipher: "des-cbc", key: privacy.slice(0, 8), iv } as const;
  }
  const iv = Uint8Array.from([...number32(engine.boots), ...number32(engine.time), ...salt]);
  return { cipher: "aes-128-cfb", key: privacy.slice(0, KEY_BYTES), iv } as const;
}

function number32(value: number): Uint8Array {
  const bytes = new Uint8Array(4);
  new DataView(bytes.buffer).setUint32(0, value);
  return bytes;
}

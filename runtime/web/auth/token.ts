// Login tokens. A token is `systole_ID_SECRET`: the id names it in lists and logs, and only a hash of the whole is
// kept.

import { createHash, randomBytes, timingSafeEqual } from "node:crypto";
import { TOKEN_ID_PATTERN, type TokenRecord } from "../../model/records/web-tokens.ts";
import type { Viewer } from "../contract.ts";

export type { TokenRecord };

const TOKEN = new RegExp(`^systole_(${TOKEN_ID_PATTERN})_([0-9a-f]{64})$`);
const SECRET_BYTES = 32;

export function issueToken({ name, role }: Viewer, nowEpochMs: number, lifetimeMs: number) {
  const id = randomBytes(6).toString("hex");
  const token = `systole_${id}_${randomBytes(SECRET_BYTES).toString("hex")}`;
  const times = { createdEpochMs: nowEpochMs, expiresEpochMs: nowEpochMs + lifetimeMs };
  const record: TokenRecord = { id, name, role, ...times, sha256: hash(token).toString("hex") };
  return { token, record };
}

/** Undefined if the text does not have the form of a token. */
export function idOf(token: string): string | undefined {
  return TOKEN.exec(token)?.[1];
}

/** Splits a valid token into two random shares. Either share alone says nothing about the secret. */
export function splitToken(token: string): readonly [string, string] {
  const [, id = "", secret = ""] = TOKEN.exec(token) ?? [];
  const pad = randomBytes(SECRET_BYTES);
  return [xor(Buffer.from(secret, "hex"), pad).toString("base64url"), `${id}.${pad.toString("base64url")}`];
}

/** Shares that do not belong together give a token that is not valid. */
export function joinToken(first: string, second: string): string {
  const [id, pad = ""] = second.split(".");
  return `systole_${id}_${xor(Buffer.from(first, "base64url"), Buffer.from(pad, "base64url")).toString("hex")}`;
}

function xor(bytes: Buffer, pad: Buffer): Buffer {
  return Buffer.from(bytes.map((byte, at) => byte ^ (pad[at] ?? 0)));
}

export function matches(record: TokenRecord, token: string): boolean {
  return timingSafeEqual(Buffer.from(record.sha256, "hex"), hash(token));
}

export function isExpired(record: TokenRecord, nowEpochMs: number): boolean {
  return nowEpochMs >= record.expiresEpochMs;
}

function hash(token: string): Buffer {
  return createHash("sha256").update(token).digest();
}

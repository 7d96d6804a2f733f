// Login tokens. A token is `systole_ID_SECRET`: the id names it in lists and logs, and only a hash of the whole is kept.

import { createHash, randomBytes, timingSafeEqual } from "node:crypto";
import * as Type from "typebox";
import type { Viewer } from "../contract.ts";

const ID = "[0-9a-f]{12}";
const TOKEN = new RegExp(`^systole_(${ID})_[0-9a-f]{64}$`);
/** The largest time that a Date can hold. */
const EpochMs = Type.Integer({ minimum: 0, maximum: 8.64e15 });

export const TokenRecord = Type.Object({
  id: Type.String({ pattern: `^${ID}$` }),
  /** The holder. */
  name: Type.String({ minLength: 1 }),
  role: Type.Union([Type.Literal("reader"), Type.Literal("administrator")]),
  createdEpochMs: EpochMs,
  expiresEpochMs: EpochMs,
  /** A fast hash is enough: the secret has 256 random bits. */
  sha256: Type.String({ pattern: "^[0-9a-f]{64}$" }),
});
export type TokenRecord = Type.Static<typeof TokenRecord>;

export function issueToken({ name, role }: Viewer, nowEpochMs: number, lifetimeMs: number) {
  const id = randomBytes(6).toString("hex");
  const token = `systole_${id}_${randomBytes(32).toString("hex")}`;
  const times = { createdEpochMs: nowEpochMs, expiresEpochMs: nowEpochMs + lifetimeMs };
  const record: TokenRecord = { id, name, role, ...times, sha256: hash(token).toString("hex") };
  return { token, record };
}

/** Undefined if the text does not have the form of a token. */
export function idOf(token: string): string | undefined {
  return TOKEN.exec(token)?.[1];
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

// The console's tokens and revocations, as one cluster property each. They are safety state (safety-state.ts), so no
// older configuration brings a token back.
//
// A token in the CIB is revoked by deleting its record. A revocation record is for tokens that are stored in the
// directory of one node, where no other node can delete them.
//
// Such local tokens are not copied into the CIB, because that would widen their access. Each record has its own
// property, because concurrent edits would overwrite one shared list.

import * as Type from "typebox";
import { Check } from "typebox/value";
import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { propertyPath, RECORD_SET } from "../cib/sections.ts";
import { tryParseJson } from "../values/text.ts";
import { type SafetyKind, safetyRecords, WEB_REVOCATION, WEB_TOKEN } from "./safety-state.ts";

export const TOKEN_ID_PATTERN = "[0-9a-f]{12}";
export const MAX_TOKEN_LIFETIME_DAYS = 365;
const DAY_MS = 86_400_000;
/** An expired token stays listed for this long. */
const EXPIRED_RETENTION_MS = 30 * DAY_MS;

/** The largest time that a Date can hold. */
const EpochMs = Type.Integer({ minimum: 0, maximum: 8.64e15 });

export const TokenRecord = Type.Object({
  id: Type.String({ pattern: `^${TOKEN_ID_PATTERN}$` }),
  /** The holder. */
  name: Type.String({ minLength: 1 }),
  role: Type.Union([Type.Literal("reader"), Type.Literal("administrator")]),
  createdEpochMs: EpochMs,
  expiresEpochMs: EpochMs,
  /** A fast hash is enough: the secret has 256 random bits. */
  sha256: Type.String({ pattern: "^[0-9a-f]{64}$" }),
});
export type TokenRecord = Type.Static<typeof TokenRecord>;

export const Revocation = Type.Object({
  /** The id of a token, or a holder. */
  subject: Type.String({ minLength: 1 }),
  /** Tokens that were created later are not affected. */
  epochMs: EpochMs,
});
export type Revocation = Type.Static<typeof Revocation>;

export function isNamedBy({ id, name }: TokenRecord, subject: string): boolean {
  return subject === id || subject === name;
}

export function isRevoked(token: TokenRecord, revocations: readonly Revocation[]): boolean {
  return revocations.some(({ subject, epochMs }) => isNamedBy(token, subject) && token.createdEpochMs <= epochMs);
}

/** The valid records of one kind. A damaged record is skipped, so it grants nothing. */
function entriesOf<Schema extends Type.TSchema>(cib: Element, kind: SafetyKind, schema: Schema) {
  return safetyRecords(cib).flatMap((record) => {
    const value = record.kind === kind ? tryParseJson(record.pair.attributes["value"] ?? "") : undefined;
    return Check(schema, value) ? [{ value, path: record.path }] : [];
  });
}

export function webTokens(cib: Element): { tokens: TokenRecord[]; revocations: Revocation[] } {
  return {
    tokens: entriesOf(cib, WEB_TOKEN, TokenRecord).map(({ value }) => value),
    revocations: entriesOf(cib, WEB_REVOCATION, Revocation).map(({ value }) => value),
  };
}

export function addTokenEdits(cib: Element, token: TokenRecord): CibEdit[] {
  return [...removals(cib, token.createdEpochMs), addition(WEB_TOKEN, token.id, token)];
}

/**
 * Revokes a token, or all tokens of a holder. `key` names the revocation, and is unique, so that no record is ever
 * rewritten.
 */
export function revokeEdits(cib: Element, revocation: Revocation, key: string): CibEdit[] {
  const { subject, epochMs } = revocation;
  const isClusterToken = webTokens(cib).tokens.some(({ id }) => id === subject);
  return [...removals(cib, epochMs, subject), ...(isClusterToken ? [] : [addition(WEB_REVOCATION, key, revocation)])];
}

/**
 * Deletes the tokens that `subject` names, and its earlier revocations, which the new one replaces. Also deletes the
 * records that can no longer matter: tokens that expired long ago, and revocations whose tokens all have.
 */
function removals(cib: Element, nowEpochMs: number, subject = ""): CibEdit[] {
  const tokens = entriesOf(cib, WEB_TOKEN, TokenRecord).filter(
    ({ value }) => isNamedBy(value, subject) || value.expiresEpochMs + EXPIRED_RETENTION_MS < nowEpochMs,
  );
  const revocations = entriesOf(cib, WEB_REVOCATION, Revocation).filter(
    ({ value }) =>
      (value.subject === subject && value.epochMs <= nowEpochMs) ||
      value.epochMs + MAX_TOKEN_LIFETIME_DAYS * DAY_MS + EXPIRED_RETENTION_MS < nowEpochMs,
  );
  return [...tokens, ...revocations].map(({ path }) => ({ edit: "delete", path }));
}

function addition(kind: SafetyKind, key: string, value: object): CibEdit {
  const name = `${kind.name}${key}`;
  return { edit: "set", path: propertyPath(RECORD_SET, name), attributes: { name, value: JSON.stringify(value) } };
}

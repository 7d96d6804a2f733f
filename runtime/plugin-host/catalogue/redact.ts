// Redacts secrets from text, also in encoded forms: URL, Base64, hexadecimal, JSON and shell quoting.

import { inspect } from "node:util";
import { asQuoted } from "../../../sdk/quoted-output.ts";
import { memoize } from "../../kernel/objects.ts";
import { BLOT, isDistinctive } from "../../model/secrets.ts";

/** The shortest encoded form that is redacted. A shorter one could be anything. */
const MIN_PIECE_LENGTH = 6;

/**
 * The Base64 characters that encode the secret alone, at each alignment. Usually a user name and a colon precede it.
 */
function base64Pieces(secret: string): string[] {
  const bytes = Buffer.from(secret, "utf8");
  return [0, 1, 2].map((before) => {
    const text = Buffer.concat([Buffer.alloc(before), bytes])
      .toString("base64")
      .replace(/=+$/, "");
    // The first characters are made of what stands before as well, and the last one of what follows.
    const from = Math.ceil((before * 8) / 6);
    const until = Math.floor(((before + bytes.length) * 8) / 6);
    return text.slice(from, until);
  });
}

/** Minimal and full percent-encodings. */
function percentEncodings(secret: string): string[] {
  const all = Buffer.from(secret, "utf8").toString("hex").replace(/../g, "%$&");
  // A lone surrogate cannot be percent-encoded.
  const usual = encodeURIComponent(secret.replace(/\p{Cs}/gu, "\ufffd"));
  return [
    usual,
    usual.replaceAll("%20", "+"),
    usual.replace(/%../g, (sign) => sign.toLowerCase()),
    all,
    all.toUpperCase(),
  ];
}

/** The secret as each part of a URL escapes it. A `#` begins a fragment, which a request leaves out. */
function inUrlParts(secret: string): string[] {
  const origin = "http://host/";
  const url = new URL(origin);
  url.password = secret;
  const written = [origin, `${origin}?`].map((start) => new URL(start + secret).href.slice(start.length));
  const forms = [url.password, new URLSearchParams({ "": secret }).toString().slice(1), ...written];
  return [...forms, ...written.map((form) => form.replace(/#.*/, ""))].filter(
    (form) => form.length >= Math.min(secret.length, MIN_PIECE_LENGTH),
  );
}

/** The secret between the single quotes of a shell script, and as a message quotes that script. */
function shellEncodings(secret: string): string[] {
  const quoted = secret.replaceAll("'", "'\\''");
  return [quoted, JSON.stringify(quoted).slice(1, -1)];
}

/**
 * The longest secret whose encodings are redacted too. A longer one is a file, such as a private key. It does not occur
 * in URLs, and all its encodings would take twenty times its size.
 */
const MAX_ENCODED_LENGTH = 4_096;

/** The secret as `console.log` prints it within an object. */
function inspected(secret: string): string {
  return inspect(secret, { breakLength: Number.POSITIVE_INFINITY }).slice(1, -1);
}

function formsOf(secret: string): string[] {
  if (secret.length > MAX_ENCODED_LENGTH) return [secret, JSON.stringify(secret).slice(1, -1)];
  const pieces = base64Pieces(secret).filter((piece) => piece.length >= MIN_PIECE_LENGTH);
  const forAddress = pieces.map((piece) => piece.replaceAll("+", "-").replaceAll("/", "_"));
  const hexadecimal = Buffer.from(secret, "utf8").toString("hex");
  const others = [
    ...percentEncodings(secret),
    ...inUrlParts(secret),
    ...shellEncodings(secret),
    JSON.stringify(secret).slice(1, -1),
    inspected(secret),
    ...[asQuoted(secret)].filter(isDistinctive),
    ...pieces,
    ...forAddress,
  ];
  return [
    secret,
    ...others,
    ...(hexadecimal.length >= MIN_PIECE_LENGTH ? [hexadecimal, hexadecimal.toUpperCase()] : []),
  ];
}

/** The values of `NAME=value` lines, which a service gets one by one. Some readers of such a file remove the quotes. */
function variableValues(secret: string): string[] {
  const values = [...secret.matchAll(/^[ \t]*(?:export )?[A-Za-z_][\w.]*=(.*)$/gm)].map(([, value = ""]) =>
    value.trim(),
  );
  return values.map((value) => value.replace(/^(["'])(.*)\1$/, "$2")).filter(isDistinctive);
}

/**
 * Long forms are searched in pieces of this length. That bounds the work per position, and also finds a truncated
 * secret.
 */
const PIECE = 32;
/** Length of the prefix by which pieces are indexed. */
const PREFIX = 4;

function piecesOf(form: string): string[] {
  if (form.length <= PIECE) return [form];
  const starts = Array.from({ length: Math.floor(form.length / PIECE) }, (_, at) => at * PIECE);
  return [...starts.map((start) => form.slice(start, start + PIECE)), form.slice(-PIECE)];
}

function prefixAt(text: string, at: number): number {
  let hash = 0;
  for (let next = at; next < at + PREFIX; next += 1) hash = (hash * 131 + text.charCodeAt(next)) & 0x3fff_ffff;
  return hash;
}

/** Redacts a growing set of secrets, in a time that is linear in the text and independent of their number. */
export class Redactor {
  readonly #secrets = new Set<string>();
  readonly #pieces = new Set<string>();
  /** By prefix: a bit for each length that a piece with it has, the lowest for length 1. */
  readonly #lengths = new Map<number, number>();
  /** The same for pieces that are shorter than a prefix. */
  #shortLengths = 0;

  get size(): number {
    return this.#secrets.size;
  }

  add(secret: string): void {
    if (secret === "" || this.#secrets.has(secret)) return;
    this.#secrets.add(secret);
    // Output is logged line by line.
    const lines = secret.split(/\r?\n/).filter((line) => line.length >= MIN_PIECE_LENGTH);
    for (const form of new Set([...[secret, ...variableValues(secret)].flatMap(formsOf), ...lines]))
      for (const piece of piecesOf(form)) this.#addPiece(piece);
  }

  #addPiece(piece: string): void {
    this.#pieces.add(piece);
    const bit = 1 << (piece.length - 1);
    const prefix = prefixAt(piece, 0);
    if (piece.length < PREFIX) this.#shortLengths |= bit;
    else this.#lengths.set(prefix, (this.#lengths.get(prefix) ?? 0) | bit);
  }

  /** Replaces each secret by a placeholder. Adjacent or overlapping secrets get one together. */
  redact(text: string): string {
    if (this.#pieces.size === 0) return text;
    let redacted = "";
    let redactedUntil = -1;
    for (let at = 0; at < text.length; at += 1) {
      const length = this.#longestAt(text, at);
      if (length === 0) continue;
      if (at > redactedUntil) redacted += text.slice(Math.max(0, redactedUntil), at) + BLOT;
      redactedUntil = Math.max(redactedUntil, at + length);
    }
    return redacted + text.slice(Math.max(0, redactedUntil));
  }

  #longestAt(text: string, at: number): number {
    let lengths = this.#shortLengths | (this.#lengths.get(prefixAt(text, at)) ?? 0);
    while (lengths !== 0) {
      const length = PIECE - Math.clz32(lengths);
      if (at + length <= text.length && this.#pieces.has(text.slice(at, at + length))) return length;
      lengths ^= 1 << (length - 1);
    }
    return 0;
  }
}

const redactorOf = memoize((secrets: readonly string[]) => {
  const redactor = new Redactor();
  for (const secret of secrets) redactor.add(secret);
  return redactor;
});

export function redact(text: string, secrets: readonly string[]): string {
  return text === "" || secrets.length === 0 ? text : redactorOf(secrets).redact(text);
}

/**
 * Returns a function that redacts these secrets. Unlike a closure of the caller, it keeps nothing else from being
 * freed.
 */
export function redacting(secrets: readonly string[]): (text: string) => string {
  return (text) => redact(text, secrets);
}

// Handlers of `systole web token`.

import { parseMilliseconds } from "../../../model/values/duration.ts";
import { formatInstant } from "../../../model/values/iso8601.ts";
import { epochMs } from "../../../os/clock.ts";
import { SystoleError } from "../../../os/errors.ts";
import { isExpired, issueToken, type TokenRecord } from "../../../web/auth/token.ts";
import { TokenDirectory } from "../../../web/auth/token-directory.ts";
import type { Role } from "../../../web/contract.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { columns, span } from "../../render/text.ts";
import { printResult } from "../../session.ts";

export interface TokenFlags {
  readonly dir: string;
  readonly json?: true;
}

export interface CreateFlags extends TokenFlags {
  readonly role: Role;
  readonly expires: string;
}

const DAY_MS = 86_400_000;
const MAX_LIFETIME_DAYS = 365;
/** No parentheses or control characters, with which a name could pose as another in the history. */
const HOLDER = /^[\p{L}\p{N}][\p{L}\p{M}\p{N} .'_@+-]{0,63}$/u;

export function createToken(io: CliIo, flags: CreateFlags, name: string): void {
  if (!HOLDER.test(name)) {
    const text = "The holder's name is not valid. Use up to 64 letters, digits, spaces and the characters . ' _ @ + -";
    throw new SystoleError("usage", text);
  }
  const { token, record } = issueToken({ name, role: flags.role }, epochMs(), parseLifetimeMs(flags.expires));
  new TokenDirectory(flags.dir).add(record);
  const summary = `Created token ${record.id} for ${name} (${record.role}). It expires at ${expiryOf(record)}.`;
  printResult(io, flags, { ...described(record), token }, `\n  ${token}\n`, [
    summary,
    "Paste it into the console's login screen. It is not stored, and cannot be shown again:",
  ]);
}

export function listTokens(io: CliIo, flags: TokenFlags): void {
  const tokens = new TokenDirectory(flags.dir).list().map(described);
  const rows = tokens.map((token) => [
    span(token.id),
    span(token.name),
    span(token.role),
    span(`${token.expired ? "expired" : "expires"} ${expiryOf(token)}`, token.expired ? "dim" : "plain"),
  ]);
  const text = rows.length === 0 ? "There are no tokens." : columns(rows, "  ", renderOptions(io)).join("\n");
  printResult(io, flags, { tokens }, text);
}

export function revokeTokens(io: CliIo, flags: TokenFlags, which: string): void {
  const directory = new TokenDirectory(flags.dir);
  const records = directory.list().filter(({ id, name }) => which === id || which === name);
  if (records.length === 0) {
    const text = `No token in ${flags.dir} has this id or holder, so nothing was revoked. "systole web token list" shows them.`;
    throw new SystoleError("not-found", text);
  }
  for (const record of records) directory.remove(record);
  const lines = records.map(({ id, name }) => `Revoked token ${id} of ${name}.`);
  printResult(io, flags, { revoked: records.map(described) }, lines.join("\n"));
}

function described(record: TokenRecord) {
  const { id, name, role, createdEpochMs, expiresEpochMs } = record;
  return { id, name, role, createdEpochMs, expiresEpochMs, expired: isExpired(record, epochMs()) };
}

function expiryOf({ expiresEpochMs }: Pick<TokenRecord, "expiresEpochMs">): string {
  return formatInstant(Math.floor(expiresEpochMs / 1000));
}

/** The cluster's durations have no unit for days. A bare number is refused, because it would mean seconds. */
function parseLifetimeMs(text: string): number {
  const [, amount, unit] = /^(\d+) ?([a-z]+)$/.exec(text) ?? [];
  const lifetimeMs = unit && (/^d(ays?)?$/.test(unit) ? Number(amount) * DAY_MS : parseMilliseconds(text));
  if (lifetimeMs && lifetimeMs <= MAX_LIFETIME_DAYS * DAY_MS) return lifetimeMs;
  const message = `--expires is "${text}". Give a duration such as 30min, 8h or 90d, of at most ${MAX_LIFETIME_DAYS}d.`;
  throw new SystoleError("invalid-duration", message);
}

// Handlers of `systole web token`. A login token is stored either in the cluster, and is then valid on every node, or
// in a directory of this machine. The directory is used with --dir, and when the cluster cannot take the token.

import { addWebToken, readWebTokens, revokeWebTokens } from "../../../client/cluster/web-tokens.ts";
import { type IfMissing, requireSame } from "../../../client/existing/compare.ts";
import type { Session } from "../../../client/session.ts";
import { isNamedBy, isRevoked, MAX_TOKEN_LIFETIME_DAYS } from "../../../model/records/web-tokens.ts";
import { parseMilliseconds } from "../../../model/values/duration.ts";
import { formatInstant } from "../../../model/values/iso8601.ts";
import { epochMs } from "../../../os/clock.ts";
import { SystoleError } from "../../../os/errors.ts";
import { DEFAULT_TOKEN_DIRECTORY } from "../../../os/paths.ts";
import { isExpired, issueToken, type TokenRecord } from "../../../web/auth/token.ts";
import { TokenDirectory } from "../../../web/auth/token-directory.ts";
import type { Role } from "../../../web/contract.ts";
import type { CliIo } from "../../io.ts";
import { span } from "../../render/text.ts";
import { printResult, printUnchanged, type SessionOptions, withClient } from "../../session.ts";
import { formatTable } from "../../table.ts";

export interface TokenFlags extends SessionOptions {
  readonly dir: string;
}

export interface CreateFlags extends TokenFlags, IfMissing {
  readonly role: Role;
  readonly expires: string;
}

const DAY_MS = 86_400_000;
/**
 * A valid holder's name. It has no parentheses or control characters, with which it could pose as another name in the
 * history.
 */
const HOLDER = /^[\p{L}\p{N}][\p{L}\p{M}\p{N} .'_@+-]{0,63}$/u;

/** Error codes which mean that the cluster could not be asked, or has certainly changed nothing. */
const NO_CLUSTER = ["not-running", "socket-permission", "not-allowed", "no-quorum", "unavailable"];

/** `cluster`: valid on every node. `node`: stored in the directory of this machine. */
type Scope = "cluster" | "node";

export async function createToken(io: CliIo, flags: CreateFlags, name: string): Promise<void> {
  if (!HOLDER.test(name)) {
    const text = "The holder's name is not valid. Use up to 64 letters, digits, spaces and the characters . ' _ @ + -";
    throw new SystoleError("usage", text);
  }
  const { token, record } = issueToken({ name, role: flags.role }, epochMs(), parseLifetimeMs(flags.expires));
  const found = flags.ifMissing && (await existingToken(io, flags, name));
  if (found) return printUnchanged(io, flags, found);

  const isShared = flags.dir === DEFAULT_TOKEN_DIRECTORY;
  const problem = isShared
    ? (await inCluster(io, flags, (session) => addWebToken(session, record))).problem
    : undefined;
  const scope = isShared && problem === undefined ? "cluster" : "node";
  if (scope === "node") new TokenDirectory(flags.dir).add(record);

  const warnings = warn(
    io,
    problem && `The cluster did not accept the token, so it is stored in ${flags.dir}. ${problem.message}`,
  );
  const where = scope === "cluster" ? "on every node" : "on this machine only";
  printResult(io, flags, { changed: true, ...described(record, scope), token, ...warnings }, `\n  ${token}\n`, [
    `Created token ${record.id} for ${name} (${record.role}), valid ${where}. It expires at ${expiryOf(record)}.`,
    "Paste it into the console's login screen. It is not stored, and cannot be shown again:",
  ]);
}

/** The holder's existing token, for --if-missing. Undefined unless the holder has a valid token. */
async function existingToken(io: CliIo, flags: CreateFlags, name: string) {
  const holdersTokens = (await readTokens(io, flags)).tokens.filter((token) => token.name === name && !token.expired);
  const token = holdersTokens.find(({ role }) => role === flags.role) ?? holdersTokens[0];
  if (token === undefined) return undefined;

  const remedy = `To replace it, run "systole web token revoke ${token.id}" first.`;
  return { ...token, summary: requireSame(`A token for ${name}`, { role: token.role === flags.role }, remedy) };
}

async function readTokens(io: CliIo, flags: TokenFlags) {
  const { result: shared, problem } = await inCluster(io, flags, readWebTokens);
  const local = localTokens(io, flags, shared !== undefined).filter(
    (record) => !isRevoked(record, shared?.revocations ?? []),
  );
  return { tokens: describedAll(shared?.tokens ?? [], local), shared, problem };
}

export async function listTokens(io: CliIo, flags: TokenFlags): Promise<void> {
  const { tokens, shared, problem } = await readTokens(io, flags);

  const warnings = warn(
    io,
    problem && `The cluster's tokens are not listed. ${problem.message}`,
    shared?.hasQuorum === false ? "This node has no quorum, so the list may be out of date." : undefined,
  );
  const rows = tokens.map((token) => [
    token.id,
    token.name,
    token.role,
    span(`${token.expired ? "expired" : "expires"} ${expiryOf(token)}`, token.expired ? "dim" : "plain"),
    token.scope === "cluster" ? "all nodes" : "this machine",
  ]);
  const text = rows.length === 0 ? "There are no tokens." : formatTable(io, rows);
  printResult(io, flags, { tokens, ...warnings }, text);
}

export async function revokeTokens(io: CliIo, flags: TokenFlags, which: string): Promise<void> {
  // An argument that looks like neither might be a whole token, which must not get into the history.
  if (!HOLDER.test(which)) throw notFound("This is neither an id nor a holder, so nothing was revoked.");
  const { result: known } = await inCluster(io, flags, readWebTokens);
  const local = localTokens(io, flags, known !== undefined).filter((token) => isNamedBy(token, which));
  for (const record of local) new TokenDirectory(flags.dir).remove(record);

  const { result, problem } = await inCluster(io, flags, (session) => revokeWebTokens(session, which));
  // If the cluster did not take the revocation, fail unless it concerns only tokens that this machine has stored.
  if (problem !== undefined && (local.length === 0 || known?.tokens.some((token) => isNamedBy(token, which))))
    throw notRevoked(problem, local.length, known !== undefined);

  const revoked = describedAll(result ?? [], local);
  const warnings = warn(
    io,
    problem &&
      `Only this machine knows of the revocation. Repeat it when the cluster accepts changes. ${problem.message}`,
  );
  if (revoked.length === 0)
    throw notFound(
      "No token of the cluster or of this machine has this id or holder. If another node stores one for itself, that is revoked now.",
    );

  const lines = revoked.map(({ id, name }) => `Revoked token ${id} of ${name}.`);
  printResult(io, flags, { revoked, ...warnings }, lines.join("\n"));
}

function notFound(text: string): SystoleError {
  return new SystoleError("not-found", `${text} "systole web token list" shows the tokens.`);
}

function notRevoked(problem: SystoleError, localCount: number, isNodeRunning: boolean): SystoleError {
  if (!isNodeRunning)
    return notFound(
      `No token of this machine has this id or holder, and the cluster was not asked, so nothing was revoked. ${problem.message}`,
    );
  const what = localCount === 0 ? "Nothing was revoked" : "Only the tokens of this machine were revoked";
  return new SystoleError(problem.code, `${what}. Run the command on a node with quorum. ${problem.message}`);
}

/** Runs `work` on a session. An error in `NO_CLUSTER` is returned as `problem` instead of being thrown. */
async function inCluster<Result>(
  io: CliIo,
  flags: TokenFlags,
  work: (session: Session) => Promise<Result>,
): Promise<{ readonly result?: Result; readonly problem?: SystoleError }> {
  try {
    return { result: await withClient(io, flags, work) };
  } catch (error) {
    if (error instanceof SystoleError && NO_CLUSTER.includes(error.originalCode)) return { problem: error };
    throw error;
  }
}

/**
 * The tokens stored on this machine. If the cluster has answered, an unreadable directory is only a warning: an
 * administrator of the cluster need not be an administrator of this machine.
 */
function localTokens(io: CliIo, { dir }: TokenFlags, hasCluster: boolean): TokenRecord[] {
  const directory = new TokenDirectory(dir);
  if (!hasCluster || directory.isAccessible()) return directory.list();
  warn(io, `This user may not read ${dir}, so the tokens there are not shown.`);
  return [];
}

/** Prints the warnings to standard error, and returns them as a member for --json. */
function warn(io: CliIo, ...texts: readonly (string | undefined)[]): { readonly warnings?: readonly string[] } {
  const warnings = texts.filter((text) => text !== undefined);
  for (const text of warnings) io.err(`Warning: ${text}\n`);
  return warnings.length === 0 ? {} : { warnings };
}

/** Describes the tokens of both scopes, oldest first. */
function describedAll(shared: readonly TokenRecord[], local: readonly TokenRecord[]) {
  const all = [
    ...shared.map((record) => described(record, "cluster")),
    ...local.map((record) => described(record, "node")),
  ];
  return all.sort((first, second) => first.createdEpochMs - second.createdEpochMs);
}

function described(record: TokenRecord, scope: Scope) {
  const { id, name, role, createdEpochMs, expiresEpochMs } = record;
  return { id, name, role, createdEpochMs, expiresEpochMs, expired: isExpired(record, epochMs()), scope };
}

function expiryOf({ expiresEpochMs }: Pick<TokenRecord, "expiresEpochMs">): string {
  return formatInstant(Math.floor(expiresEpochMs / 1000));
}

/**
 * Parses --expires. Days are handled here, because the cluster's durations have no unit for them. A bare number is
 * refused, because it would mean seconds.
 */
function parseLifetimeMs(text: string): number {
  const [, amount, unit] = /^(\d+) ?([a-z]+)$/.exec(text) ?? [];
  const lifetimeMs = unit && (/^d(ays?)?$/.test(unit) ? Number(amount) * DAY_MS : parseMilliseconds(text));
  if (lifetimeMs && lifetimeMs <= MAX_TOKEN_LIFETIME_DAYS * DAY_MS) return lifetimeMs;
  const message = `--expires is "${text}". Give a duration such as 30min, 8h or 90d, of at most ${MAX_TOKEN_LIFETIME_DAYS}d.`;
  throw new SystoleError("invalid-duration", message);
}

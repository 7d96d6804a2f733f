// Runs SQL on the local server or on another node's, and finds out why the local one does not answer. Messages are only
// shown, never interpreted: they are in the server's language.

import { AgentError } from "systole/sdk";
import { exists } from "../shared/file-queries.ts";
import { addressOf } from "../shared/replication/parameters.ts";
import { isReady } from "./files.ts";
import type { Ctx } from "./parameters.ts";
import { userFiles } from "./user-files.ts";

const MAX_TIMEOUT_S = 10;
/** The timeout for another node, and for a postmaster that has hung before. libpq supports no shorter one. */
const MIN_TIMEOUT_S = 2;
/** A connection that fails sooner has not timed out. */
const PROMPT_MS = 1_000;
/** Exit codes of psql and pg_isready, from their manuals. */
const NO_CONNECTION = 2;
export const PING = { accepting: 0, rejecting: 1 } as const;

/** State key for a postmaster that would ignore a stop request. */
export const HUNG = "hung";
/** State key: since when a live postmaster has completed no login. */
export const SILENT_SINCE = "silent-since";

/**
 * The settings of each session. As options of the connection, they outrank those of the server, the database and the
 * role.
 */
const SESSION_SETTINGS = [
  "default_transaction_isolation=read\\ committed",
  "default_transaction_read_only=off",
  "role=none",
  "search_path=pg_catalog",
  "lock_timeout=0",
  "jit=off",
];

/** A checkpoint with a timeout, so that it does not outlast a monitor. */
export const CHECKPOINT = "SET statement_timeout = '15s'; CHECKPOINT";

/**
 * - `recovering`: it accepts no client, because it starts, stops or recovers from a crash
 * - `refusing`: it accepts clients, but not the agent's login or query
 * - `silent`: its postmaster runs, but no login completes in time
 * - `frozen`: its postmaster does not run
 */
export type Unavailability = "recovering" | "refusing" | "silent" | "frozen";

/** The local server has not answered. */
export class Unavailable extends AgentError {
  readonly kind: Unavailability;

  constructor(kind: Unavailability, reason: string) {
    super("generic", reason);
    this.kind = kind;
  }
}

/** The libpq connection string for the server on another node. */
export function connectionTo({ params }: Ctx, node: string): string {
  const { addresses, port, user, replicationUser = user, sslmode, sslrootcert } = params;
  const options = { host: addressOf(addresses, node), port, user: replicationUser, sslmode, sslrootcert };
  const given = Object.entries(options).flatMap(([name, value]) => (value === undefined ? [] : [`${name}=${value}`]));
  return `${given.join(" ")} connect_timeout=${MIN_TIMEOUT_S}`;
}

/**
 * The connection string for a program that mostly reads, such as pg_basebackup. With the system's keepalive defaults,
 * it would wait two hours for a dead primary.
 */
export function keepaliveConnectionTo(ctx: Ctx, node: string): string {
  return `${connectionTo(ctx, node)} keepalives_idle=10 keepalives_interval=5 keepalives_count=4 tcp_user_timeout=30000`;
}

function localConnection({ params }: Ctx): string {
  return `host=${params.socket} port=${params.port} user=${params.user} dbname=postgres`;
}

/** A share of the remaining time, so that a slow server never makes the operation time out. */
function timeoutS(ctx: Ctx, share: number, maxS: number): number {
  return Math.max(MIN_TIMEOUT_S, Math.min(maxS, Math.floor((share * ctx.remainingMs()) / 1_000)));
}

/** A context with the shortest timeouts, for a query that the call can do without. */
export function withShortestTimeouts(ctx: Ctx): Ctx {
  const reservedMs = ctx.remainingMs() - MIN_TIMEOUT_S * 1_000;
  return Number.isFinite(reservedMs) ? { ...ctx, remainingMs: () => ctx.remainingMs() - reservedMs } : ctx;
}

/**
 * The timeout of a local login. It is the shortest for a server that a monitor has given up, and longer than usual for
 * one whose logins have been timing out, since that server may be merely slow.
 */
async function loginTimeoutS(ctx: Ctx): Promise<number> {
  if ((await ctx.state.get(HUNG)) !== undefined) return MIN_TIMEOUT_S;
  const isSilent = (await ctx.state.get(SILENT_SINCE)) !== undefined;
  return isSilent ? timeoutS(ctx, 1 / 2, 3 * MAX_TIMEOUT_S) : timeoutS(ctx, 1 / 3, MAX_TIMEOUT_S);
}

async function psql(ctx: Ctx, connection: string, text: string, overrides: readonly string[] = []) {
  const { binaries, user } = ctx.params;
  const settings = [...SESSION_SETTINGS, `statement_timeout=${timeoutS(ctx, 1 / 4, MAX_TIMEOUT_S)}s`, ...overrides];
  const env = { LC_ALL: "C", PGOPTIONS: settings.map((setting) => `-c ${setting}`).join(" ") };
  const args = ["-XAtq", "-d", connection, "-c", text];
  const { code, stdout, stderr } = await ctx.run(`${binaries}/psql`, args, { user, env, allowFailure: true });

  const message = stderr.replace(/^psql: error: /, "").replace(/\s+/g, " ");
  return { code, output: stdout.trim(), message: message.trim() };
}

/** Runs a query in any local database. It gives up early, because replay may have to wait for the query's snapshot. */
export function briefQuery(ctx: Ctx, database: string, text: string) {
  const options = `dbname='${database.replace(/['\\]/g, "\\$&")}' connect_timeout=${MIN_TIMEOUT_S}`;
  return psql(ctx, `${localConnection(ctx)} ${options}`, text, ["statement_timeout=1s", "lock_timeout=50ms"]);
}

/** The exit code of pg_isready. */
export async function ping({ params, run }: Ctx, connection: string): Promise<number> {
  const args = ["-q", "-d", connection, "-t", `${MIN_TIMEOUT_S}`];
  return (await run(`${params.binaries}/pg_isready`, args, { user: params.user, allowFailure: true })).code;
}

/** Changes whenever the postmaster has been on a CPU. */
async function contextSwitches({ daemon, fs }: Ctx): Promise<string | undefined> {
  const { identity } = await daemon.adopt();
  const status = identity && (await fs.readText(`/proc/${identity.pid}/status`).catch(() => undefined));
  return status?.match(/ctxt_switches:\s*\d+/g)?.join();
}

/**
 * Classifies a failed login by the answer of pg_isready. If there is none, a prompt failure means that the server is
 * not ready or has no socket. Otherwise the postmaster's context switches tell a busy server from a frozen one.
 */
async function whyNoConnection(ctx: Ctx): Promise<Unavailability> {
  const { socket, port } = ctx.params;
  const switches = await contextSwitches(ctx);
  const remainingMs = ctx.remainingMs();
  const code = await ping(ctx, localConnection(ctx));
  if (code === PING.accepting) return "refusing";
  if (code === PING.rejecting) return "recovering";

  if (remainingMs - ctx.remainingMs() < PROMPT_MS) {
    if (!(await isReady(ctx))) return "recovering";
    if (!(await exists(userFiles(ctx), `${socket}/.s.PGSQL.${port}`))) return "refusing";
    // The socket exists but refuses at once, so its queue of connections is full. See whether the postmaster still
    // runs.
    await ctx.sleep(PROMPT_MS);
  }
  return switches === (await contextSwitches(ctx)) ? "frozen" : "silent";
}

/** Runs SQL here as the superuser, or on another node as the replication user. */
export async function sql(ctx: Ctx, text: string, node?: string): Promise<string> {
  const connection =
    node === undefined
      ? `${localConnection(ctx)} connect_timeout=${await loginTimeoutS(ctx)}`
      : `${connectionTo(ctx, node)} tcp_user_timeout=${MIN_TIMEOUT_S * 1_000} dbname=postgres`;
  const { code, output, message } = await psql(ctx, connection, text);
  if (code === 0) return output;

  if (node !== undefined) throw new AgentError("generic", message);
  throw new Unavailable(code === NO_CONNECTION ? await whyNoConnection(ctx) : "refusing", message);
}

/** Logs in to another node as a standby would. Resolves with the error, if there is one. */
export async function replicationLoginError(ctx: Ctx, node: string): Promise<string | undefined> {
  const connection = `${connectionTo(ctx, node)} tcp_user_timeout=${MIN_TIMEOUT_S * 1_000} dbname=replication replication=true`;
  const { code, message } = await psql(ctx, connection, "IDENTIFY_SYSTEM");
  return code === 0 ? undefined : message;
}

/**
 * SQL for the content of a file in pg_wal, empty if it is missing. It needs no function beyond those that pg_rewind
 * needs.
 */
export function walFileSql(nameSql: string): string {
  return `coalesce(encode(pg_read_binary_file('pg_wal/' || ${nameSql}, 0, 1000000, true), 'escape'), '')`;
}

/** SQL for the rows `name` of the WAL segments. */
export const SEGMENTS = `pg_ls_dir('pg_wal', false, false) name WHERE name ~ '^[0-9A-F]{24}$'`;

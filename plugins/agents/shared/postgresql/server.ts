// Starts, stops and queries the local PostgreSQL server.

import { AgentError, type Static, Type } from "systole/sdk";
import { recordRestart } from "../replication/contact.ts";
import { matches, parseJson } from "../replication/json.ts";
import { addressOf } from "../replication/parameters.ts";
import type { Sample } from "../replication/primary.ts";
import type { Position } from "../replication/record.ts";
import type { Ctx } from "./parameters.ts";
import { stopStrayServer } from "./stray.ts";

/** A postmaster that accepts no connection for this long counts as hung. */
const LOCAL_TIMEOUT_S = 10;
/** For another node, and for a postmaster that has hung before. */
const SHORT_TIMEOUT_S = 2;
/** State key for a hung postmaster, which would ignore a stop request. */
const HUNG = "hung";
/** One that is recovering from a child's crash, as with a full disk, ignores it too. */
const HUNG_SIGNS = /timeout expired|crash of another server process|is in recovery mode/;
/** Replaces `killAfter`: waiting for a hung server would only delay the failover. */
const HUNG_GRACE_MS = 3_000;
/** Share of the remaining time after which the server is killed. */
const GRACE_SHARE = 0.8;

const Reading = Type.Object({
  isPrimary: Type.Boolean(),
  database: Type.String(),
  /** The timeline, as in the names of WAL files. */
  history: Type.String(),
  offset: Type.Number(),
  /** The crash-safe offset: whole records that were replayed, here or on a standby, or checkpointed. */
  applied: Type.Number(),
  /** A standby has read all of its own WAL, so `offset` is the end of it. */
  isSettled: Type.Boolean(),
  isStreaming: Type.Boolean(),
  /** Time since the primary's last message, while streaming. */
  silenceMs: Type.Number(),
  /** `synchronous_standby_names`; empty if `synchronous_commit` does not wait for standbys. */
  standbyNames: Type.String(),
  isSlotWalUnbounded: Type.Boolean(),
  hasSlots: Type.Boolean(),
  /** The most WAL that a primary's slot retains for a disconnected standby. */
  heldBytes: Type.Number(),
  /** A standby receives WAL, but does not replay it. */
  isPaused: Type.Boolean(),
  links: Type.Array(Type.Object({ node: Type.String(), offset: Type.Number(), isAcknowledging: Type.Boolean() })),
});
export type Reading = Static<typeof Reading>;

/**
 * A receiver reports streaming before the primary has agreed, so it must also have received something.
 * A diverged standby confirms the end of its own WAL, so only what was sent to it counts.
 */
const READING = `SELECT json_build_object('isPrimary', NOT r, 'database', (pg_control_system()).system_identifier::text,
'history', CASE WHEN r THEN (SELECT max(left(name, 8)) FROM pg_ls_dir('pg_wal') name WHERE name ~ '^[0-9A-F]{24}$')
  ELSE left(pg_walfile_name(pg_current_wal_lsn()), 8) END,
'offset', CASE WHEN r THEN greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) ELSE pg_current_wal_flush_lsn() END - '0/0',
'applied', CASE WHEN r THEN pg_last_wal_replay_lsn() 
  ELSE greatest((pg_control_checkpoint()).checkpoint_lsn, (SELECT max(replay_lsn) FILTER (WHERE replay_lsn <= sent_lsn) FROM pg_stat_replication)) END - '0/0',
'isSettled', pg_last_wal_receive_lsn() IS NOT NULL OR EXISTS (SELECT FROM pg_stat_activity
  WHERE backend_type = 'startup' AND wait_event IN ('RecoveryRetrieveRetryInterval', 'RecoveryWalStream')),
'isStreaming', EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming' AND latest_end_lsn >= pg_last_wal_replay_lsn()),
'silenceMs', coalesce((SELECT round(1000 * extract(epoch FROM now() - last_msg_receipt_time)) FROM pg_stat_wal_receiver), 0),
'standbyNames', CASE WHEN current_setting('synchronous_commit') IN ('off', 'local') THEN '' ELSE current_setting('synchronous_standby_names') END,
'isSlotWalUnbounded', current_setting('max_slot_wal_keep_size') = '-1',
'hasSlots', EXISTS (SELECT FROM pg_replication_slots WHERE starts_with(slot_name, 'systole_')),
'heldBytes', coalesce((SELECT max(pg_current_wal_flush_lsn() - restart_lsn) FROM pg_replication_slots
  WHERE NOT r AND starts_with(slot_name, 'systole_') AND NOT active), 0),
'isPaused', CASE WHEN r THEN pg_is_wal_replay_paused() ELSE false END,
'links', (SELECT coalesce(json_agg(json_build_object('node', application_name, 'offset', least(flush_lsn, sent_lsn) - '0/0',
  'isAcknowledging', sync_state <> 'async')), '[]') FROM pg_stat_replication WHERE flush_lsn IS NOT NULL AND sent_lsn IS NOT NULL)) FROM pg_is_in_recovery() r`;

/** It must not outlast a monitor. */
export const CHECKPOINT = "SET statement_timeout = '15s'; CHECKPOINT";

/** Messages and labels of the programs are parsed. */
export const ENGLISH = { LC_ALL: "C" } as const;

/** The libpq connection string for the server on another node. */
export function connectionTo({ params }: Ctx, node: string): string {
  return `host=${addressOf(params.addresses, node)} port=${params.port} user=${params.user} connect_timeout=${SHORT_TIMEOUT_S}`;
}

/** For a program that mostly reads. With the system's keepalive defaults, it would wait two hours for a dead primary. */
export function keepaliveConnectionTo(ctx: Ctx, node: string): string {
  return `${connectionTo(ctx, node)} keepalives_idle=10 keepalives_interval=5 keepalives_count=4 tcp_user_timeout=30000`;
}

/** Runs SQL as the superuser, here or on another node. */
export async function sql(ctx: Ctx, text: string, node?: string): Promise<string> {
  const { binaries, port, socket, user } = ctx.params;
  const timeoutS = (await ctx.state.get(HUNG)) === undefined ? LOCAL_TIMEOUT_S : SHORT_TIMEOUT_S;
  const local = `host=${socket} port=${port} user=${user} connect_timeout=${timeoutS}`;
  const remote = node === undefined ? local : `${connectionTo(ctx, node)} tcp_user_timeout=${SHORT_TIMEOUT_S * 1_000}`;
  const args = ["-XAtq", "-d", `${remote} dbname=postgres`, "-c", text];
  const { code, stdout, stderr } = await ctx.run(`${binaries}/psql`, args, { user, env: ENGLISH, allowFailure: true });
  if (code !== 0 && node === undefined && HUNG_SIGNS.test(stderr)) await ctx.state.set(HUNG, "yes");
  if (code !== 0)
    throw new AgentError(
      "generic",
      stderr
        .replace(/^psql: error: /, "")
        .replace(/\s+/g, " ")
        .trim(),
    );
  return stdout.trim();
}

export async function read(ctx: Ctx): Promise<Reading> {
  const value = parseJson(await sql(ctx, READING));
  if (matches(Reading, value)) return value;
  throw new AgentError("generic", "PostgreSQL gave an unexpected answer. The agent needs version 13 or newer.");
}

/** Undefined while a standby is not consistent yet and refuses connections. */
export async function readIfReady(ctx: Ctx): Promise<Reading | undefined> {
  try {
    const reading = await read(ctx);
    if ((await ctx.state.get(HUNG)) !== undefined) await ctx.state.remove(HUNG);
    return reading;
  } catch (error) {
    if (!(error instanceof AgentError)) throw error;
    const isStarting = /starting up|not yet accepting|No such file|refused/.test(error.message);
    if (isStarting && (await isStandby(ctx))) return undefined;
    throw error;
  }
}

export async function isStandby({ fs, params }: Ctx): Promise<boolean> {
  return (await fs.readText(`${params.dataDirectory}/standby.signal`)) !== undefined;
}

export function positionOf({ database, history, offset }: Reading): Position {
  return { database, history, offset };
}

/** The number of standbys that commits wait for, by `synchronous_standby_names`. */
export function acksOf(standbyNames: string): number {
  const [, count] = /^\s*(?:ANY|FIRST)?\s*(\d+)\s*\(/i.exec(standbyNames) ?? [];
  return count === undefined ? Number(standbyNames.trim() !== "") : Number(count);
}

export function sampleOf(reading: Reading): Sample {
  return { position: positionOf(reading), links: reading.links, acks: acksOf(reading.standbyNames) };
}

export function configurationFile({ params }: Ctx, prefix: readonly string[], option: string): readonly string[] {
  return params.configuration === undefined ? [] : [...prefix, `${option}=${params.configuration}`];
}

/** Starts the server as a standby, without waiting for readiness. `options`: additional arguments. */
export async function startStandby(ctx: Ctx, options: readonly string[]): Promise<void> {
  const { binaries, dataDirectory, port, user } = ctx.params;
  await ctx.run("touch", [`${dataDirectory}/standby.signal`], { user });
  const args = ["-D", dataDirectory, "-p", `${port}`, ...configurationFile(ctx, ["-c"], "config_file")];
  await recordRestart(ctx);
  await ctx.daemon.start(`${binaries}/postgres`, [...args, ...options], { user });
}

/** A fast shutdown: a primary sends everything to its standbys first. */
export async function stopServer(ctx: Ctx): Promise<void> {
  const { daemon, params, state } = ctx;
  const isHung = (await state.get(HUNG)) !== undefined;
  // A stop that times out gets the node fenced.
  const graceMs = (wantedMs: number) => Math.floor(Math.min(wantedMs, ctx.remainingMs() * GRACE_SHARE));
  await daemon.stop({ signal: "SIGINT", to: "leader", graceMs: graceMs(isHung ? HUNG_GRACE_MS : params.killAfter) });
  await stopStrayServer(ctx, graceMs(params.killAfter));
  if (isHung) await state.remove(HUNG);
}

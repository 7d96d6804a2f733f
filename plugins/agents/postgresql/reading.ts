// The state of the local PostgreSQL server, read with one query. Offsets are WAL positions (LSNs) in bytes.

import { AgentError, matchesSchema, parseJson, type Static, Type } from "systole/sdk";
import type { Sample } from "../shared/replication/measurement.ts";
import type { Position } from "../shared/replication/record.ts";
import { isStandby } from "./files.ts";
import type { Ctx } from "./parameters.ts";
import { HUNG, SEGMENTS, SILENT_SINCE, sql, Unavailable } from "./session.ts";
import { ARCHIVE_SLOT, STANDBY_SLOTS, USER_SLOTS } from "./slots.ts";

/** State key: the tablespaces of the last reading, one on each line. */
export const TABLESPACES = "tablespaces";

/** A name in `synchronous_standby_names` that no standby has. It marks the value as the agent's. */
export const MANAGED_MARK = "systole_managed";

const Names = Type.Array(Type.String());

const Archiver = Type.Object({
  segmentBytes: Type.Number(),
  /** The oldest segment, and the history files, that wait for the archiver. */
  waiting: Names,
  /** The file of its last attempt, if that failed. */
  failing: Type.Optional(Type.String()),
  /** From where the archive slot retains WAL. */
  retainedFrom: Type.Optional(Type.Number()),
});
export type Archiver = Static<typeof Archiver>;

const Reading = Type.Object({
  isPrimary: Type.Boolean(),
  database: Type.String(),
  /** The timeline, as in the names of WAL files. */
  history: Type.String(),
  /**
   * What a standby's replay does. `idle`: it waits for WAL. `blocked`: by a query. `delayed`: by
   * `recovery_min_apply_delay`.
   */
  replay: Type.Union([
    Type.Literal("idle"),
    Type.Literal("working"),
    Type.Literal("blocked"),
    Type.Literal("delayed"),
    Type.Literal("paused"),
  ]),
  /** The end of the WAL: flushed by a primary, or received by a standby. */
  offset: Type.Number(),
  /** The crash-safe offset: whole records that were replayed, here or on a standby, or checkpointed. */
  applied: Type.Number(),
  /** A standby has read all of its own WAL, so `offset` is the end of it. */
  isSettled: Type.Boolean(),
  isStreaming: Type.Boolean(),
  /** Time since the primary's last message, while streaming. */
  silenceMs: Type.Number(),
  /**
   * A promotion could end before the end of the WAL. Only a server that an earlier release has started can have a
   * recovery target.
   */
  hasTarget: Type.Boolean(),
  /** It was started in a fixed timeline, and follows no other. */
  isPinned: Type.Boolean(),
  /** `synchronous_standby_names`; empty if no role's `synchronous_commit` waits for standbys. */
  standbyNames: Type.String(),
  /** The administrator has set `synchronous_standby_names`, if only in a file that the agent's value overrides. */
  hasManualNames: Type.Boolean(),
  /** `max_slot_wal_keep_size` is set, if only to -1. */
  hasSlotLimit: Type.Boolean(),
  /** The slots that the agent has created for standbys. */
  slots: Type.Array(Type.Object({ name: Type.String(), isActive: Type.Boolean() })),
  /** The most WAL that a primary's slot retains for a disconnected standby. */
  heldBytes: Type.Number(),
  /** The logical slots that are meant to survive a failover, if the server synchronizes slots. */
  failoverSlots: Type.Array(Type.Object({ name: Type.String(), isSynced: Type.Boolean() })),
  /** On a standby: the users' slots without a consumer, and the WAL that each retains, largest first. */
  unusedSlots: Type.Array(Type.Object({ name: Type.String(), bytes: Type.Number() })),
  /** The links of the tablespaces, relative to the data directory. */
  tablespaces: Names,
  listenAddresses: Type.String(),
  /** The sessions besides the agent's, and the number at which ordinary roles are refused. */
  clients: Type.Number(),
  maxClients: Type.Number(),
  /** The limits that the agent has raised to the primary's. */
  raised: Type.Array(Type.Object({ name: Type.String(), value: Type.Number() })),
  /** Present with `archive_mode = on`. With `always`, each standby archives for itself. */
  archiver: Type.Optional(Archiver),
  /** The connected consumers of WAL, each with the offset that it has flushed, and whether commits may wait for it. */
  links: Type.Array(Type.Object({ node: Type.String(), offset: Type.Number(), isAcknowledging: Type.Boolean() })),
});
export type Reading = Static<typeof Reading>;

const REPLAY = `CASE WHEN NOT r THEN 'idle' WHEN pg_is_wal_replay_paused() THEN 'paused' ELSE coalesce((SELECT CASE
  WHEN wait_event IN ('RecoveryRetrieveRetryInterval', 'RecoveryWalStream') THEN 'idle' WHEN wait_event = 'RecoveryApplyDelay' THEN 'delayed'
  WHEN wait_event_type IN ('Lock', 'BufferPin') OR starts_with(wait_event, 'RecoveryConflict') THEN 'blocked' END
  FROM pg_stat_activity WHERE backend_type = 'startup'), 'working') END`;

/**
 * The values of `synchronous_commit` for the server and for all roles. If the agent's own role overrides the setting,
 * the server's value is taken from the files.
 */
export const COMMIT_LEVELS = `SELECT CASE WHEN source IN ('database', 'user', 'database user', 'global')
    THEN coalesce((SELECT f.setting FROM pg_file_settings f WHERE lower(f.name) = 'synchronous_commit' ORDER BY seqno DESC LIMIT 1), 'on')
    ELSE setting END FROM settings WHERE name = 'synchronous_commit'
  UNION SELECT split_part(one, '=', 2) FROM pg_db_role_setting, unnest(setconfig) one WHERE starts_with(one, 'synchronous_commit=')`;

/** The effective `synchronous_standby_names`, and the last value in the files that is not the agent's. */
const STANDBY_NAMES = `SELECT current_setting('synchronous_standby_names') UNION ALL (SELECT setting FROM pg_file_settings
  WHERE lower(name) = 'synchronous_standby_names' AND setting !~ '${MANAGED_MARK}' ORDER BY seqno DESC LIMIT 1)`;

const ARCHIVER = `CASE WHEN current_setting('archive_mode') = 'on' THEN json_build_object('segmentBytes', (pg_control_init()).bytes_per_wal_segment,
  'waiting', (WITH ready AS (SELECT left(name, -6) file FROM pg_ls_dir('pg_wal/archive_status') name WHERE right(name, 6) = '.ready')
    SELECT coalesce(json_agg(file), '[]') FROM (SELECT file FROM ready WHERE right(file, 8) = '.history'
      UNION ALL (SELECT file FROM ready WHERE length(file) = 24 ORDER BY file COLLATE "C" LIMIT 1)) files),
  'failing', (SELECT last_failed_wal FROM pg_stat_archiver WHERE last_failed_time > greatest(last_archived_time, pg_postmaster_start_time())),
  'retainedFrom', (SELECT restart_lsn - '0/0' FROM pg_replication_slots WHERE slot_name = '${ARCHIVE_SLOT}')) END`;

/**
 * The query for a `Reading`. In it and its parts, `r` is true on a standby, and `- '0/0'` turns an LSN into bytes.
 *
 * `isStreaming`: a receiver reports streaming before the primary has agreed, so it must also have received something.
 *
 * `links`: a diverged standby confirms the end of its own WAL, so only what was sent to it counts.
 *
 * The order of the fields matters: `applied` is final if the replay was idle before, and the archiver knows each
 * segment before `offset`.
 */
const READING = `WITH settings AS (SELECT name, setting, source FROM pg_settings)
SELECT json_strip_nulls(json_build_object('isPrimary', NOT r, 'database', (pg_control_system()).system_identifier::text,
'history', CASE WHEN r THEN (SELECT max(left(name, 8) COLLATE "C") FROM ${SEGMENTS}) ELSE left(pg_walfile_name(pg_current_wal_lsn()), 8) END,
'replay', ${REPLAY},
'offset', CASE WHEN r THEN greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) ELSE pg_current_wal_flush_lsn() END - '0/0',
'applied', CASE WHEN r THEN pg_last_wal_replay_lsn()
  ELSE greatest((pg_control_checkpoint()).checkpoint_lsn, (SELECT max(replay_lsn) FILTER (WHERE replay_lsn <= sent_lsn) FROM pg_stat_replication)) END - '0/0',
'isSettled', pg_last_wal_receive_lsn() IS NOT NULL OR EXISTS (SELECT FROM pg_stat_activity
  WHERE backend_type = 'startup' AND wait_event IN ('RecoveryRetrieveRetryInterval', 'RecoveryWalStream')),
'isStreaming', EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming' AND latest_end_lsn >= pg_last_wal_replay_lsn()),
'silenceMs', coalesce((SELECT round(1000 * extract(epoch FROM now() - last_msg_receipt_time)) FROM pg_stat_wal_receiver), 0),
'hasTarget', EXISTS (SELECT FROM settings WHERE name ~ '^recovery_target(_lsn|_name|_time|_xid)?$' AND setting <> ''),
'isPinned', current_setting('recovery_target_timeline') <> 'latest',
'standbyNames', CASE WHEN EXISTS (SELECT FROM (${COMMIT_LEVELS}) levels (level) WHERE lower(level) NOT IN ('local', 'off', 'false', 'no', '0'))
  THEN current_setting('synchronous_standby_names') ELSE '' END,
'hasManualNames', EXISTS (SELECT FROM (${STANDBY_NAMES}) names (value) WHERE value <> '' AND value !~ '${MANAGED_MARK}'),
'hasSlotLimit', (SELECT source <> 'default' FROM settings WHERE name = 'max_slot_wal_keep_size'),
'slots', (SELECT coalesce(json_agg(json_build_object('name', slot_name, 'isActive', active)), '[]') FROM ${STANDBY_SLOTS}),
'heldBytes', coalesce((SELECT max(pg_current_wal_flush_lsn() - restart_lsn) FROM ${STANDBY_SLOTS} AND NOT r AND NOT active), 0),
'failoverSlots', (SELECT coalesce(json_agg(json_build_object('name', slot_name, 'isSynced', to_jsonb(s) -> 'synced')), '[]') FROM pg_replication_slots s
  WHERE to_jsonb(s) ->> 'failover' = 'true' AND wal_status <> 'lost' AND NOT temporary AND current_setting('sync_replication_slots', true) = 'on'),
'unusedSlots', (SELECT coalesce(json_agg(json_build_object('name', slot_name, 'bytes', greatest(0, pg_last_wal_replay_lsn() - restart_lsn))
  ORDER BY restart_lsn, slot_name), '[]') FROM ${USER_SLOTS} AND r AND NOT active AND restart_lsn IS NOT NULL),
'tablespaces', ARRAY(SELECT 'pg_tblspc/' || oid FROM pg_tablespace WHERE spcname NOT IN ('pg_default', 'pg_global') ORDER BY oid),
'listenAddresses', current_setting('listen_addresses'),
'clients', (SELECT count(*) - 1 FROM pg_stat_activity WHERE backend_type = 'client backend'),
'maxClients', current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
  - coalesce(current_setting('reserved_connections', true)::int, 0),
'raised', (SELECT coalesce(json_agg(json_build_object('name', name, 'value', setting::int)), '[]') FROM settings
  WHERE source = 'command line' AND starts_with(name, 'max_')),
'archiver', ${ARCHIVER},
'links', (SELECT coalesce(json_agg(json_build_object('node', application_name, 'offset', least(flush_lsn, sent_lsn) - '0/0',
  'isAcknowledging', sync_state <> 'async')), '[]') FROM pg_stat_replication WHERE flush_lsn IS NOT NULL AND sent_lsn IS NOT NULL)))
FROM pg_is_in_recovery() r`;

export async function read(ctx: Ctx): Promise<Reading> {
  const value = parseJson(await sql(ctx, READING));
  if (!matchesSchema(Reading, value))
    throw new AgentError("generic", "PostgreSQL sent an unexpected response. The agent needs version 13 or newer.");

  for (const key of [HUNG, SILENT_SINCE]) if ((await ctx.state.get(key)) !== undefined) await ctx.state.remove(key);
  const tablespaces = value.tablespaces.join("\n");
  if (tablespaces !== ((await ctx.state.get(TABLESPACES)) ?? "")) await ctx.state.set(TABLESPACES, tablespaces);
  return value;
}

/** Undefined while a standby is not consistent yet and refuses connections. */
export async function readIfReady(ctx: Ctx): Promise<Reading | undefined> {
  try {
    return await read(ctx).catch((error: unknown) => {
      // A server that has become ready just after the attempt seems to refuse the agent.
      if (error instanceof Unavailable && error.kind === "refusing") return read(ctx);
      throw error;
    });
  } catch (error) {
    if (error instanceof Unavailable && error.kind === "recovering" && (await isStandby(ctx))) return undefined;
    throw error;
  }
}

export function positionOf({ database, history, offset }: Reading): Position {
  return { database, history, offset };
}

export function replayedPosition({ database, history, applied }: Reading): Position {
  return { database, history, offset: applied };
}

/** The WAL that a standby has received and has yet to replay. What an idle replay leaves is an incomplete record. */
export function replayLagBytes({ replay, offset, applied }: Reading): number {
  return replay === "idle" ? 0 : Math.max(0, offset - applied);
}

/** The number of standbys that commits wait for, by `synchronous_standby_names`. */
export function acksOf(standbyNames: string): number {
  const [, count] = /^\s*(?:ANY|FIRST)?\s*(\d+)\s*\(/i.exec(standbyNames) ?? [];
  return count === undefined ? Number(standbyNames.trim() !== "") : Number(count);
}

export function sampleOf(reading: Reading): Sample {
  return { position: positionOf(reading), links: reading.links, acks: acksOf(reading.standbyNames) };
}

// Keeps the WAL archive complete across failovers. Only a primary archives, and only what it has written itself. So the
// primary publishes its backlog, the WAL that it has yet to archive. Every server retains that WAL in a slot, and the
// next primary inherits the backlog and queues it for its own archiver.
//
// See "The WAL archive" in docs/internals/replication.md. A `history` is a timeline, and an `offset` is an LSN in
// bytes.

import { matchesSchema, parseJson, type Static, Type } from "systole/sdk";
import type { Peer } from "../../shared/replication/peers.ts";
import { ArchiveBacklog, type ReplicationRecord } from "../../shared/replication/record.ts";
import { type Control, freeBytes, listWalFiles } from "../files.ts";
import type { Ctx } from "../parameters.ts";
import type { Archiver, Reading } from "../reading.ts";
import { SEGMENTS, sql, walFileSql } from "../session.ts";
import { ARCHIVE_SLOT, createSlotsSql, dropSlotsSql } from "../slots.ts";
import { lsnOf, parseHistory, segmentsBetween, startOf } from "../wal.ts";
import { enqueue, isHistoryFile, markArchived, readQueue } from "./queue.ts";

/** State key: the primary's backlog, as this node last knew it. */
const BACKLOG = "archive-backlog";
/** State key: the backlog of earlier primaries, until this one has archived it. */
const INHERITED = "archive-inherited";
const SEGMENT_NAME = /^[0-9A-F]{24}$/;
const RECHECK_MS = 1_000;
const SWITCH_SEGMENT = "SET synchronous_commit = local; SELECT pg_current_xact_id(), pg_switch_wal()";

const Inherited = Type.Object({
  backlog: ArchiveBacklog,
  /** Where this server's own WAL begins. */
  end: Type.Number(),
  /**
   * Whether the last primary has stopped cleanly. After a crash, it may have archived the backlog's first files
   * already.
   */
  isExact: Type.Boolean(),
  /** How often files have been queued. */
  rounds: Type.Integer(),
  /** The files on which the archiver has failed in this round. */
  refused: Type.Array(Type.String()),
});
type Inherited = Static<typeof Inherited>;

async function readInherited({ state }: Ctx): Promise<Inherited | undefined> {
  const value = parseJson(await state.get(INHERITED));
  return matchesSchema(Inherited, value) ? value : undefined;
}

async function store({ state }: Ctx, key: string, value: object | undefined): Promise<void> {
  const text = value && JSON.stringify(value);
  if (text !== (await state.get(key))) await (text === undefined ? state.remove(key) : state.set(key, text));
}

export async function isArchiving({ state }: Ctx): Promise<boolean> {
  return (await state.get(BACKLOG)) !== undefined;
}

/** Called when the data has nothing to do with the earlier WAL, or is not archived. */
export async function forgetBacklog(ctx: Ctx): Promise<void> {
  for (const key of [BACKLOG, INHERITED]) await store(ctx, key, undefined);
}

/**
 * The backlog for an archiver's queue. It begins no later than the segment with `offset`, the end of the WAL: that
 * segment is not complete, so it is not queued yet.
 */
function backlogOf(queue: readonly string[], offset: number, segmentBytes: number): ArchiveBacklog {
  const segments = queue.filter((file) => SEGMENT_NAME.test(file));
  const starts = segments.map((segment) => startOf(segment, segmentBytes));
  return {
    offset: starts.reduce((one, other) => Math.min(one, other), offset - (offset % segmentBytes)),
    histories: queue.filter(isHistoryFile),
  };
}

/** What a running primary and its predecessors have not archived. */
export async function currentBacklog(ctx: Ctx, { offset }: Reading, archiver: Archiver): Promise<ArchiveBacklog> {
  const own = backlogOf(archiver.waiting, offset, archiver.segmentBytes);
  const { backlog = own } = (await readInherited(ctx)) ?? {};
  return {
    offset: Math.min(own.offset, backlog.offset),
    histories: [...new Set([...own.histories, ...backlog.histories])].sort(),
  };
}

/** The exact backlog of a primary that has stopped cleanly, if it is known. */
export async function finalBacklog(ctx: Ctx, control: Control): Promise<ArchiveBacklog | undefined> {
  if (!(await isArchiving(ctx)) || (await readInherited(ctx)) !== undefined) return undefined;
  return backlogOf(await readQueue(ctx), control.checkpoint.offset, control.segmentBytes);
}

/**
 * Makes the archive slot retain the WAL of a backlog. Without a backlog or without archiving, the slot is dropped. A
 * standby also drops it once it holds more WAL than the disk has free; a primary never does.
 */
async function retain(ctx: Ctx, reading: Reading, backlog: ArchiveBacklog | undefined): Promise<void> {
  const { archiver, offset } = reading;
  const wasRetaining = archiver?.retainedFrom !== undefined || (await isArchiving(ctx));
  if (archiver === undefined || backlog === undefined) {
    if (wasRetaining) await sql(ctx, dropSlotsSql([ARCHIVE_SLOT]));
    return await forgetBacklog(ctx);
  }

  await store(ctx, BACKLOG, backlog);
  const { retainedFrom, segmentBytes } = archiver;
  if (retainedFrom === undefined || retainedFrom < backlog.offset) {
    const target = `'${lsnOf(backlog.offset)}'`;
    const advance = `SELECT pg_replication_slot_advance(slot_name, ${target}) FROM pg_replication_slots WHERE slot_name = '${ARCHIVE_SLOT}' AND restart_lsn < ${target}`;
    await sql(ctx, `${createSlotsSql([ARCHIVE_SLOT])}; ${advance}`).catch((error: unknown) =>
      ctx.log.warn(`WAL that is not archived yet is not retained here: ${String(error)}`),
    );
    return;
  }

  const heldBytes = offset - retainedFrom;
  if (reading.isPrimary || heldBytes <= segmentBytes) return;
  if (heldBytes <= (await freeBytes(ctx, [`${ctx.params.dataDirectory}/pg_wal`]))) return;
  ctx.log.warn(`Releasing ${heldBytes} bytes of WAL that the primary has not archived, because the disk fills up.`);
  await sql(ctx, dropSlotsSql([ARCHIVE_SLOT]));
}

/**
 * Empties the archiver's queue that this server has left from its time as the primary. Those files are part of its
 * successor's backlog.
 */
async function clearOwnQueue(ctx: Ctx, { archiver }: Reading): Promise<void> {
  if ((archiver?.waiting.length ?? 0) > 0) await markArchived(ctx, await readQueue(ctx));
}

/** Retains the backlog that the primary has published. Called by the monitor of a standby that streams. */
export async function followBacklog(ctx: Ctx, reading: Reading, { notice }: Peer): Promise<void> {
  // The primary publishes its lags and its backlog together, at its monitor. Until then, the earlier backlog holds.
  if (notice?.lags === undefined) return;
  await retain(ctx, reading, notice.backlog);
  if (notice.backlog === undefined) return;

  await store(ctx, INHERITED, undefined);
  await clearOwnQueue(ctx, reading);
}

/**
 * Takes over the last primary's backlog. Called before a promotion at `reading.applied`, or after the adoption of a
 * manual promotion. A primary that returns inherits nothing, because it still has its own queue.
 */
export async function inheritBacklog(ctx: Ctx, reading: Reading, last: ReplicationRecord | undefined): Promise<void> {
  if (reading.archiver === undefined || last?.database !== reading.database) return await forgetBacklog(ctx);
  if (last.primary === ctx.node) return;

  const exact = last.isClosed ? last.backlog : undefined;
  const known = exact ?? parseJson(await ctx.state.get(BACKLOG));
  if (!matchesSchema(ArchiveBacklog, known)) return;

  // After a crash, the last primary may not have lived to publish its own history file.
  const mayLackOwnHistory = exact === undefined && known.offset <= (last.parent?.offset ?? -1);
  const backlog = {
    ...known,
    histories: [...known.histories, ...(mayLackOwnHistory ? [`${last.history}.history`] : [])],
  };
  const inherited = { backlog, end: reading.applied, isExact: exact !== undefined, rounds: 0, refused: [] };
  await store(ctx, INHERITED, inherited satisfies Inherited);
  if (!reading.isPrimary) await clearOwnQueue(ctx, reading);
}

/** Adds the history files of promotions that this node has not seen. Their primaries may have archived them. */
export async function inheritHistories(ctx: Ctx, reading: Reading, files: readonly string[]): Promise<void> {
  if (reading.archiver === undefined) return;
  const end = reading.applied;
  const { backlog = { offset: end, histories: [] } } = (await readInherited(ctx)) ?? {};
  const histories = [...backlog.histories, ...files];
  const inherited = { backlog: { ...backlog, histories }, end, isExact: false, rounds: 0, refused: [] };
  await store(ctx, INHERITED, inherited satisfies Inherited);
}

async function ancestorsOf(ctx: Ctx, history: string) {
  return parseHistory(await sql(ctx, `SELECT ${walFileSql(`'${history}.history'`)}`));
}

/**
 * Whether a segment is the unfinished rest of an earlier timeline. PostgreSQL queues such a file too, although no
 * recovery of this timeline reads it, and the archive may have another node's version.
 */
async function isLeftover(ctx: Ctx, file: string, history: string, segmentBytes: number): Promise<boolean> {
  if (!SEGMENT_NAME.test(file) || file.startsWith(history)) return false;

  const start = startOf(file, segmentBytes);
  const ancestors = await ancestorsOf(ctx, history);
  return ancestors.length > 0 && !segmentsBetween(start, start + segmentBytes, ancestors, segmentBytes).includes(file);
}

/** The files of an inherited backlog that this server has. */
async function filesOf(ctx: Ctx, { backlog, end }: Inherited, history: string, segmentBytes: number) {
  const segments = segmentsBetween(backlog.offset, end, await ancestorsOf(ctx, history), segmentBytes);
  const present = new Set((await sql(ctx, `SELECT name FROM ${SEGMENTS}`)).split("\n"));
  for (const [name, bytes] of await listWalFiles(ctx, "", ".history")) if (bytes > 0) present.add(`${name}.history`);

  const missing = segments.filter((segment) => !present.has(segment));
  if (missing.length > 0)
    ctx.log.error(
      `The WAL archive may lack ${missing[0]} to ${missing.at(-1)}, which this node does not have. Take a new base backup.`,
    );
  return [...new Set([...backlog.histories, ...segments])].filter((file) => present.has(file));
}

/**
 * One step towards archiving an inherited backlog; undefined when it is done. Many archive commands fail on a file that
 * they have archived before, which would block the archiver for good. So a file is given up if it fails twice, each
 * time right after the archiver has succeeded with another.
 */
async function advanceInherited(ctx: Ctx, inherited: Inherited, history: string, archiver: Archiver) {
  const { waiting, failing, segmentBytes } = archiver;
  const { backlog, end, isExact, rounds, refused } = inherited;
  const isInherited = (file: string): boolean =>
    isHistoryFile(file) ? backlog.histories.includes(file) : startOf(file, segmentBytes) + segmentBytes <= end;
  const queue = async (files: readonly string[]): Promise<Inherited> => {
    await enqueue(ctx, files);
    await ctx.daemon.signal("SIGHUP");
    return { ...inherited, rounds: rounds + 1, refused: [] };
  };

  // First round: queue the files once the archiver has shown, with the new history file, that it works.
  if (rounds === 0) {
    const isWorking = failing === undefined && !waiting.includes(`${history}.history`);
    return isWorking ? await queue(await filesOf(ctx, inherited, history, segmentBytes)) : inherited;
  }

  // Set aside a file that the archiver fails on: the crashed primary may have archived it.
  if (!isExact && failing !== undefined && waiting.includes(failing) && isInherited(failing)) {
    await markArchived(ctx, [failing]);
    await ctx.daemon.signal("SIGHUP");
    return { ...inherited, refused: [...refused, failing] };
  }

  if (waiting.some(isInherited)) return inherited;
  if (refused.length === 0) return undefined;
  // Second round: try the refused files again, after the archiver has succeeded with another.
  if (rounds === 1) {
    if (failing === undefined) return await queue(refused);
    // An idle server would not give the archiver another file.
    if (waiting.length === 0) await sql(ctx, SWITCH_SEGMENT);
    return inherited;
  }

  ctx.log.warn(`archive_command refuses ${refused.join(", ")}, which the last primary has probably archived.`);
  return undefined;
}

/** Called by the primary's monitor. Resolves with a problem to report. */
export async function superviseArchive(ctx: Ctx, reading: Reading): Promise<string | undefined> {
  const { archiver, history } = reading;
  await retain(ctx, reading, archiver && (await currentBacklog(ctx, reading, archiver)));
  if (archiver === undefined) return undefined;

  const inherited = await readInherited(ctx);
  const next = inherited && (await advanceInherited(ctx, inherited, history, archiver));
  await store(ctx, INHERITED, next);
  if (next !== undefined && (next !== inherited || archiver.waiting.length > 0)) await ctx.schedule.recheck(RECHECK_MS);

  const { failing, waiting } = archiver;
  if (failing === undefined || waiting.length === 0 || next?.refused.includes(failing)) return undefined;
  if (!(await isLeftover(ctx, failing, history, archiver.segmentBytes)))
    return `WAL is not archived: the archiver fails on ${failing}. See the server's log.`;

  await markArchived(ctx, [failing]);
  await ctx.daemon.signal("SIGHUP");
  return undefined;
}

// Gives each promotion a timeline of its own. PostgreSQL takes the first number without a history file, but a lost
// primary may have used a number whose file never arrived here. So the cluster's record keeps where each timeline
// forked, and the missing files are written from that. In the code, a `history` is a timeline, named as in WAL files.
//
// A restore from the archive stops at the first missing history file. Before such files are written, the server is
// restarted with a fixed timeline ("pinned"): a server that followed them could name the wrong parent.

import { AgentError } from "systole/sdk";
import { textOf } from "../shared/file-queries.ts";
import { readPeers } from "../shared/replication/peers.ts";
import {
  type Fork,
  forksOf,
  MAX_FORKS,
  type Position,
  type ReplicationRecord,
  readRecord,
  updateRecord,
} from "../shared/replication/record.ts";
import { type Control, listWalFiles } from "./files.ts";
import type { Ctx } from "./parameters.ts";
import { sql, walFileSql } from "./session.ts";
import { userFiles } from "./user-files.ts";
import { FIRST_HISTORY, formatHistory, historyOf, type Point, parseHistory, timelineOf } from "./wal.ts";

/** State key: the timelines whose files were written for a promotion that may not have happened. */
const RESTORED_HISTORIES = "restored-histories";
/** How many ancestors a position lists. It is published in an attribute, whose size is limited. */
const MAX_ANCESTORS = 8;

export function nextHistory(history: string): string {
  return historyOf(timelineOf(history) + 1);
}

export function laterHistory(one: string, other: string): string {
  return historyOf(Math.max(timelineOf(one), timelineOf(other)));
}

/** The newest timeline that has a history file here. */
export async function newestHistory(ctx: Ctx): Promise<string> {
  return [...(await listWalFiles(ctx, "", ".history")).keys()].at(-1) ?? FIRST_HISTORY;
}

/**
 * Whether the newest history file here belongs to a timeline that does not contain the data, as when `restore_command`
 * has fetched that of a point-in-time recovery. PostgreSQL then refuses to start, unless it is pinned to its own
 * timeline.
 */
export async function isLeftBehind(ctx: Ctx, { checkpoint, needed }: Control): Promise<boolean> {
  const history = await newestHistory(ctx);
  // `needed` is the point up to which recovery must replay to be consistent, with offset 0 if there is none.
  const points = [checkpoint, ...(needed.offset > 0 ? [needed] : [])].filter((point) => point.history < history);
  if (points.length === 0) return false;

  const ancestors = await readAncestors(ctx, history);
  const isAncestor = (point: Point) =>
    ancestors.some((end) => end.history === point.history && end.offset >= point.offset);
  return ancestors.length > 0 && !points.every(isAncestor);
}

/** All ancestors of a timeline, from its history file. */
async function readAncestors(ctx: Ctx, history: string): Promise<readonly Point[]> {
  if (history === FIRST_HISTORY) return [];
  return parseHistory(await textOf(userFiles(ctx), `${ctx.params.dataDirectory}/pg_wal/${history}.history`));
}

/** Adds the nearest ancestors of the position's timeline. */
export async function withAncestors(ctx: Ctx, position: Position): Promise<Position> {
  const ancestors = await readAncestors(ctx, position.history);
  return ancestors.length === 0 ? position : { ...position, ancestors: ancestors.slice(-MAX_ANCESTORS) };
}

function readHistory(ctx: Ctx, history: string, node?: string): Promise<string> {
  return sql(ctx, `SELECT ${walFileSql(`'${history}.history'`)}`, node);
}

/** Whether the record lacks the beginning of its timeline, or of that one's parent. */
function lacksForks(record: ReplicationRecord): boolean {
  const forks = forksOf(record, record.database);
  const parentOf = (history: string) => forks.findLast((fork) => fork.history === history)?.parent.history;
  const timelines = [record.history, parentOf(record.history) ?? FIRST_HISTORY];
  return timelines.some((history) => history !== FIRST_HISTORY && parentOf(history) === undefined);
}

/** Adds the ancestry of the current timeline to a record that lacks it, as after a promotion by hand. */
export async function recordForks(ctx: Ctx, { database, history }: Pick<Position, "database" | "history">) {
  const isLacking = (record: ReplicationRecord | undefined): record is ReplicationRecord =>
    record?.database === database && record.history === history && lacksForks(record);
  if (!isLacking(await readRecord(ctx.record))) return;

  const ancestors = parseHistory(await readHistory(ctx, history));
  const found = ancestors.map((parent, index) => ({ history: ancestors[index + 1]?.history ?? history, parent }));
  await updateRecord(ctx.record, (record) => {
    if (!isLacking(record)) return undefined;

    const known = record.forks ?? [];
    const added = found.filter((fork) => !known.some((other) => isSameFork(fork, other)));
    const others = known.filter((fork) => added.every((other) => other.history !== fork.history));
    const forks = [...others, ...added].sort((left, right) => (left.history < right.history ? -1 : 1));
    return { ...record, forks: forks.slice(-MAX_FORKS) };
  });
}

/**
 * Called before data is set aside. If a promotion by hand has begun its timeline, the archive may have that timeline's
 * files, so no later promotion may take the number.
 */
export async function recordAbandonedTimeline(ctx: Ctx, position: Position): Promise<void> {
  const { history } = position;
  const parent = (await withAncestors(ctx, position)).ancestors?.at(-1);

  await updateRecord(ctx.record, (record) => {
    if (parent === undefined || record === undefined || history <= record.history) return undefined;
    const others = (record.forks ?? []).filter((fork) => fork.history !== history);
    return { ...record, forks: [...others, { history, parent }].slice(-MAX_FORKS) };
  });
}

function isSameFork({ history, parent }: Fork, other: Fork): boolean {
  return history === other.history && parent.history === other.parent.history && parent.offset === other.parent.offset;
}

/**
 * The content of a missing history file: from the record, from another node, or from a file that the operator supplies.
 */
async function historyText(ctx: Ctx, history: string, forks: readonly Fork[]): Promise<string> {
  const fork = forks.findLast((one) => one.history === history);
  if (fork !== undefined) return formatHistory(await readHistory(ctx, fork.parent.history), fork.parent);

  for (const { node } of await readPeers(ctx)) {
    const text = await readHistory(ctx, history, node).catch(() => "");
    if (text !== "") return `${text}\n`;
  }

  const path = `${ctx.params.dataDirectory}/${history}.history`;
  const supplied = await ctx.fs.readText(path);
  if (supplied !== undefined) return supplied;
  throw new AgentError(
    "generic",
    `Not promoted: no running node has ${history}.history, so this promotion would use that timeline again. Copy the file from the WAL archive or from a backup to ${path}.`,
  );
}

/**
 * Writes the history files between two timelines, and resolves with their names. The server must be pinned to its
 * timeline, or it would follow them.
 */
export async function restoreHistories(ctx: Ctx, after: string, before: string, forks: readonly Fork[]) {
  const { dataDirectory } = ctx.params;
  const histories: string[] = [];
  for (let history = nextHistory(after); history < before; history = nextHistory(history)) histories.push(history);
  await ctx.state.set(RESTORED_HISTORIES, histories.join(" "));

  for (const history of histories)
    await userFiles(ctx).overwrite(
      `${dataDirectory}/pg_wal/${history}.history`,
      await historyText(ctx, history, forks),
    );
  return histories.map((history) => `${history}.history`);
}

/**
 * Removes the newest history files if they are empty, or were written for a promotion that failed. Called before a
 * start, because a standby would try to follow them.
 */
export async function removeUnusedHistories(ctx: Ctx): Promise<void> {
  const { dataDirectory } = ctx.params;
  const restored = (await ctx.state.get(RESTORED_HISTORIES))?.split(" ");
  for (const [history, bytes] of [...(await listWalFiles(ctx, "", ".history"))].reverse()) {
    if (bytes > 0 && !restored?.includes(history)) break;
    await userFiles(ctx).unlink(`${dataDirectory}/pg_wal/${history}.history`);
  }
  if (restored !== undefined) await ctx.state.remove(RESTORED_HISTORIES);
}

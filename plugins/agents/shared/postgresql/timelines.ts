// Gives each promotion a timeline of its own. PostgreSQL takes the first number without a history file, and a lost primary may have used one that never arrived
// here. So the record keeps where each timeline forked, which is all that its history file says.

import { readPeers } from "../replication/peers.ts";
import type { Fork, ReplicationRecord } from "../replication/record.ts";
import { listWalFiles } from "./files.ts";
import type { Ctx } from "./parameters.ts";
import { sql, walFileSql } from "./session.ts";
import { FIRST_HISTORY, formatHistory, historyOf, timelineOf } from "./wal.ts";

/** State key: the timelines whose files were written for a promotion that may not have happened. */
const RESTORED_HISTORIES = "restored-histories";
/** Limited by the size of the record. */
const MAX_FORKS = 32;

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

/** The forks that a record knows, including that of its own history. */
export function forksOf(record: ReplicationRecord | undefined, database: string): Fork[] {
  if (record?.database !== database) return [];
  const { history, parent, forks = [] } = record;
  // A primary that has resumed is its own parent.
  const own = parent === undefined || parent.history === history ? [] : [{ history, parent }];
  return [...forks, ...own].slice(-MAX_FORKS);
}

function readHistory(ctx: Ctx, history: string, node?: string): Promise<string> {
  return sql(ctx, `SELECT ${walFileSql(`'${history}.history'`)}`, node);
}

/** Empty if nobody knows it: an earlier release or an operator has begun that timeline, and its nodes are gone. */
async function historyText(ctx: Ctx, history: string, forks: readonly Fork[]): Promise<string> {
  const fork = forks.findLast((one) => one.history === history);
  if (fork !== undefined) return formatHistory(await readHistory(ctx, fork.parent.history), fork.parent);

  for (const { node } of await readPeers(ctx)) {
    const text = await readHistory(ctx, history, node).catch(() => "");
    if (text !== "") return `${text}\n`;
  }
  ctx.log.warn(
    `No node has ${history}.history, so an empty file reserves that timeline. If the WAL archive lacks it too, take a new base backup.`,
  );
  return "";
}

/** Writes the history files between two timelines, and resolves with their names. The server must be pinned to its timeline, or it would follow them. */
export async function restoreHistories(ctx: Ctx, after: string, before: string, forks: readonly Fork[]) {
  const { dataDirectory, user } = ctx.params;
  const histories: string[] = [];
  for (let history = nextHistory(after); history < before; history = nextHistory(history)) histories.push(history);
  await ctx.state.set(RESTORED_HISTORIES, histories.join(" "));

  for (const history of histories) {
    const args = [`of=${dataDirectory}/pg_wal/${history}.history`, "conv=fsync", "status=none"];
    await ctx.run("dd", args, { user, input: await historyText(ctx, history, forks) });
  }
  return histories.map((history) => `${history}.history`);
}

/** Called before a start. A standby would try to follow the newest history file, even one that a failed promotion has left. */
export async function removeUnusedHistories(ctx: Ctx): Promise<void> {
  const { dataDirectory, user } = ctx.params;
  const restored = (await ctx.state.get(RESTORED_HISTORIES))?.split(" ");
  for (const [history, bytes] of [...(await listWalFiles(ctx, "", ".history"))].reverse()) {
    if (bytes > 0 && !restored?.includes(history)) break;
    await ctx.run("rm", ["-f", `${dataDirectory}/pg_wal/${history}.history`], { user });
  }
  if (restored !== undefined) await ctx.state.remove(RESTORED_HISTORIES);
}

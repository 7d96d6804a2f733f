// Rewinds the data of a PostgreSQL instance to the primary's history, or copies it from the primary.

import { AgentError, matchesSchema, parseJson, type ResourceReport } from "systole/sdk";
import { exists, ifFailed } from "../shared/file-queries.ts";
import { CannotKeep } from "../shared/kept-copies.ts";
import { reinitCommand } from "../shared/replication/advice.ts";
import { type Peer, resourceId } from "../shared/replication/peers.ts";
import { recordHighWater } from "../shared/replication/provenance.ts";
import { readRecord } from "../shared/replication/record.ts";
import { allowDiscard, DISCARD, discardData, hasDataToKeep, mayDiscard, removeDiscardedData } from "./discard.ts";
import { trustData } from "./examination.ts";
import { HALF_COPIED, hasFile, isStandby } from "./files.ts";
import { DAMAGE_SCAN } from "./health/condition.ts";
import { forgetLostFiles } from "./health/lost-files.ts";
import { begin, currentJob, KEYS, RECHECK_MS, reportWaiting, wait } from "./jobs.ts";
import { CopyPlan, copyOptions, directoriesOf, installCopy, planCopy, spaceProblem } from "./layout.ts";
import type { Ctx } from "./parameters.ts";
import { configurationFile } from "./server.ts";
import { keepaliveConnectionTo, sql } from "./session.ts";
import { configure, upstreamSettings } from "./settings.ts";
import { localEntries } from "./site/entries.ts";
import {
  removeUnwritableFiles,
  restoreLocalFiles,
  rewindObstacle,
  saveLocalFiles,
  setAsideOtherFiles,
} from "./site/local-files.ts";
import { createSlotsSql, slotOf, USER_SLOTS } from "./slots.ts";
import { ensureCheckpoint } from "./upstream.ts";
import { userFiles } from "./user-files.ts";

/** State key for data that is to be replaced by a copy. */
export const REPLACE = "replace";
/** State key, set for a new copy until it has streamed. If such a copy cannot start, copying again would not help. */
export const UNPROVEN = "unproven-copy";
/** The value of `REPLACE` for the former primary of an automatic failover. */
const REWINDABLE = "rewindable";
const PLAN = "copy-plan";
const RETRY_MS = 15_000;
/** The WAL that a server holds in normal operation. */
const WAL_BYTES =
  "SELECT pg_size_bytes(current_setting('max_wal_size')) + pg_size_bytes(current_setting('wal_keep_size'))";

type Transfer = "rewinding" | "copying";

/**
 * Waits for the operator, because the data directory holds another database than the cluster's record names. If this
 * node was the last primary and has stopped cleanly (`isClosed`), the new database may be meant to replace the old one.
 */
export async function waitAsForeign(ctx: Ctx): Promise<ResourceReport> {
  const problem = `${ctx.params.dataDirectory} holds another database.`;
  const record = await readRecord(ctx.record);
  if (record?.primary !== ctx.node || !record.isClosed)
    return await wait(ctx, `${problem} To set it aside and copy the primary: ${reinitCommand(ctx)}`);

  const command = `systole resource action ${resourceId(ctx)} accept-loss --node ${ctx.node}`;
  return await wait(ctx, `${problem} If it is to replace the last one, as after pg_upgrade: ${command}`);
}

/** Schedules a full copy from the primary. `isRewindable`: a rewind would do, if the data's own writes did not count. */
export async function replaceData(ctx: Ctx, why: string, isRewindable = false): Promise<ResourceReport> {
  ctx.log.warn(`Copying all data again: ${why}`);
  await ctx.state.set(REPLACE, isRewindable ? REWINDABLE : "yes");
  await ctx.state.remove(KEYS.retry);
  return await wait(ctx, `The data is about to be copied again: ${why}`);
}

/**
 * Plans a copy. `problem`: why the old data cannot be kept, if giving it up would help. There is no plan if only a
 * rewind would help, which renames no directory.
 */
async function planReplacement(ctx: Ctx, primary: string): Promise<{ plan?: CopyPlan; problem?: string | undefined }> {
  try {
    const plan = await planCopy(ctx, primary);
    if (!(await hasDataToKeep(ctx))) return { plan };
    return { plan, problem: await spaceProblem(ctx, plan, Number(await sql(ctx, WAL_BYTES, primary))) };
  } catch (error) {
    if (!(error instanceof CannotKeep) || (await ctx.state.get(REPLACE)) !== REWINDABLE) throw error;
    return { problem: error.message };
  }
}

/**
 * The operator action. It keeps the old data, unless the instance already waits because that is impossible. A running
 * standby is not given up unless the copy is possible.
 */
export async function reinit(ctx: Ctx, primary: string): Promise<"kept" | "discarded"> {
  const job = await currentJob(ctx);
  const replacement = job === "waiting" ? await ctx.state.get(REPLACE) : undefined;
  const isPlanned = job === undefined || replacement !== undefined;
  const { problem } = isPlanned ? await planReplacement(ctx, primary) : {};
  if (problem === undefined) {
    await replaceData(ctx, "an operator asked for it.");
    return "kept";
  }
  if (replacement === undefined) throw new AgentError("generic", problem);

  // Without `REPLACE`, the server starts, and repair.ts rewinds it.
  await ctx.state.remove(replacement === REWINDABLE ? REPLACE : KEYS.retry);
  await allowDiscard(ctx);
  return "discarded";
}

/** Discards the WAL that only this copy has. pg_rewind writes standby.signal when it has finished. */
export async function beginRewind(ctx: Ctx, primary: string): Promise<ResourceReport> {
  const { binaries, dataDirectory } = ctx.params;
  const entries = await localEntries(ctx);
  const obstacle = await rewindObstacle(ctx, entries);
  if (obstacle !== undefined) return await replaceData(ctx, obstacle);

  // The slot retains the WAL that the rewound server needs.
  await sql(ctx, createSlotsSql([slotOf(ctx.node)]), primary);
  await ensureCheckpoint(ctx, primary);
  await saveLocalFiles(ctx);
  const slots = await sql(ctx, `SELECT string_agg(slot_name, ', ') FROM ${USER_SLOTS}`);
  if (slots !== "")
    ctx.log.warn(`The slots ${slots} do not survive the rewind. Their consumers may have read discarded WAL.`);

  await wait(ctx, `It is about to be rewound to the history of ${primary}.`);
  // From here on, the data counts as incomplete. A new standby.signal will show that pg_rewind has succeeded.
  await userFiles(ctx).unlink(`${dataDirectory}/standby.signal`);
  await allowDiscard(ctx);
  await ctx.state.set(HALF_COPIED, "yes");
  await recordHighWater(ctx, undefined);
  await setAsideOtherFiles(ctx, entries);
  await removeUnwritableFiles(ctx);

  const source = `--source-server=${keepaliveConnectionTo(ctx, primary)} dbname=postgres`;
  const args = ["-R", `--target-pgdata=${dataDirectory}`, source, ...configurationFile(ctx, [], "--config-file")];
  await begin(ctx, "rewinding", `${binaries}/pg_rewind`, args);
  return await reportTransfer(ctx, "rewinding");
}

async function waitForRoom(ctx: Ctx, problem = ""): Promise<ResourceReport> {
  await ctx.state.set(KEYS.retry, `${Date.now() + RETRY_MS}`);
  const cause = `Its data may have writes that the primary lacks, and cannot be kept beside a new copy: ${problem}`;
  return await wait(ctx, `${cause} To discard the data instead: ${reinitCommand(ctx)}`);
}

async function beginCopy(ctx: Ctx, primary: Peer): Promise<ResourceReport> {
  const { plan, problem } = await planReplacement(ctx, primary.node);
  if (plan === undefined || (problem !== undefined && !(await mayDiscard(ctx)))) return await waitForRoom(ctx, problem);
  await saveLocalFiles(ctx);
  if (problem !== undefined) await discardData(ctx);

  const shortage = await spaceProblem(ctx, plan, 0);
  if (shortage !== undefined) throw new AgentError("generic", shortage);
  // Copy through the slot, so that it advances. During a long copy, an unused slot would be lost.
  const slot = slotOf(ctx.node);
  await sql(ctx, createSlotsSql([slot]), primary.node);
  await ctx.state.set(PLAN, JSON.stringify(plan));
  // The copy writes directly into a directory to which the old data may have a link, so the old data is no longer
  // valid.
  if (plan.linked.some(({ path, target }) => path === target) && (await hasDataToKeep(ctx)))
    await ctx.state.set(HALF_COPIED, "yes");

  ctx.log.info(`Copying all data from ${primary.node}.`);
  const options = ["-X", "stream", "-c", "fast", ...copyOptions(plan), `--slot=${slot}`];
  const args = ["-d", keepaliveConnectionTo(ctx, primary.node), ...options];
  await begin(ctx, "copying", `${ctx.params.binaries}/pg_basebackup`, args);
  return await reportTransfer(ctx, "copying");
}

async function retryLater(ctx: Ctx, error: unknown): Promise<ResourceReport> {
  if (!(error instanceof AgentError) || error.code !== "generic") throw error;
  await ctx.state.set(KEYS.retry, `${Date.now() + RETRY_MS}`);
  return await wait(ctx, `The copy of the primary failed, and is retried: ${error.message}`);
}

/** Begins a copy, unless one has just failed. */
export async function copyFrom(ctx: Ctx, primary: Peer): Promise<ResourceReport> {
  const delayMs = Number((await ctx.state.get(KEYS.retry)) ?? 0) - Date.now();
  if (delayMs > 0 && delayMs <= RETRY_MS) return await reportWaiting(ctx);
  return await beginCopy(ctx, primary).catch((error: unknown) => retryLater(ctx, error));
}

async function currentPlan({ state }: Ctx): Promise<CopyPlan | undefined> {
  const plan = parseJson(await state.get(PLAN));
  return matchesSchema(CopyPlan, plan) ? plan : undefined;
}

/** The next monitor starts the server, with the defaults that follow from the new files. */
async function endTransfer(ctx: Ctx): Promise<ResourceReport> {
  const report = await wait(ctx, "Its data is complete, and its server is about to start.");
  await ctx.schedule.recheck(100);
  return report;
}

/**
 * Installs the copy if it is complete. `backup_manifest` shows that: pg_basebackup renames it last, after its fsync.
 */
async function finishCopy(ctx: Ctx, ended: string | undefined): Promise<ResourceReport> {
  const plan = await currentPlan(ctx);
  if (plan === undefined || !(await exists(userFiles(ctx), `${plan.data.target}/backup_manifest`)))
    throw new AgentError("generic", ended ?? "pg_basebackup exited early");

  // A server that is started on the kept data must not pass for this node's standby. That data may be unwritable.
  if (await hasFile(ctx, "PG_VERSION")) await configure(ctx, await upstreamSettings(ctx, undefined)).catch(() => false);
  // Save the node's own files again, because they may have changed during a long copy.
  await saveLocalFiles(ctx);
  await restoreLocalFiles(ctx, plan.data.target);
  await removeDiscardedData(ctx);
  await installCopy(ctx, plan);
  await recordHighWater(ctx, undefined);
  await trustData(ctx);
  await forgetLostFiles(ctx);
  await ctx.state.set(UNPROVEN, "yes");
  for (const key of [HALF_COPIED, REPLACE, DISCARD, PLAN, DAMAGE_SCAN]) await ctx.state.remove(key);
  return await endTransfer(ctx);
}

export async function reportTransfer(ctx: Ctx, job: Transfer): Promise<ResourceReport> {
  await ctx.schedule.recheck(RECHECK_MS);
  const degraded = `It is ${job}, and cannot take over yet.`;
  const plan = job === "copying" ? await currentPlan(ctx) : undefined;
  if (plan === undefined) return { state: "running", detail: job, degraded };

  let copiedBytes = 0;
  let totalBytes = 0;
  for (const { target, bytes } of directoriesOf(plan)) {
    copiedBytes += (await userFiles(ctx).treeSize(target).catch(ifFailed))?.sizeBytes ?? 0;
    totalBytes += bytes;
  }
  const percent = Math.min(99, Math.floor((100 * copiedBytes) / totalBytes));
  return { state: "running", detail: `copying, ${percent}%`, degraded, figures: { copiedBytes } };
}

/** Monitors a rewind or a copy, and completes it once its program has exited. */
export async function advanceTransfer(ctx: Ctx, job: Transfer): Promise<ResourceReport> {
  const { identity, ended } = await ctx.daemon.adopt();
  if (identity !== undefined) return await reportTransfer(ctx, job);
  if (job === "copying") return await finishCopy(ctx, ended).catch((error: unknown) => retryLater(ctx, error));

  try {
    // Also after a failure, since the copy may need a certificate to connect.
    await restoreLocalFiles(ctx, ctx.params.dataDirectory);
  } catch (error) {
    if (!(error instanceof AgentError) || error.code !== "generic") throw error;
    return await replaceData(ctx, `the node's files were not restored after pg_rewind: ${error.message}`);
  }

  if (!(await isStandby(ctx))) return await replaceData(ctx, `pg_rewind failed. ${ended ?? ""}`);
  for (const key of [HALF_COPIED, DISCARD]) await ctx.state.remove(key);
  ctx.log.info("The data was rewound to the history of the primary (pg_rewind).");
  return await endTransfer(ctx);
}

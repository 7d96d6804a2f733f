// Decides what a PostgreSQL instance without a server does next: start as a standby, stay down as a cleanly stopped
// primary (resting.ts), copy the primary's data, or wait.

import type { ResourceReport } from "systole/sdk";
import { isSameFile } from "../shared/file-queries.ts";
import { reinitCommand } from "../shared/replication/advice.ts";
import { isAccepted, SCORES } from "../shared/replication/election.ts";
import { isAdmitted } from "../shared/replication/follower.ts";
import { primaryOf, publish, readPeers } from "../shared/replication/peers.ts";
import { NotCommitted, readRecord } from "../shared/replication/record.ts";
import { copyFrom, REPLACE, waitAsForeign } from "./copy.ts";
import { examineData } from "./examination.ts";
import { hasData, readControl } from "./files.ts";
import { isDiskStillHung } from "./health/disks.ts";
import { clearJob, wait } from "./jobs.ts";
import { canWrite, missingTablespace } from "./layout.ts";
import type { Ctx } from "./parameters.ts";
import { rest } from "./resting.ts";
import { awaitsTargetedRecovery, configuredValue, querySetting, raisedLimits, startStandby } from "./server.ts";
import { configure, upstreamSettings } from "./settings.ts";
import { stopServer } from "./shutdown.ts";
import { finishLocalFiles } from "./site/local-files.ts";
import { isLeftBehind, laterHistory, removeUnusedHistories } from "./timelines.ts";
import { userFiles } from "./user-files.ts";
import { timelineOf } from "./wal.ts";

/** State key for the directory of a new tablespace, without which the replay cannot continue. */
export const NEEDED_DIRECTORY = "needed-directory";

/** Why the server must not start on this data, although that is the right database. */
async function obstacle(ctx: Ctx): Promise<string | undefined> {
  const [configured, missing] = await Promise.all([configuredValue(ctx, "data_directory"), missingTablespace(ctx)]);
  const { dataDirectory } = ctx.params;
  // That setting outranks the command line, so the server would start as a primary on other data.
  if (
    configured.startsWith("/") &&
    configured !== dataDirectory &&
    !(await isSameFile(userFiles(ctx), configured, dataDirectory))
  )
    return `The configuration sets data_directory to ${configured}, but the resource has ${dataDirectory}. Make them equal.`;

  if (missing !== undefined)
    return `The tablespace in ${missing} is missing. Mount its disk. If it is lost: ${reinitCommand(ctx)}`;

  const needed = await ctx.state.get(NEEDED_DIRECTORY);
  if (needed !== undefined && !(await canWrite(ctx, needed)))
    return `The primary has a new tablespace in ${needed}. Create that directory here, owned by ${ctx.params.user}.`;
  if (needed !== undefined) await ctx.state.remove(NEEDED_DIRECTORY);

  if (await awaitsTargetedRecovery(ctx))
    return "The data awaits a point-in-time recovery, whose target a standby would pass. Stop the resource and run that recovery by hand, or remove recovery.signal.";
  return undefined;
}

/**
 * Starts the server as a standby if the data allows it, and then resolves with undefined. Otherwise it begins a job,
 * and reports that. `mayRest`: false if another node is about to be promoted.
 */
export async function bringUp(ctx: Ctx, mayRest = true): Promise<ResourceReport | undefined> {
  const primary = primaryOf(await readPeers(ctx));
  const record = await readRecord(ctx.record);
  const isReplaced = primary !== undefined && (await ctx.state.get(REPLACE)) !== undefined;
  if (isReplaced || !(await hasData(ctx))) {
    await ctx.state.remove(NEEDED_DIRECTORY);
    if (primary !== undefined && isAdmitted(record, primary)) return await copyFrom(ctx, primary);
    return await wait(ctx, `There is no database in ${ctx.params.dataDirectory}, and no primary to copy it from.`);
  }

  const [control, problem] = await Promise.all([readControl(ctx), obstacle(ctx)]);
  const isForeign = record !== undefined && control.database !== record.database;
  if (isForeign && !(await isAccepted(ctx, record))) return await waitAsForeign(ctx);
  if (problem !== undefined) return await wait(ctx, problem);
  await examineData(ctx, control);
  // Without a primary, data that was to be replaced may be the best that is left.
  await ctx.state.remove(REPLACE);
  await finishLocalFiles(ctx);

  try {
    // With an invalid configuration, a resting primary would win the election against running standbys, and then fail
    // to start.
    const isCandidate = mayRest && primary === undefined && (await querySetting(ctx, "port")).code === 0;
    const report = isCandidate && !(await isDiskStillHung(ctx)) ? await rest(ctx, control, false) : undefined;
    if (report !== undefined) return report;
    await ctx.promotionScore(SCORES.never);
    await publish(ctx, { role: primary === undefined ? "replica" : "empty" });
  } catch (error) {
    if (error instanceof NotCommitted) return await wait(ctx, error.message);
    throw error;
  }

  // It connects only once it has replayed its own WAL, and that has been compared with the primary's.
  const upstream = await upstreamSettings(ctx, undefined);
  await stopServer(ctx);
  // Concurrently, because clients wait for the restart of a demoted primary. `limits`: options that raise settings to
  // the primary's. `isPinned`: the newest timeline here does not contain the data, so the server must stay in its own.
  const [limits, isPinned] = await Promise.all([
    raisedLimits(ctx),
    removeUnusedHistories(ctx).then(() => isLeftBehind(ctx, control)),
    configure(ctx, upstream),
  ]);
  const timeline = timelineOf(laterHistory(control.checkpoint.history, control.needed.history));
  await startStandby(ctx, [...limits, ...(isPinned ? [`--recovery_target_timeline=${timeline}`] : [])]);
  await clearJob(ctx);
  return undefined;
}

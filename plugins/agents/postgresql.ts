// Resource agent for PostgreSQL with streaming replication. The promoted instance is the primary, and all others are
// its standbys. This file has the operations; postgresql/ has their parts.
//
// No instance starts as a primary; shared/replication/ decides which may be promoted. Needs PostgreSQL 13, which can
// change its primary without a restart.
//
// While its server is down, an instance runs a "job", such as a copy from the primary (postgresql/jobs.ts). "The
// record" is the cluster's record of the last primary. docs/internals/replication.md explains the other terms.

import {
  AgentError,
  defineResourceAgent,
  type Notification,
  pollUntil,
  type ResourceReport,
  type ResourceState,
} from "systole/sdk";
import { adoptStrayServer } from "./postgresql/adoption.ts";
import { monitorCandidate } from "./postgresql/candidate.ts";
import { connect } from "./postgresql/connection.ts";
import { advanceTransfer, reinit, reportTransfer } from "./postgresql/copy.ts";
import { examineData, examineStrayServer } from "./postgresql/examination.ts";
import { RESTARTED, repairFailedReplay } from "./postgresql/failed-replay.ts";
import { isReady, isStandby, postmasterStatus, readControl } from "./postgresql/files.ts";
import { monitorBusy } from "./postgresql/health/busy.ts";
import { isDamaged, scanIfDue } from "./postgresql/health/condition.ts";
import { isKnownAsPrimary, monitorDisks } from "./postgresql/health/disks.ts";
import { withDiskFindings, withFindings } from "./postgresql/health/findings.ts";
import { clearJob, currentJob, isServing, type Job, reportWaiting } from "./postgresql/jobs.ts";
import { type Ctx, parameters, permissions } from "./postgresql/parameters.ts";
import { preflight, restartCheck } from "./postgresql/preflight.ts";
import { monitorPrimary, shutDown } from "./postgresql/primary.ts";
import { promote, resume } from "./postgresql/promotion.ts";
import { type Reading, read, readIfReady } from "./postgresql/reading.ts";
import { reread } from "./postgresql/reload.ts";
import { forgetResumption, reportResting, rest } from "./postgresql/resting.ts";
import { exitError, hasWrittenControl } from "./postgresql/server.ts";
import { HUNG, Unavailable } from "./postgresql/session.ts";
import { stopWithoutCheckpoint } from "./postgresql/shutdown.ts";
import { withDefaults } from "./postgresql/site/defaults.ts";
import { paths } from "./postgresql/site/paths.ts";
import { monitorFollower } from "./postgresql/standby.ts";
import { bringUp } from "./postgresql/startup.ts";
import { hasStrayServer, stopStrayServer, strayCheck } from "./postgresql/stray.ts";
import { synchronousMode, waitsFor } from "./postgresql/synchronous.ts";
import { isFollowing } from "./postgresql/upstream.ts";
import { vetoStop } from "./postgresql/vetoes/stop.ts";
import { releaseSenders, vetoSwitchover } from "./postgresql/vetoes/switchover.ts";
import { wasDiskHung } from "./shared/disks.ts";
import { reloading } from "./shared/reload.ts";
import { acceptLoss } from "./shared/replication/election.ts";
import { checkCutOff, recordCutOff, takeCutOff } from "./shared/replication/link-loss.ts";
import { primaryOf, readPeers, withdraw } from "./shared/replication/peers.ts";
import { CONTESTED, isContested, noteNoServer, notePrimary } from "./shared/replication/primary.ts";
import { noteNoPrimary } from "./shared/replication/provenance.ts";
import { NotCommitted, readRecord } from "./shared/replication/record.ts";

const POLL_MS = 50;
/** How long a start waits for recovery. A longer one continues under the monitor. */
const SHORT_RECOVERY_MS = 5_000;
/** A standby normally connects within this time. Otherwise the monitor takes over, and nothing fails. */
const CONNECT_MS = 500;
/** Time from a failed query to the exit of a dying server. */
const EXIT_WAIT_MS = 500;
/**
 * State key: the node that is promoted after this one's demotion; empty if none is. Absent if no notification has
 * announced the demotion.
 */
const SUCCESSOR = "successor";

type Answer = ResourceState | ResourceReport;

/**
 * Waits briefly until a started standby has read its own WAL, and connects it to the primary. Rejects if the server
 * exits, as it does with an invalid configuration.
 */
async function untilSettled(ctx: Ctx): Promise<void> {
  const primary = primaryOf(await readPeers(ctx));
  const budgetMs = ctx.remainingMs();
  let connectedMs = 0;
  await pollUntil(ctx, { interval: POLL_MS, timeoutMs: SHORT_RECOVERY_MS }, async () => {
    const { identity, ended = "PostgreSQL exited", output } = await ctx.daemon.adopt();
    if (identity === undefined) {
      if ((await repairFailedReplay(ctx, ended)) !== undefined) return (await currentJob(ctx)) !== undefined;
      if (!(await hasWrittenControl(ctx))) await forgetResumption(ctx);
      throw exitError(ended, output);
    }

    // If the server does not answer because it is exiting, the next round sees that.
    const reading = (await isReady(ctx)) ? await read(ctx).catch(ignoreUnavailable) : undefined;
    const waitedMs = budgetMs - ctx.remainingMs();
    if (primary === undefined || reading?.isSettled !== true)
      return reading?.isSettled === true || waitedMs >= SHORT_RECOVERY_MS;

    // Wait until it streams, because the first WAL from the primary can still crash the server.
    if (await isFollowing(ctx, primary)) return reading.isStreaming || waitedMs >= connectedMs + CONNECT_MS;
    connectedMs = waitedMs;
    return (await connect(ctx, primary, reading).catch(ignoreNotCommitted)) !== "connected";
  });
}

function ignoreUnavailable(error: unknown): undefined {
  if (!(error instanceof Unavailable)) throw error;
}

function ignoreNotCommitted(error: unknown): undefined {
  if (!(error instanceof NotCommitted)) throw error;
}

/**
 * Resolves with whether the local server, which runs as a primary, was promoted outside the cluster. If so, it notes
 * what that may have written.
 */
async function checkPromotion(ctx: Ctx): Promise<boolean> {
  const record = await readRecord(ctx.record);
  if (record === undefined || record.primary === ctx.node) return false;

  await examineData(ctx, await readControl(ctx), true);
  return true;
}

async function monitorRole(ctx: Ctx, reading: Reading | undefined, isRecurring: boolean): Promise<Answer> {
  if (reading?.isPrimary === true) {
    await checkPromotion(ctx);
    await notePrimary(ctx);
    if (await isContested(ctx)) return CONTESTED;
    if (isRecurring) return await monitorPrimary(ctx, reading);
    // Neither a promotion nor a cleanup repairs damage. `monitorServer` adds it to a report, but not to a bare state.
    return (await isDamaged(ctx)) ? { state: "promoted" } : "promoted";
  }

  await noteNoPrimary(ctx);
  const primary = primaryOf(await readPeers(ctx));
  if (primary === undefined) return await monitorCandidate(ctx, reading, false);
  return await monitorFollower(ctx, reading, primary, isRecurring && !ctx.placement?.isUnmanaged);
}

/** Whether this primary has stopped cleanly, and is starting as a standby. No election needs its position then. */
async function isStartingAfterCleanStop(ctx: Ctx): Promise<boolean> {
  const record = await readRecord(ctx.record);
  if (record?.primary !== ctx.node || !record.isClosed || !(await isStandby(ctx))) return false;
  return ((await postmasterStatus(ctx)) ?? "starting") === "starting";
}

async function monitorServer(ctx: Ctx, isRecurring: boolean): Promise<Answer> {
  // Skip the query in the monitor that verifies a demotion, because clients wait for that monitor.
  const reading = !isRecurring && (await isStartingAfterCleanStop(ctx)) ? undefined : await readIfReady(ctx);
  const answer = await monitorRole(ctx, reading, isRecurring);
  if (reading === undefined || typeof answer === "string" || "failed" in answer) return answer;

  if (isRecurring && reading.isPrimary) await scanIfDue(ctx, reading);

  // A repair may have stopped the server.
  return (await currentJob(ctx)) === undefined ? await withFindings(ctx, answer, reading) : answer;
}

/** Resolves with undefined once the server has been started. */
async function monitorJob(ctx: Ctx, job: Job, isRecurring: boolean): Promise<ResourceReport | undefined> {
  if (job === "rewinding" || job === "copying")
    return isRecurring ? await advanceTransfer(ctx, job) : await reportTransfer(ctx, job);
  if (isRecurring) return await bringUp(ctx);
  return job === "resting" ? reportResting(ctx) : await reportWaiting(ctx);
}

/**
 * Monitors whatever the instance runs: a job, its server, or nothing. A hung disk is checked first, because the other
 * checks would hang with it.
 */
async function monitorInstance(ctx: Ctx): Promise<Answer> {
  // A single monitor (interval 0), such as a probe, repairs nothing.
  const isRecurring = (await ctx.schedule.intervalMs()) > 0;
  const { identity, leftBehind, ended } = await ctx.daemon.adopt();
  const job = await currentJob(ctx);
  const hung = identity !== undefined && job === undefined ? await monitorDisks(ctx, false) : undefined;
  if (hung !== undefined) return hung;

  // Look for a stray server only while nothing runs here: pg_rewind starts a server of its own.
  const isIdle = job === undefined ? identity === undefined : job === "waiting" || job === "resting";

  if (isIdle && leftBehind.length === 0 && (await hasStrayServer(ctx))) {
    await examineStrayServer(ctx, true);
    if (job === undefined && (await adoptStrayServer(ctx))) return await monitorServer(ctx, isRecurring);
    return { failed: `A server that the cluster has not started runs on ${ctx.params.dataDirectory}` };
  }
  if (isIdle) await (job === undefined ? noteNoServer(ctx) : noteNoPrimary(ctx));

  if (job !== undefined) return (await monitorJob(ctx, job, isRecurring)) ?? (await monitorServer(ctx, isRecurring));
  if (identity !== undefined) return await monitorServer(ctx, isRecurring);

  // The restart after a demotion has failed. If this returned "stopped", the demotion would wait for the server until
  // its timeout, and so would the next promotion.
  if (!isRecurring && ended !== undefined && (await isStartingAfterCleanStop(ctx))) return { failed: ended };

  const report = isRecurring && !ctx.placement?.isUnmanaged ? await repairFailedReplay(ctx, ended) : undefined;
  if (report !== undefined) return report;
  return leftBehind.length === 0 ? "stopped" : { failed: `${ended ?? "PostgreSQL exited"}, and left processes behind` };
}

/** A dying server fails queries in many ways. Its exit is then the real cause, which may be repairable. */
async function monitorUnavailable(ctx: Ctx, error: Unavailable): Promise<Answer> {
  const hasExited = async () => (await ctx.daemon.adopt()).identity === undefined;
  const isExiting = await pollUntil(ctx, { interval: POLL_MS, timeoutMs: EXIT_WAIT_MS }, hasExited);
  if (isExiting) return await monitorInstance(ctx);
  return (await monitorDisks(ctx, true)) ?? (await monitorBusy(ctx, error));
}

async function monitor(ctx: Ctx): Promise<Answer> {
  try {
    const answer = await monitorInstance(ctx).catch((error: unknown) => {
      if (error instanceof Unavailable) return monitorUnavailable(ctx, error);
      throw error;
    });
    return typeof answer === "string" || "failed" in answer ? answer : await withDiskFindings(ctx, answer);
  } catch (error) {
    if (!(error instanceof NotCommitted)) throw error;
    await ctx.schedule.recheck(CONNECT_MS);
    const isPrimary = (await isServing(ctx)) && !(await isStandby(ctx));
    return { state: isPrimary ? "promoted" : "running", degraded: error.message };
  }
}

/** Whether a monitor has given the server up while its disk hangs. */
async function hasDiskFailed(ctx: Ctx): Promise<boolean> {
  return (await ctx.state.get(HUNG)) !== undefined && (await wasDiskHung(ctx));
}

async function notifyPrimary(ctx: Ctx, notification: Notification): Promise<void> {
  const { type, operation, promoting, demoting } = notification;
  if (type === "pre" && operation === "promote") await checkPromotion(ctx);
  if (type !== "pre" || operation !== "demote" || !demoting.some(({ node }) => node === ctx.node)) return;

  await ctx.state.set(SUCCESSOR, promoting[0]?.node ?? "");
  await releaseSenders(ctx, await checkCutOff(ctx, notification));
}

async function demote(ctx: Ctx): Promise<void> {
  // Waiting for the timeout would only delay the stop, and so the failover.
  if (await hasDiskFailed(ctx))
    throw new AgentError("generic", "Not demoted: PostgreSQL cannot restart on a hung disk.");
  if (!(await isServing(ctx))) return await stopStrayServer(ctx, ctx.params.killAfter);
  if (await isStandby(ctx)) return;
  await checkPromotion(ctx);

  const successor = await ctx.state.get(SUCCESSOR);
  // A primary becomes a standby only by a restart. If it has lost the link to all standbys, it stops as in a crash
  // (shared/replication/link-loss.ts). Otherwise the shutdown is urgent unless it is known that no successor follows.
  if (await takeCutOff(ctx)) {
    await stopWithoutCheckpoint(ctx);
    await recordCutOff(ctx);
  } else await shutDown(ctx, successor !== "");

  await ctx.state.remove(SUCCESSOR);
  // With another successor, the server restarts as a standby. Otherwise it may stay down (postgresql/resting.ts).
  await bringUp(ctx, !successor || successor === ctx.node);
}

async function notify(ctx: Ctx, notification: Notification): Promise<void> {
  const { type, operation, promoting } = notification;
  // A monitor between the steps of a switchover would delay it, or the first clients after it.
  if (type === "post") await ctx.schedule.recheck(operation === "demote" || operation === "promote" ? CONNECT_MS : 100);
  const isImminent = type === "pre" && operation === "promote";
  if (isImminent && (await currentJob(ctx)) === "resting") {
    // If the data can no longer continue as the primary's, start it as a standby, which is then promoted.
    if ((await rest(ctx, await readControl(ctx), true)) === undefined) await bringUp(ctx);
    return;
  }

  // With a hung disk, only a primary that has not been given up goes on. A standby must not stand for election. It
  // follows the next primary once its disk responds.
  if ((await wasDiskHung(ctx)) && ((await hasDiskFailed(ctx)) || !(await isKnownAsPrimary(ctx)))) return;
  if (!(await isServing(ctx))) return;
  if (!(await isStandby(ctx))) return await notifyPrimary(ctx, notification);
  if (isImminent) return void (await monitorCandidate(ctx, await readIfReady(ctx).catch(ignoreUnavailable), true));
  if (operation !== "promote") return;

  const chosen = (await readPeers(ctx)).find(({ node }) => promoting.some((one) => one.node === node));
  if (chosen === undefined || !(chosen.isPromoted || chosen.notice?.role === "primary")) return;
  if (!(await isFollowing(ctx, chosen))) await connect(ctx, chosen, await readIfReady(ctx).catch(ignoreUnavailable));
}

async function start(ctx: Ctx): Promise<void> {
  if ((await ctx.daemon.adopt()).identity !== undefined) return;
  if (await hasStrayServer(ctx)) await stopStrayServer(ctx, ctx.params.killAfter);
  await clearJob(ctx);
  await ctx.state.remove(RESTARTED);
  if ((await bringUp(ctx)) === undefined) await untilSettled(ctx);
}

async function stop(ctx: Ctx): Promise<void> {
  await shutDown(ctx, false);
  await clearJob(ctx);
  await withdraw(ctx);
}

async function promoteInstance(ctx: Ctx): Promise<void> {
  if ((await currentJob(ctx)) === "resting") return await resume(ctx);
  if (!(await isServing(ctx))) throw new AgentError("generic", "Not promoted: PostgreSQL does not run here.");
  const reading = await read(ctx);
  if (reading.isPrimary && (await checkPromotion(ctx)))
    throw new AgentError("generic", "Not promoted: PostgreSQL was promoted by hand, and may lack commits.");
  if (reading.isPrimary) return;
  if (!reading.isSettled) throw new AgentError("generic", "Not promoted: PostgreSQL is still replaying its WAL.");
  await promote(ctx, reading);
}

/** A sentence to append if commits on the primary will wait while this standby is down. */
async function waitingCommitsWarning(ctx: Ctx): Promise<string> {
  const reading = (await isServing(ctx)) ? await readIfReady(ctx).catch(ignoreUnavailable) : undefined;
  const mode = reading === undefined ? (ctx.params.synchronous ?? "manual") : synchronousMode(ctx, reading);
  const record = await readRecord(ctx.record);
  // How many standbys a commit waits for. The record shows only with a delay that commits have begun to wait, so the
  // mode counts too.
  const needed = Math.max(record?.acks ?? 0, Number(waitsFor(mode, true)));
  if ((record?.inSync ?? []).filter((node) => node !== ctx.node).length >= needed) return "";

  const duration = mode === "preferred" ? "for some seconds" : "until it is back";
  return ` Commits wait ${duration}, because too few synchronous standbys are left.`;
}

/** The operator's action `reinit`. */
async function copyAgain(ctx: Ctx): Promise<string> {
  const primary = primaryOf(await readPeers(ctx));
  if (primary === undefined)
    throw new AgentError(
      "generic",
      `There is nothing to copy from: ${ctx.node} is the primary itself, or there is none.`,
    );

  const warning = await waitingCommitsWarning(ctx);
  const outcome = await reinit(ctx, primary.node);
  const done = outcome === "kept" ? "is being copied from" : "discards its data, and gets that of";
  return `${ctx.node} ${done} ${primary.node}.${warning} "systole status" shows the progress.`;
}

export default defineResourceAgent({
  name: "postgresql",
  summary: "PostgreSQL with one primary and standbys",
  traits: {
    singlePrimary: true,
    supplies: "service",
    packagedUnits: "postgresql",
    siteDefaultsParameter: "siteDefaults",
  },
  parameters,
  permissions,
  reloadable: ["addresses", "synchronous", "maxLag", "maxLagBytes", "takeDataOf", "killAfter"],
  cloneMeta: { notify: "true" },
  timeouts: { monitor: "30s", start: "120s", stop: "60s", promote: "120s", demote: "120s", notify: "20s" },
  monitor: withDefaults(monitor, { mayGuess: true }),
  preflight: withDefaults(preflight, { mayGuess: true }),
  restartCheck: withDefaults(restartCheck, { mayGuess: true }),
  strayCheck: withDefaults(strayCheck, { mayGuess: true }),
  paths: withDefaults(paths),
  start: withDefaults(start),
  stop: withDefaults(stop, { mayGuess: true }),
  reload: withDefaults(reloading(monitor, reread), { mayGuess: true }),
  promotion: {
    promote: withDefaults(promoteInstance),
    demote: withDefaults(demote, { mayGuess: true }),
    veto: withDefaults(vetoSwitchover),
    vetoStop: withDefaults(vetoStop),
  },
  notify: withDefaults(notify),
  actions: {
    reinit: {
      summary: "Copy a standby again from the primary",
      warning:
        "The standby is out of service until the copy is complete. Its data directory is kept beside the new one, but discarded if the standby already waits for the room to keep it. If it is the only synchronous standby, commits wait: for some seconds with synchronous=preferred, and until it is back with synchronous=on.",
      run: withDefaults(copyAgain),
    },
    "accept-loss": {
      summary: "Allow the promotion of this copy although it lacks writes",
      warning:
        "The database continues without the writes that this copy lacks. Nodes that have them keep their old data beside the new.",
      run: acceptLoss,
    },
  },
});

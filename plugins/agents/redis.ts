// Resource agent for Redis with replication. The promoted instance is the primary, and all others are its replicas.
//
// Every instance starts as a detached replica, which follows no primary. shared/replication/ decides which may be
// promoted, and docs/internals/replication.md explains its terms. This file has the operations; redis/ has their parts.

import { AgentError, defineResourceAgent, type ResourceReport, type ResourceState, requireReady } from "systole/sdk";
import { isHung, monitorBusy, monitorHungDisk, readActivity, recordUnblocked } from "./redis/busy.ts";
import { type Connection, errorCode, Unavailable } from "./redis/client.ts";
import { accessProblem, isCutOffPrimary } from "./redis/clients.ts";
import { examineAbsence, examineStrayServer, recordStop } from "./redis/examination.ts";
import { findKeptCopies } from "./redis/files.ts";
import { recordHandover } from "./redis/handover.ts";
import { withDefaults } from "./redis/installation.ts";
import { type Ctx, parameters, permissions } from "./redis/parameters.ts";
import { checkDisks, dataDirectory, paths, recordDirectories } from "./redis/paths.ts";
import { recordPersistence, withFinalPersistence } from "./redis/persistence.ts";
import { isInPhase, recordPhase } from "./redis/phase.ts";
import { checkFiles, preflight } from "./redis/preflight.ts";
import {
  checkPromotion,
  demote,
  measurePrimary,
  monitorPrimary,
  promote,
  undoManualPromotion,
} from "./redis/primary.ts";
import { reinit } from "./redis/reinit.ts";
import { reread } from "./redis/reload.ts";
import { detach, monitorCandidate, monitorFollower, positionToPromote, reportLoading } from "./redis/replica.ts";
import { DAY_MS, isAlive, type Reading, read, withServer, withServerBriefly } from "./redis/server.ts";
import { withRepeatedShutdown } from "./redis/shutdown.ts";
import { bringUp, reportWaiting, untilResponding } from "./redis/startup.ts";
import { vetoStop } from "./redis/stop-veto.ts";
import { checkPort, stopStrayServer, strayCheck, strayServer } from "./redis/stray.ts";
import { fullDiskProblem, type HungDisk, wasDiskHung } from "./shared/disks.ts";
import { withKeptCopies } from "./shared/kept-copies.ts";
import { reloading } from "./shared/reload.ts";
import { acceptLoss } from "./shared/replication/election.ts";
import { checkCutOff } from "./shared/replication/link-loss.ts";
import { switchoverProblem } from "./shared/replication/measurement.ts";
import { primaryOf, readPeers, withdraw } from "./shared/replication/peers.ts";
import { CONTESTED, isContested, notePrimary } from "./shared/replication/primary.ts";
import { noteNoPrimary } from "./shared/replication/provenance.ts";
import { NotCommitted } from "./shared/replication/record.ts";

const RETRY_MS = 500;
/**
 * Time that a monitor reserves for reporting a server that has not answered: at most this long, and at most this share
 * of its timeout.
 */
const REPORTING_MS = 3_000;
const REPORTING_SHARE = 0.15;
/** A server that takes longer to log the agent in and describe itself is degraded. */
const SLOW_MS = 2_000;
/** On a hung disk, silence is expected. This leaves time to measure the replicas. */
const HUNG_DISK_WAIT_MS = 5_000;

/**
 * The reading after the cluster has taken note of a handover (redis/handover.ts). A recurring monitor demotes the
 * successor cleanly, and the cluster then promotes it. Reporting a role that the cluster has not given would restart it.
 */
async function afterHandover(ctx: Ctx, redis: Connection, reading: Reading): Promise<Reading> {
  const hasChangedRole = await isInPhase(ctx, reading.isPrimary ? "replica" : "primary");
  if (!hasChangedRole) return reading;

  const isSuccessor = await recordHandover(ctx, reading).catch((error: unknown) => {
    if (!(error instanceof NotCommitted)) throw error;
    return false;
  });
  // While the resource is unmanaged, no promotion would follow.
  if (!isSuccessor || ctx.placement?.isUnmanaged || (await ctx.schedule.intervalMs()) === 0) return reading;

  await demote(ctx, redis, reading);
  return await read(redis);
}

async function monitorRole(ctx: Ctx, redis: Connection, reading: Reading): Promise<ResourceState | ResourceReport> {
  if (reading.isPrimary) {
    await checkPromotion(ctx, reading);
    await notePrimary(ctx);
    return (await ctx.schedule.intervalMs()) > 0 ? await monitorPrimary(ctx, redis, reading) : "promoted";
  }

  await noteNoPrimary(ctx);
  if (reading.loadedPercent !== undefined) return await reportLoading(ctx, reading.loadedPercent);
  const primary = primaryOf(await readPeers(ctx));
  if (primary !== undefined) return await monitorFollower(ctx, redis, reading, primary);
  return await monitorCandidate(ctx, redis, await detach(ctx, redis, reading), false);
}

/**
 * Queries the server, monitors it in its role, and adds problems of its disk, its addresses and its speed. `disk`:
 * defined if its disk hangs. Rejects with Unavailable if the server does not serve the agent.
 */
async function monitorServer(
  ctx: Ctx,
  pid: number,
  disk: HungDisk | undefined,
): Promise<ResourceState | ResourceReport> {
  const reserveMs = Math.min(REPORTING_MS, ctx.remainingMs() * REPORTING_SHARE);
  const beganMs = performance.now();
  const check = async (redis: Connection): Promise<ResourceState | ResourceReport> => {
    const found = await read(redis);
    const tookMs = performance.now() - beganMs;
    const reading = await afterHandover(ctx, redis, found);
    await recordPhase(ctx, reading.isPrimary ? "primary" : reading.loadedPercent === undefined ? "replica" : "loading");
    await recordUnblocked(ctx);
    await recordDirectories(ctx, redis, pid);
    if ((await ctx.schedule.intervalMs()) > 0) await recordPersistence(ctx, redis, reading);
    // A replica with an append-only file on a hung disk must not be promoted: it would block at its first write.
    if (disk !== undefined && !reading.isPrimary && reading.appendOnlyFile !== undefined)
      return await monitorHungDisk(ctx, disk, false);

    const state = reading.isPrimary ? "promoted" : "running";
    const report = await monitorRole(ctx, redis, reading).catch(async (error: unknown): Promise<ResourceReport> => {
      if (!(error instanceof NotCommitted)) throw error;
      await ctx.schedule.recheck(RETRY_MS);
      return { state, degraded: error.message };
    });
    if (typeof report === "object" && "failed" in report) return report;

    const isLoaded = reading.loadedPercent === undefined;
    const problem = disk?.problem ?? (isLoaded ? await accessProblem(ctx, redis, reading) : undefined);
    if (problem !== undefined) {
      const known: ResourceReport = typeof report === "string" ? { state } : report;
      const isDown = disk === undefined && (await isCutOffPrimary(ctx, redis, reading));
      return {
        ...known,
        degraded: `${problem} ${known.degraded ?? ""}`.trim(),
        ...(isDown && { unavailable: problem }),
      };
    }
    if (tookMs < SLOW_MS || typeof report === "string") return report;
    return { degraded: "Redis answers slowly. Look for long commands with SLOWLOG GET.", ...report };
  };

  const endMs = disk === undefined ? Number.POSITIVE_INFINITY : beganMs + HUNG_DISK_WAIT_MS;
  return await withServer(ctx, check, () => Math.min(ctx.remainingMs() - reserveMs, endMs - performance.now()));
}

async function monitorAbsence(ctx: Ctx): Promise<ResourceState | ResourceReport> {
  const pid = (await strayServer(ctx))?.identity?.pid;
  if (pid === undefined) {
    await examineAbsence(ctx);
    return "stopped";
  }

  // Errors are ignored, because the stop examines the server again.
  await withServerBriefly(ctx, (redis) => examineStrayServer(ctx, redis)).catch(() => false);
  if (await isContested(ctx)) return CONTESTED;
  return { failed: `A server that the cluster has not started runs (pid ${pid})` };
}

async function monitorProcess(ctx: Ctx, pid: number): Promise<ResourceState | ResourceReport> {
  // Skip the disks in the monitor that verifies a demotion or a promotion: clients wait for it, and a recurring monitor
  // follows.
  const isDiskDue = (await ctx.schedule.intervalMs()) > 0 || (await wasDiskHung(ctx));
  const disk = isDiskDue ? await checkDisks(ctx, pid) : undefined;
  const before = await readActivity(ctx, pid);
  try {
    return await monitorServer(ctx, pid, disk);
  } catch (error) {
    // An exit breaks the connection too.
    if (!(error instanceof Unavailable) || !(await isAlive(ctx))) throw error;

    const { cpuTicks, waitsForDisk } = await readActivity(ctx, pid);
    // A server that waits for its disk makes that suspect (`true`), even if it has just passed a check.
    const hungDisk = disk ?? (waitsForDisk ? await checkDisks(ctx, pid, true) : undefined);
    if (hungDisk !== undefined) return await monitorHungDisk(ctx, hungDisk, error.kind === "silent");
    return await monitorBusy(ctx, error, cpuTicks - before.cpuTicks);
  }
}

/** Adds a full disk and kept copies to the report. A hung disk must not be searched. */
async function withDiskFindings(ctx: Ctx, report: ResourceReport, pid: number): Promise<ResourceReport> {
  if (await wasDiskHung(ctx)) return report;

  const full = await fullDiskProblem(ctx);
  const known = full === undefined ? report : { ...report, degraded: `${full} ${report.degraded ?? ""}`.trim() };
  return await withKeptCopies(ctx, known, async () => await findKeptCopies(ctx, await dataDirectory(ctx, pid)));
}

async function monitor(ctx: Ctx): Promise<ResourceState | ResourceReport> {
  const isWaiting = async () => (await ctx.daemon.adopt()).identity !== undefined && (await isInPhase(ctx, "waiting"));
  if (await isWaiting()) {
    const absence = await monitorAbsence(ctx);
    if (absence !== "stopped") return absence;
    // A probe is read-only.
    if ((await ctx.schedule.intervalMs()) > 0) await bringUp(ctx);
    if (await isWaiting()) return await reportWaiting(ctx);
  }

  const { identity, leftBehind, ended } = await ctx.daemon.adopt();
  if (identity === undefined && leftBehind.length > 0)
    return { failed: `${ended ?? "Redis exited"}, and left processes behind` };
  if (identity === undefined) return await monitorAbsence(ctx);

  const answer = await monitorProcess(ctx, identity.pid);
  return typeof answer === "string" || "failed" in answer ? answer : await withDiskFindings(ctx, answer, identity.pid);
}

/**
 * The grace period of a stop. By default none is passed, and the node waits for as long as the server writes data. A
 * primary that could not be demoted gets all the time if it answers: it first waits for its replicas, and writes
 * nothing meanwhile.
 */
async function gracePeriod(ctx: Ctx): Promise<{ readonly graceMs?: number }> {
  if (ctx.params.killAfter !== undefined) return { graceMs: ctx.params.killAfter };
  if (!(await isInPhase(ctx, "primary").catch(() => false))) return {};

  const allMs = Math.floor(Math.min(ctx.remainingMs(), DAY_MS));
  const answers = await withServerBriefly(ctx, (redis) => redis.attempt("PING")).then(
    (reply) => errorCode(reply) !== "BUSY",
    (error: unknown) => error instanceof Unavailable && (error.kind === "login" || error.kind === "refused"),
  );
  return answers ? { graceMs: allMs } : {};
}

export default defineResourceAgent({
  name: "redis",
  summary: "Redis with one primary and replicas",
  traits: {
    singlePrimary: true,
    supplies: "service",
    packagedUnits: "redis-server redis valkey-server valkey",
    siteDefaultsParameter: "siteDefaults",
  },
  parameters,
  permissions,
  reloadable: ["maxLag", "maxLagBytes", "takeDataOf", "password", "replicationPassword", "killAfter"],
  cloneMeta: { notify: "true" },
  timeouts: { monitor: "20s", start: "120s", stop: "300s", promote: "30s", demote: "30s", notify: "20s" },
  monitor: withDefaults(monitor),
  preflight: withDefaults(preflight),
  restartCheck: withDefaults(checkFiles),
  strayCheck: withDefaults(strayCheck),
  paths: withDefaults(paths),
  start: withDefaults(async (ctx) => {
    if (await isAlive(ctx)) await untilResponding(ctx);
    else {
      await stopStrayServer(ctx);
      requireReady(await checkPort(ctx));
      await recordUnblocked(ctx);
      await bringUp(ctx);
    }
    await monitor(ctx);
  }),
  stop: withDefaults(async (ctx) => {
    const isRunning = await isAlive(ctx);
    if (!isRunning && (await isInPhase(ctx, "loading"))) await recordPhase(ctx, "unloadable");

    const stop = async () => ctx.daemon.stop({ to: "leader", ...(isRunning ? await gracePeriod(ctx) : {}) });
    const isResponding = isRunning && !(await isHung(ctx).catch(() => true));
    await (isResponding ? withFinalPersistence(ctx, () => withRepeatedShutdown(ctx, stop())) : stop());
    // A full disk must not fail the stop.
    if (isRunning) await recordStop(ctx).catch(() => undefined);
    await stopStrayServer(ctx);
    await withdraw(ctx);
  }),
  reload: withDefaults(reloading(monitor, reread)),
  promotion: {
    promote: withDefaults(async (ctx) => {
      if (!(await isAlive(ctx))) throw new AgentError("generic", "Not promoted: Redis does not run here.");

      await withServer(ctx, async (redis) => {
        const reading = await undoManualPromotion(ctx, redis, await read(redis));
        if (reading.isPrimary) return;
        const detached = await detach(ctx, redis, reading);
        await promote(ctx, redis, detached, await positionToPromote(ctx, detached));
      });
    }),
    demote: withDefaults(async (ctx) => {
      // Kill a server that a monitor has given up. It would not answer, and the failover would wait for this timeout.
      if (await isHung(ctx)) await ctx.daemon.stop({ graceMs: 0 });
      if (!(await isAlive(ctx))) {
        await stopStrayServer(ctx);
        return await withdraw(ctx);
      }
      await withServer(ctx, async (redis) => {
        const reading = await read(redis);
        if (!reading.isPrimary) return;
        await demote(ctx, redis, reading);
        await monitorCandidate(ctx, redis, await read(redis), false);
      });
    }),
    veto: withDefaults(async (ctx, { target }) => {
      // A restart in place hands nothing over.
      if (target === ctx.node) return undefined;
      return await withServer(ctx, async (redis) =>
        switchoverProblem(ctx, await measurePrimary(ctx, redis, await read(redis)), target),
      );
    }),
    vetoStop: withDefaults(vetoStop),
  },
  notify: withDefaults(async (ctx, notification) => {
    const { type, operation, promoting } = notification;
    if (type === "pre" && operation === "demote") await checkCutOff(ctx, notification);
    // A monitor between the steps of a switchover would delay it.
    await ctx.schedule.recheck(type === "post" && operation !== "demote" ? 100 : RETRY_MS);

    // Before a promotion, each replica detaches and publishes its final position. Afterwards, it follows the new
    // primary.
    if (operation !== "promote" || !(await isAlive(ctx))) return;
    await withServer(ctx, async (redis) => {
      const found = await read(redis);
      const reading = type === "pre" ? await undoManualPromotion(ctx, redis, found) : found;
      if (reading.isPrimary || reading.loadedPercent !== undefined) return;
      if (type === "pre") return void (await monitorCandidate(ctx, redis, await detach(ctx, redis, reading), true));

      const chosen = (await readPeers(ctx)).find(({ node }) => promoting.some((one) => one.node === node));
      if (chosen?.isPromoted === true || chosen?.notice?.role === "primary")
        await monitorFollower(ctx, redis, reading, chosen);
    });
  }),
  actions: {
    reinit: {
      summary: "Copy a replica again from the primary",
      warning:
        "The replica's data is replaced. A snapshot of it is kept in its data directory, unless the replica already waits for the room to keep one.",
      run: withDefaults(reinit),
    },
    "accept-loss": {
      summary: "Allow the promotion of this copy although it lacks writes",
      warning: "The database continues without the writes that this copy lacks. Nodes that have them keep a snapshot.",
      run: acceptLoss,
    },
  },
});

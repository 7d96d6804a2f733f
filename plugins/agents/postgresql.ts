// Resource agent for PostgreSQL with streaming replication. The promoted instance is the primary, and all others are its standbys.
//
// Every instance starts as a standby; shared/replication/ decides which may be promoted. Needs PostgreSQL 13, which can change its primary without a restart.

import { AgentError, defineResourceAgent, pollUntil, type ResourceReport, type ResourceState } from "systole/sdk";
import { advance, bringUp, clearJob, currentJob, progress, reinit, repairIfBroken } from "./shared/postgresql/copy.ts";
import { hasData } from "./shared/postgresql/files.ts";
import { checkManualPromotion } from "./shared/postgresql/manual-promotion.ts";
import { type Ctx, parameters, permissions } from "./shared/postgresql/parameters.ts";
import {
  checkpoint,
  disconnectSilentStandbys,
  measurePrimary,
  monitorPrimary,
  promote,
  shutDown,
} from "./shared/postgresql/primary.ts";
import { isStandby, type Reading, read, readIfReady } from "./shared/postgresql/server.ts";
import { follow, monitorCandidate, monitorFollower } from "./shared/postgresql/standby.ts";
import { hasStrayServer, stopStrayServer } from "./shared/postgresql/stray.ts";
import { acceptLoss } from "./shared/replication/election.ts";
import { primaryOf, readPeers, withdraw } from "./shared/replication/peers.ts";
import { recordProbedPrimary, switchoverProblem } from "./shared/replication/primary.ts";
import { NotCommitted } from "./shared/replication/record.ts";

const POLL_MS = 50;
/** How long a start waits for recovery. A longer one continues under the monitor. */
const SHORT_RECOVERY_MS = 5_000;
/** A standby normally connects within this time. Otherwise the monitor takes over, and nothing fails. */
const CONNECT_MS = 500;
/** Time from a failed query to the exit of a dying server. */
const EXIT_WAIT_MS = 3_000;

async function isServing(ctx: Ctx): Promise<boolean> {
  const isAlive = (await ctx.daemon.adopt()).identity !== undefined;
  return isAlive && (await currentJob(ctx)) === undefined && (await hasData(ctx));
}

/** A dying server fails queries in many ways. Its exit is then the real cause, which may be repairable. */
async function rethrowUnlessExiting(ctx: Ctx, error: unknown): Promise<undefined> {
  if (!(error instanceof AgentError)) throw error;
  const hasExited = async () => (await ctx.daemon.adopt()).identity === undefined;
  if (await pollUntil(ctx, { interval: POLL_MS, timeoutMs: EXIT_WAIT_MS }, hasExited)) return undefined;
  throw error;
}

/** Rejects if the server exits, as it does with an invalid configuration. */
async function untilSettled(ctx: Ctx): Promise<void> {
  const hasPrimary = primaryOf(await readPeers(ctx)) !== undefined;
  for (let waitedMs = 0; waitedMs < SHORT_RECOVERY_MS; waitedMs += POLL_MS) {
    await ctx.sleep(POLL_MS);
    const { identity, ended } = await ctx.daemon.adopt();
    if (identity === undefined && (await repairIfBroken(ctx, ended)) === undefined)
      throw new AgentError("generic", `${ended ?? "PostgreSQL ended"}.`);
    if (identity === undefined && (await currentJob(ctx)) !== undefined) return;
    const reading = await readIfReady(ctx).catch((error: unknown) => rethrowUnlessExiting(ctx, error));
    // The first WAL from the primary can still crash it.
    if (reading?.isSettled === true && (!hasPrimary || reading.isStreaming || waitedMs >= CONNECT_MS)) return;
  }
}

async function monitorRole(
  ctx: Ctx,
  reading: Reading | undefined,
  isRecurring: boolean,
): Promise<ResourceState | ResourceReport> {
  if (reading?.isPrimary === true) {
    if (isRecurring) return await monitorPrimary(ctx, reading);
    await recordProbedPrimary(ctx, reading.history);
    return "promoted";
  }
  const primary = primaryOf(await readPeers(ctx));
  if (primary === undefined) return await monitorCandidate(ctx, reading, false);
  return await monitorFollower(ctx, reading, primary, isRecurring);
}

async function monitor(ctx: Ctx): Promise<ResourceState | ResourceReport> {
  // A probe is read-only.
  const isRecurring = (await ctx.schedule.intervalMs()) > 0;
  const { identity, leftBehind, ended } = await ctx.daemon.adopt();
  // Release 5ee2072 waited for data without recording a job.
  const job = (await currentJob(ctx)) ?? (identity === undefined || (await hasData(ctx)) ? undefined : "waiting");
  // pg_rewind runs a server of its own.
  if ((job === "waiting" || (job === undefined && identity === undefined)) && (await hasStrayServer(ctx)))
    return { failed: `A server that the cluster has not started runs on ${ctx.params.dataDirectory}` };
  if (job !== undefined) {
    const report = isRecurring ? await advance(ctx, job) : await progress(ctx, job);
    if (report !== undefined) return report;
  } else if (identity === undefined) {
    const report = isRecurring ? await repairIfBroken(ctx, ended) : undefined;
    if (report !== undefined) return report;
    return leftBehind.length === 0
      ? "stopped"
      : { failed: `${ended ?? "PostgreSQL ended"}, and left processes behind` };
  }
  const reading = await readIfReady(ctx);
  try {
    return await monitorRole(ctx, reading, isRecurring);
  } catch (error) {
    if (!(error instanceof NotCommitted)) throw error;
    await ctx.schedule.recheck(CONNECT_MS);
    return { state: reading?.isPrimary === true ? "promoted" : "running", degraded: error.message };
  }
}

export default defineResourceAgent({
  name: "postgresql",
  summary: "PostgreSQL with one primary and standbys",
  parameters,
  permissions,
  cloneMeta: { notify: "true" },
  timeouts: { monitor: "30s", start: "120s", stop: "60s", promote: "120s", demote: "120s", notify: "20s" },
  monitor,
  async start(ctx) {
    if ((await ctx.daemon.adopt()).identity !== undefined) return;
    await clearJob(ctx);
    if ((await bringUp(ctx)) === undefined) await untilSettled(ctx);
  },
  async stop(ctx) {
    await shutDown(ctx);
    await clearJob(ctx);
    await withdraw(ctx);
  },
  promotion: {
    async promote(ctx) {
      if (!(await isServing(ctx))) throw new AgentError("generic", "Not promoted: PostgreSQL does not run here.");
      const reading = await read(ctx);
      if (reading.isPrimary && (await checkManualPromotion(ctx)))
        throw new AgentError("generic", "Not promoted: PostgreSQL was promoted by hand, and may lack commits.");
      if (reading.isPrimary) return;
      if (!reading.isSettled) throw new AgentError("generic", "Not promoted: PostgreSQL is still replaying its WAL.");
      await promote(ctx, reading);
    },
    async demote(ctx) {
      if (!(await isServing(ctx))) return await stopStrayServer(ctx, ctx.params.killAfter);
      if (await isStandby(ctx)) return;
      await checkManualPromotion(ctx);
      // A primary becomes a standby only by a restart.
      await shutDown(ctx);
      await bringUp(ctx);
    },
    async veto(ctx, { target, isPreview }) {
      // A restart in place hands nothing over.
      if (target === ctx.node) return undefined;
      // A notification would come too late for these preparations: the virtual IP stops first.
      const isPlanned = !isPreview && target !== undefined;
      if (isPlanned) await checkpoint(ctx);
      const measurement = await measurePrimary(ctx, await read(ctx));
      const problem = switchoverProblem(measurement, target);
      if (isPlanned && problem === undefined) await disconnectSilentStandbys(ctx, measurement);
      return problem;
    },
  },
  async notify(ctx, { type, operation, promoting, demoting }) {
    // A promotion usually follows a demotion, and a monitor in between would delay it.
    if (type === "post") await ctx.schedule.recheck(operation === "demote" ? CONNECT_MS : 100);
    if (!(await isServing(ctx))) return;
    if (!(await isStandby(ctx))) {
      if (type === "pre" && operation === "promote") await checkManualPromotion(ctx);
      if (type === "pre" && operation === "demote" && demoting.some(({ node }) => node === ctx.node))
        await disconnectSilentStandbys(ctx, await measurePrimary(ctx, await read(ctx)));
      return;
    }
    if (operation !== "promote") return;
    if (type === "pre") return void (await monitorCandidate(ctx, await readIfReady(ctx), true));
    const peers = await readPeers(ctx);
    const chosen = peers.find(({ node }) => promoting.some((one) => one.node === node));
    if (chosen?.isPromoted === true || chosen?.notice?.role === "primary") await follow(ctx, chosen);
  },
  actions: {
    reinit: {
      summary: "Copy a standby again from the primary",
      warning:
        "The standby is out of service until the copy is complete. Its data directory is kept beside the new one.",
      async run(ctx) {
        const primary = primaryOf(await readPeers(ctx));
        if (primary === undefined)
          throw new AgentError(
            "generic",
            `There is nothing to copy from: ${ctx.node} is the primary itself, or there is none.`,
          );
        await reinit(ctx, primary.node);
        return `${ctx.node} is being copied from ${primary.node}. "systole status" shows the progress.`;
      },
    },
    "accept-loss": {
      summary: "Allow the promotion of this copy although it lacks writes",
      warning: "Writes that this copy lacks are lost: the other nodes discard them when they follow it.",
      run: acceptLoss,
    },
  },
});

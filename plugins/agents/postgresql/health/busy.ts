// Monitors a server that is alive but does not serve the agent. A restart would interrupt its clients and cure nothing,
// so it fails only if it serves no client either: it is frozen, has completed no login for minutes, or is a primary
// that recovers from a crash.

import type { ResourceReport, ResourceState } from "systole/sdk";
import { publishPosition, SCORES } from "../../shared/replication/election.ts";
import { primaryOf, publish, readPeers } from "../../shared/replication/peers.ts";
import { provenanceOf } from "../../shared/replication/provenance.ts";
import { isStandby, postmasterStatus } from "../files.ts";
import type { Ctx } from "../parameters.ts";
import { serverNotice } from "../server.ts";
import { HUNG, SILENT_SINCE, type Unavailable } from "../session.ts";
import { follow } from "../upstream.ts";
import { userFiles } from "../user-files.ts";

/** A server that completes no login for this long is deadlocked rather than slow. */
const MAX_SILENCE_MS = 120_000;
const RECHECK_MS = 2_000;

async function isSilentTooLong({ state }: Ctx): Promise<boolean> {
  const since = await state.get(SILENT_SINCE);
  if (since === undefined) await state.set(SILENT_SINCE, `${Date.now()}`);
  return since !== undefined && Math.abs(Date.now() - Number(since)) > MAX_SILENCE_MS;
}

/** Whether the server serves no client either. */
async function isDown(ctx: Ctx, { kind }: Unavailable, isPrimary: boolean): Promise<boolean> {
  if (kind === "silent") return await isSilentTooLong(ctx);
  if ((await ctx.state.get(SILENT_SINCE)) !== undefined) await ctx.state.remove(SILENT_SINCE);
  // A standby takes over sooner than a primary recovers from the crash of one of its processes.
  return kind === "frozen" || (kind === "recovering" && isPrimary);
}

export async function monitorBusy(ctx: Ctx, error: Unavailable): Promise<ResourceState | ResourceReport> {
  const isPrimary = !(await isStandby(ctx));
  if (await isDown(ctx, error, isPrimary)) {
    // `HUNG` shortens the grace period of the stop. A server that is shutting down already gets its usual time.
    if (error.kind === "frozen" || (await postmasterStatus(ctx)) !== "stopping") await ctx.state.set(HUNG, "yes");
    return { failed: `PostgreSQL accepts no connections: ${error.message}` };
  }

  // A failed disk makes a server refuse logins too. This flush then fails, and the monitor with it.
  await userFiles(ctx).flush(`${ctx.params.dataDirectory}/global/pg_control`);

  if (isPrimary) {
    await ctx.promotionScore(SCORES.primary);
    if ((await ctx.schedule.intervalMs()) > 0)
      await publish(ctx, { role: "primary", isUnmonitored: true, ...(await serverNotice(ctx)) });
  } else {
    // The agent could not promote a standby that it cannot query.
    await ctx.promotionScore(SCORES.never);
    const primary = primaryOf(await readPeers(ctx));
    if (primary === undefined) await publishPosition(ctx, undefined);
    // Its WAL cannot be compared now, so it connects only if nothing outside the cluster has changed its data.
    else if ((await provenanceOf(ctx)) === undefined) await follow(ctx, primary);
  }

  await ctx.schedule.recheck(RECHECK_MS);
  const degraded = `The server runs, but the agent cannot query it, so a failover may not be possible: ${error.message}`;
  return {
    state: isPrimary ? "promoted" : "running",
    detail: error.kind === "refusing" ? "refuses the agent" : "busy",
    degraded,
  };
}

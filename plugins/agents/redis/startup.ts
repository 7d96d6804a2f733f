// Starts a Redis server. If its data is unusable, a placeholder process runs instead, until there is a primary to copy
// from.

import { AgentError, pollUntil, type ResourceReport } from "systole/sdk";
import { SCORES } from "../shared/replication/election.ts";
import { publish } from "../shared/replication/peers.ts";
import { requirePromotable } from "../shared/replication/promotable.ts";
import { isNotListening } from "./client.ts";
import { examineFiles } from "./examination.ts";
import { checkForDamage, lastWarnings, Obstacle, setDamagedDataAside } from "./files.ts";
import type { Ctx } from "./parameters.ts";
import { prepareData } from "./persistence.ts";
import { isInPhase, recordPhase } from "./phase.ts";
import { isAlive, launch, read, withServer } from "./server.ts";

/** State key: why the placeholder runs. */
const PROBLEM = "problem";
const POLL_MS = 20;
const RETRY_MS = 1_000;
/** How long a start waits for the data to load. A longer load continues under the monitor. */
const SHORT_LOAD_MS = 5_000;

/** Rejects if the server exits, as it does with an invalid configuration, or if it refuses the agent. */
export async function untilResponding(ctx: Ctx): Promise<void> {
  await pollUntil(ctx, { interval: POLL_MS }, async (waitedMs) => {
    try {
      const { loadedPercent } = await withServer(ctx, read);
      return loadedPercent === undefined || waitedMs >= SHORT_LOAD_MS;
    } catch (error) {
      const { identity, ended } = await ctx.daemon.adopt();
      if (identity === undefined)
        throw new AgentError("generic", `${ended ?? "Redis exited"}. ${await lastWarnings(ctx)}`.trim());
      if (waitedMs >= SHORT_LOAD_MS && !isNotListening(error)) throw error;
      return false;
    }
  });
}

async function startServer(ctx: Ctx): Promise<void> {
  // The last server exited while it loaded its data. After a long load, its start had returned by then, and did not
  // check.
  if (await isInPhase(ctx, "unloadable")) await checkForDamage(ctx);
  await examineFiles(ctx);
  // Without its damaged data, the server starts with no further arguments, and later copies the primary.
  await launch(ctx, (await setDamagedDataAside(ctx)) ? [] : await prepareData(ctx));

  await untilResponding(ctx).catch(async (error: unknown) => {
    // Try once more, but only if the server has exited on a damaged append-only file, and that is now set aside.
    if ((await isAlive(ctx)) || !(await checkForDamage(ctx)) || !(await setDamagedDataAside(ctx))) throw error;
    await launch(ctx);
    await untilResponding(ctx);
  });
}

/** Starts the server, or else begins or continues to wait. */
export async function bringUp(ctx: Ctx): Promise<void> {
  try {
    await startServer(ctx);
  } catch (error) {
    if (!(error instanceof Obstacle)) throw error;

    await ctx.state.set(PROBLEM, error.message);
    await recordPhase(ctx, "waiting");
    await ctx.daemon.start("sleep", ["infinity"], { user: ctx.params.user });
  }
}

export async function reportWaiting(ctx: Ctx): Promise<ResourceReport> {
  const problem = (await ctx.state.get(PROBLEM)) ?? "It has no usable data.";
  requirePromotable(ctx, problem);

  await ctx.promotionScore(SCORES.never);
  await publish(ctx, { role: "empty" });
  await ctx.schedule.recheck(RETRY_MS);
  return { state: "running", detail: "waiting", degraded: problem };
}

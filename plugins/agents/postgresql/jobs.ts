// The jobs that a PostgreSQL instance runs while its server is down: waiting, rewinding or copying. Each runs as
// `ctx.daemon` in place of the server, so no operation blocks on it.

import type { ResourceReport } from "systole/sdk";
import { SCORES } from "../shared/replication/election.ts";
import { publish, withdraw } from "../shared/replication/peers.ts";
import { requirePromotable } from "../shared/replication/promotable.ts";
import { hasData } from "./files.ts";
import { staleLockEnvironment } from "./lock-files.ts";
import type { Ctx } from "./parameters.ts";
import { stopServer } from "./shutdown.ts";

/**
 * `waiting` and `resting` only run `sleep`. `resting` is a cleanly stopped primary that awaits its promotion
 * (resting.ts).
 */
const JOBS = ["waiting", "resting", "rewinding", "copying"] as const;
export type Job = (typeof JOBS)[number];

/** State keys. `job` includes the boot id, since no job survives a reboot. */
export const KEYS = { job: "job", retry: "retry-at", problem: "problem" } as const;
export const RECHECK_MS = 500;
export const RECOVERING: ResourceReport = {
  state: "running",
  detail: "recovering",
  degraded: "It is replaying its WAL, and cannot take over yet.",
};

async function bootId({ fs }: Ctx): Promise<string> {
  return (await fs.readText("/proc/sys/kernel/random/boot_id"))?.trim() ?? "";
}

/** Undefined while the server runs, or nothing does. */
export async function currentJob(ctx: Ctx): Promise<Job | undefined> {
  const [job, boot = ""] = (await ctx.state.get(KEYS.job))?.split(" ") ?? [];
  return job !== undefined && boot === (await bootId(ctx)) ? JOBS.find((one) => one === job) : undefined;
}

/** Whether the instance's daemon is a server. */
export async function isServing(ctx: Ctx): Promise<boolean> {
  const isAlive = (await ctx.daemon.adopt()).identity !== undefined;
  return isAlive && (await currentJob(ctx)) === undefined && (await hasData(ctx));
}

export async function clearJob({ state }: Ctx): Promise<void> {
  for (const key of [KEYS.job, KEYS.retry]) if ((await state.get(key)) !== undefined) await state.remove(key);
}

/** Stops whatever runs and starts a job. The job is recorded first, so that the instance never appears stopped. */
export async function begin(ctx: Ctx, job: Job, program: string, args: readonly string[]): Promise<void> {
  await ctx.promotionScore(SCORES.never);
  await ctx.state.set(KEYS.job, `${job} ${await bootId(ctx)}`);
  await stopServer(ctx);
  await withdraw(ctx);
  await publish(ctx, { role: job === "resting" ? "replica" : "empty" });
  // pg_rewind runs a server of its own.
  const env = job === "rewinding" ? await staleLockEnvironment(ctx) : {};
  await ctx.daemon.start(program, args, { user: ctx.params.user, env });
  await ctx.schedule.recheck(RECHECK_MS);
}

/** Begins a job that has no work, unless it has begun. */
export async function idle(ctx: Ctx, job: "waiting" | "resting"): Promise<void> {
  const hasBegun = (await currentJob(ctx)) === job && (await ctx.daemon.adopt()).identity !== undefined;
  if (!hasBegun) await begin(ctx, job, "sleep", ["infinity"]);
}

/** Keeps the server down, and reports `problem` as the reason. */
export async function wait(ctx: Ctx, problem: string): Promise<ResourceReport> {
  requirePromotable(ctx, problem);
  await idle(ctx, "waiting");
  await publish(ctx, { role: "empty" });
  if (problem !== (await ctx.state.get(KEYS.problem))) await ctx.state.set(KEYS.problem, problem);
  await ctx.schedule.recheck(2 * RECHECK_MS);
  return { state: "running", detail: "waiting", degraded: problem };
}

export async function reportWaiting(ctx: Ctx): Promise<ResourceReport> {
  const problem = (await ctx.state.get(KEYS.problem)) ?? "It has no data.";
  requirePromotable(ctx, problem);
  await ctx.schedule.recheck(RECHECK_MS);
  return { state: "running", detail: "waiting", degraded: problem };
}

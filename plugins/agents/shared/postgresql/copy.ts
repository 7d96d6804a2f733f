// Background jobs of a PostgreSQL instance whose server is down: waiting, rewinding and copying. Each runs as the instance's daemon, so no operation blocks on
// it.

import { AgentError, type ResourceReport } from "systole/sdk";
import { isAccepted, SCORES } from "../replication/election.ts";
import { isAdmitted, recordHighWater, registerFollower } from "../replication/follower.ts";
import { matches, parseJson } from "../replication/json.ts";
import { type Peer, primaryOf, publish, readPeers, resourceId, withdraw } from "../replication/peers.ts";
import { NotCommitted, readRecord } from "../replication/record.ts";
import { freeBytes, HALF_COPIED, hasData, readControl } from "./files.ts";
import {
  CopyPlan,
  copyOptions,
  directoriesOf,
  installCopy,
  linkedPaths,
  missingTablespace,
  planCopy,
} from "./layout.ts";
import { clearManualPromotion, hasManualPromotion } from "./manual-promotion.ts";
import type { Ctx } from "./parameters.ts";
import { checkForRestore, trustData } from "./restored.ts";
import { configurationFile, isStandby, keepaliveConnectionTo, sql, startStandby, stopServer } from "./server.ts";
import { configure, raisedLimits, upstreamSettings } from "./settings.ts";
import { ensureCheckpoint, slotsSql } from "./upstream.ts";

const JOBS = ["waiting", "rewinding", "copying"] as const;
type Job = (typeof JOBS)[number];

/** State keys. `job` includes the boot id, since no job survives a reboot. `replace`: the data is to be replaced by a copy. */
const KEYS = { job: "job", replace: "replace", plan: "copy-plan", retry: "retry-at", problem: "problem" } as const;
/** State key for a copy that has not streamed yet. If it cannot start, another copy would not help. */
export const UNPROVEN = "unproven-copy";
/** State key for a server that was restarted after a failed replay. Its value is the options of that start. */
const RESTARTED = "restarted";
export const RECOVERING: ResourceReport = {
  state: "running",
  detail: "recovering",
  degraded: "It is replaying its WAL, and cannot take over yet.",
};
const RECHECK_MS = 500;
const RETRY_MS = 15_000;
const MIB = 1024 * 1024;

async function bootId({ fs }: Ctx): Promise<string> {
  return (await fs.readText("/proc/sys/kernel/random/boot_id"))?.trim() ?? "";
}

/** Undefined while the server runs, or nothing does. */
export async function currentJob(ctx: Ctx): Promise<Job | undefined> {
  const [job, boot = ""] = (await ctx.state.get(KEYS.job))?.split(" ") ?? [];
  return job !== undefined && boot === (await bootId(ctx)) ? JOBS.find((one) => one === job) : undefined;
}

export async function clearJob({ state }: Ctx): Promise<void> {
  for (const key of [KEYS.job, KEYS.retry]) if ((await state.get(key)) !== undefined) await state.remove(key);
}

/** Stops whatever runs and starts a job. The job is recorded first, so that the instance never appears stopped. */
async function begin(ctx: Ctx, job: Job, program: string, args: readonly string[]): Promise<void> {
  await ctx.promotionScore(SCORES.never);
  await ctx.state.set(KEYS.job, `${job} ${await bootId(ctx)}`);
  await stopServer(ctx);
  await withdraw(ctx);
  await publish(ctx, { role: "empty" });
  await ctx.daemon.start(program, args, { user: ctx.params.user });
  await ctx.schedule.recheck(RECHECK_MS);
}

async function wait(ctx: Ctx, problem: string): Promise<ResourceReport> {
  const isWaiting = (await currentJob(ctx)) === "waiting" && (await ctx.daemon.adopt()).identity !== undefined;
  if (!isWaiting) await begin(ctx, "waiting", "sleep", ["infinity"]);
  await publish(ctx, { role: "empty" });
  if (problem !== (await ctx.state.get(KEYS.problem))) await ctx.state.set(KEYS.problem, problem);
  await ctx.schedule.recheck(2 * RECHECK_MS);
  return { state: "running", detail: "waiting", degraded: problem };
}

async function retryLater(ctx: Ctx, problem: string): Promise<ResourceReport> {
  await ctx.state.set(KEYS.retry, `${Date.now() + RETRY_MS}`);
  return await wait(ctx, problem);
}

function reinitCommand(ctx: Ctx): string {
  return `systole resource reinit ${resourceId(ctx)} --node ${ctx.node}`;
}

export async function waitAsForeign(ctx: Ctx): Promise<ResourceReport> {
  return await wait(
    ctx,
    `${ctx.params.dataDirectory} holds another database. To set it aside and copy the primary: ${reinitCommand(ctx)}`,
  );
}

/** Schedules a full copy from the primary. */
export async function replaceData(ctx: Ctx, why: string): Promise<ResourceReport> {
  ctx.log.warn(`Copying all data again: ${why}`);
  await ctx.state.set(KEYS.replace, "yes");
  await ctx.state.remove(KEYS.retry);
  return await wait(ctx, `The data is about to be copied again: ${why}`);
}

/** The operator action. A running standby is not given up unless the copy is possible. */
export async function reinit(ctx: Ctx, primary: string): Promise<void> {
  if ((await currentJob(ctx)) === undefined) await planCopy(ctx, primary);
  await replaceData(ctx, "an operator asked for it.");
}

/** Repairs a standby that exited because it cannot replay its WAL: by a restart, or else by a copy. Undefined for any other exit. */
export async function repairIfBroken(ctx: Ctx, ended = ""): Promise<ResourceReport | undefined> {
  if (!/due to startup process failure/.test(ended) || !(await isStandby(ctx))) return undefined;
  for (const path of [ctx.params.dataDirectory, ...(await linkedPaths(ctx)).values()])
    if ((await freeBytes(ctx, [path])) < MIB) return undefined;
  const raised = await raisedLimits(ctx);
  // PostgreSQL can panic when it drops a partial record at a timeline switch, and then restarts cleanly.
  if (JSON.stringify(raised) !== (await ctx.state.get(RESTARTED))) {
    const how = raised.length === 0 ? "" : ` with ${raised.join(" ")}, since it cannot have less than its primary had`;
    ctx.log.warn(`Starting the standby again${how}. ${ended}`);
    await ctx.schedule.recheck(RECHECK_MS);
    return (await bringUp(ctx, raised)) ?? RECOVERING;
  }
  const primary = primaryOf(await readPeers(ctx));
  if (primary === undefined || !isAdmitted(await readRecord(ctx.record), primary)) return undefined;
  if ((await ctx.state.get(UNPROVEN)) !== undefined) return undefined;
  return await replaceData(ctx, `the standby cannot replay its WAL. ${ended}`);
}

/** Discards the WAL that only this copy has. pg_rewind writes standby.signal when it has finished. */
export async function beginRewind(ctx: Ctx, primary: string): Promise<ResourceReport> {
  const { binaries, dataDirectory, user } = ctx.params;
  await ensureCheckpoint(ctx, primary);
  await wait(ctx, `It is about to be rewound to the history of ${primary}.`);
  await ctx.run("rm", ["-f", `${dataDirectory}/standby.signal`], { user });
  await ctx.state.set(HALF_COPIED, "yes");
  await recordHighWater(ctx, undefined);
  const source = `--source-server=${keepaliveConnectionTo(ctx, primary)} dbname=postgres`;
  const args = ["-R", `--target-pgdata=${dataDirectory}`, source, ...configurationFile(ctx, [], "--config-file")];
  await begin(ctx, "rewinding", `${binaries}/pg_rewind`, args);
  return await progress(ctx, "rewinding");
}

async function beginCopy(ctx: Ctx, primary: Peer): Promise<ResourceReport> {
  const plan = await planCopy(ctx, primary.node);
  if (primary.notice !== undefined) await sql(ctx, slotsSql([ctx.node]), primary.node);
  await ctx.state.set(KEYS.plan, JSON.stringify(plan));
  // The old data may have a link to that directory.
  if (plan.linked.some(({ path, target }) => path === target)) await ctx.state.set(HALF_COPIED, "yes");
  ctx.log.info(`Copying all data from ${primary.node}.`);
  const args = ["-d", keepaliveConnectionTo(ctx, primary.node), "-X", "stream", "-c", "fast", ...copyOptions(plan)];
  await begin(ctx, "copying", `${ctx.params.binaries}/pg_basebackup`, args);
  return await progress(ctx, "copying");
}

async function currentPlan({ state }: Ctx): Promise<CopyPlan | undefined> {
  const plan = parseJson(await state.get(KEYS.plan));
  return matches(CopyPlan, plan) ? plan : undefined;
}

/** pg_basebackup renames the manifest last, after its fsync. */
async function finishCopy(ctx: Ctx, ended: string | undefined): Promise<void> {
  const plan = await currentPlan(ctx);
  const isComplete = async ({ data }: CopyPlan) =>
    (await ctx.run("test", ["-e", `${data.target}/backup_manifest`], { user: ctx.params.user, allowFailure: true }))
      .code === 0;
  if (plan === undefined || !(await isComplete(plan)))
    throw new AgentError("generic", ended ?? "pg_basebackup has ended early");
  await installCopy(ctx, plan);
  await recordHighWater(ctx, undefined);
  await trustData(ctx);
  await clearManualPromotion(ctx);
  await ctx.state.set(UNPROVEN, "yes");
  for (const key of [HALF_COPIED, KEYS.replace, KEYS.plan]) await ctx.state.remove(key);
}

export async function progress(ctx: Ctx, job: Job): Promise<ResourceReport> {
  await ctx.schedule.recheck(RECHECK_MS);
  if (job === "waiting")
    return { state: "running", detail: job, degraded: (await ctx.state.get(KEYS.problem)) ?? "It has no data." };
  const degraded = `It is ${job}, and cannot take over yet.`;
  const plan = job === "copying" ? await currentPlan(ctx) : undefined;
  if (plan === undefined) return { state: "running", detail: job, degraded };
  let [copiedBytes, totalBytes] = [0, 0];
  for (const { target, bytes } of directoriesOf(plan)) {
    const { stdout } = await ctx.run("du", ["-sb", target], { user: ctx.params.user, allowFailure: true });
    copiedBytes += Number.parseInt(stdout, 10) || 0;
    totalBytes += bytes;
  }
  const percent = Math.min(99, Math.floor((100 * copiedBytes) / totalBytes));
  return { state: "running", detail: `copying, ${percent}%`, degraded, figures: { copiedBytes } };
}

/** Starts the server if the data allows it, and then resolves with undefined. Otherwise it starts a copy, or waits and reports why. */
export async function bringUp(ctx: Ctx, restartWith?: readonly string[]): Promise<ResourceReport | undefined> {
  const primary = primaryOf(await readPeers(ctx));
  const record = await readRecord(ctx.record);
  const isReplaced =
    primary !== undefined && ((await ctx.state.get(KEYS.replace)) !== undefined || (await hasManualPromotion(ctx)));
  if (isReplaced || !(await hasData(ctx))) {
    if (primary === undefined || !isAdmitted(record, primary))
      return await wait(ctx, `There is no database in ${ctx.params.dataDirectory}, and no primary to copy it from.`);
    const delayMs = Number((await ctx.state.get(KEYS.retry)) ?? 0) - Date.now();
    if (delayMs > 0 && delayMs <= RETRY_MS) return await progress(ctx, "waiting");
    return await beginCopy(ctx, primary).catch((error: unknown) => copyFailed(ctx, error));
  }
  const isForeign = record !== undefined && (await readControl(ctx)).database !== record.database;
  if (isForeign && !(await isAccepted(ctx, record))) return await waitAsForeign(ctx);
  const missing = await missingTablespace(ctx);
  if (missing !== undefined)
    return await wait(
      ctx,
      `The tablespace in ${missing} is missing. Mount its disk. If it is lost: ${reinitCommand(ctx)}`,
    );
  await checkForRestore(ctx);
  // Without a primary, data that was to be replaced may be the best that is left.
  await ctx.state.remove(KEYS.replace);
  await ctx.promotionScore(SCORES.never);
  try {
    await (primary === undefined ? publish(ctx, { role: "replica" }) : registerFollower(ctx));
  } catch (error) {
    if (error instanceof NotCommitted) return await wait(ctx, error.message);
    throw error;
  }
  await configure(ctx, upstreamSettings(ctx, primary?.node, primary?.notice !== undefined));
  await stopServer(ctx);
  if (restartWith !== undefined) await ctx.state.set(RESTARTED, JSON.stringify(restartWith));
  else if ((await ctx.state.get(RESTARTED)) !== undefined) await ctx.state.remove(RESTARTED);
  await startStandby(ctx, restartWith ?? []);
  await clearJob(ctx);
  return undefined;
}

async function copyFailed(ctx: Ctx, error: unknown): Promise<ResourceReport> {
  if (!(error instanceof AgentError) || error.code !== "generic") throw error;
  return await retryLater(ctx, `The copy of the primary failed, and is retried: ${error.message}`);
}

/** Advances a job. Resolves with undefined once the server has been started. */
export async function advance(ctx: Ctx, job: Job): Promise<ResourceReport | undefined> {
  const { identity, ended } = await ctx.daemon.adopt();
  if (job !== "waiting" && identity !== undefined) return await progress(ctx, job);
  if (job === "rewinding") {
    if (!(await isStandby(ctx))) return await replaceData(ctx, `pg_rewind failed. ${ended ?? ""}`);
    await ctx.state.remove(HALF_COPIED);
    ctx.log.info("The data was rewound to the history of the primary (pg_rewind).");
  }
  if (job === "copying") {
    const failure = await finishCopy(ctx, ended).catch((error: unknown) => copyFailed(ctx, error));
    if (failure !== undefined) return failure;
  }
  return await bringUp(ctx);
}

// Monitors a server that is alive but does not serve the agent. A restart would interrupt its clients and cure nothing,
// so only a frozen server fails, or a primary that a hung disk has blocked for long.

import type { ResourceReport, ResourceState } from "systole/sdk";
import type { HungDisk } from "../shared/disks.ts";
import { publishPosition, SCORES } from "../shared/replication/election.ts";
import { publish, readPeers } from "../shared/replication/peers.ts";
import { readRecord } from "../shared/replication/record.ts";
import type { Unavailability, Unavailable } from "./client.ts";
import type { Ctx } from "./parameters.ts";
import { isInPhase } from "./phase.ts";
import { serverNotice } from "./server.ts";

/** State key: since when one command has kept the server from serving anybody. */
const BLOCKED_SINCE = "blocked-since";
/** State key: the last monitor has given the server up. */
const HUNG = "hung";
/** After this, a command or script counts as an endless loop. */
const MAX_BLOCKED_MINUTES = 5;
const RECHECK_MS = 2_000;
/** The timers of a deadlocked server's other threads use less than this during a monitor. */
const MIN_WORK_TICKS = 10;

const BLOCKED_ADVICE = `A long command or script blocks it. It is restarted after ${MAX_BLOCKED_MINUTES} minutes.`;
const ADVICE: Readonly<Record<Unavailability, string>> = {
  login: "Check the parameters `aclUser` and `password`, and the permissions of that user.",
  refused: "Check its number of clients against `maxclients`, and see its log.",
  slow: "Look for long commands with SLOWLOG GET.",
  script: BLOCKED_ADVICE,
  silent: BLOCKED_ADVICE,
};

/** `cpuTicks` is 0 if it is unknown. */
export async function readActivity({ fs }: Ctx, pid: number): Promise<{ cpuTicks: number; waitsForDisk: boolean }> {
  const stat = (await fs.readText(`/proc/${pid}/stat`)) ?? "";
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  // `fields` begins with the state, field 3 of proc(5). These two are `utime` and `stime`.
  const [user = 0, system = 0] = fields.slice(11, 13);
  return { cpuTicks: Number(user) + Number(system), waitsForDisk: fields[0] === "D" };
}

export async function recordUnblocked({ state }: Ctx): Promise<void> {
  for (const key of [BLOCKED_SINCE, HUNG]) if ((await state.get(key)) !== undefined) await state.remove(key);
}

export async function isHung({ state }: Ctx): Promise<boolean> {
  return (await state.get(HUNG)) !== undefined;
}

async function giveUp({ state }: Ctx, failed: string): Promise<ResourceState> {
  await state.set(HUNG, "yes");
  return { failed };
}

async function isBlockedTooLong({ state }: Ctx): Promise<boolean> {
  const since = await state.get(BLOCKED_SINCE);
  if (since === undefined) await state.set(BLOCKED_SINCE, `${Date.now()}`);
  return since !== undefined && Math.abs(Date.now() - Number(since)) > MAX_BLOCKED_MINUTES * 60_000;
}

/** Keeps the role and the score of a server that the agent cannot query. `isBlocked`: it serves no client either. */
async function keepRole(ctx: Ctx, isBlocked: boolean): Promise<ResourceReport["state"]> {
  if (await isHung(ctx)) await ctx.state.remove(HUNG);
  const isPrimary = await isInPhase(ctx, "primary");
  if (!isPrimary) {
    // The agent could not promote a replica that it cannot query.
    await ctx.promotionScore(SCORES.never);
    await publishPosition(ctx, undefined);
  } else if ((await ctx.schedule.intervalMs()) > 0) {
    await ctx.promotionScore(SCORES.primary);
    // A blocked primary acknowledges no writes, so its replicas do not fall behind.
    await publish(ctx, { role: "primary", isUnmonitored: !isBlocked, ...serverNotice(ctx) });
  }

  await ctx.schedule.recheck(RECHECK_MS);
  return isPrimary ? "promoted" : "running";
}

/**
 * Whether a replica could take over: it is in sync, and follows this primary. That shows in its published notice
 * (shared/replication/peers.ts), which has no `term` while it follows. A replica that is busy, or whose own disk hangs,
 * publishes one.
 */
async function hasSuccessor(ctx: Ctx): Promise<boolean> {
  const record = await readRecord(ctx.record);
  if (record?.primary !== ctx.node) return false;
  return (await readPeers(ctx)).some(
    ({ node, notice }) => record.inSync.includes(node) && notice?.role === "replica" && notice.term === undefined,
  );
}

/**
 * Monitors a server whose disk hangs. It fails only if a replica can take over, because its stop would hang too and get
 * the node fenced.
 */
export async function monitorHungDisk(
  ctx: Ctx,
  { detail, problem, isOverdue }: HungDisk,
  isBlocked: boolean,
): Promise<ResourceState | ResourceReport> {
  if (isBlocked && isOverdue && (await hasSuccessor(ctx))) return await giveUp(ctx, problem);

  const state = await keepRole(ctx, isBlocked);
  return { state, detail, degraded: problem, ...(isBlocked && { unavailable: problem }) };
}

/**
 * Monitors a server that has not served the agent. It fails if it is silent and uses no CPU time, or has served nobody
 * for `MAX_BLOCKED_MINUTES`. Otherwise it is degraded, and keeps its role. `workTicks`: the CPU time that it has used
 * during this monitor.
 */
export async function monitorBusy(
  ctx: Ctx,
  { kind, message }: Unavailable,
  workTicks: number,
): Promise<ResourceState | ResourceReport> {
  if (kind === "silent" && workTicks < MIN_WORK_TICKS)
    return await giveUp(ctx, `${message} It uses no CPU time: it is frozen.`);

  const isBlocked = kind === "silent" || kind === "script";
  if (!isBlocked) await recordUnblocked(ctx);
  else if (await isBlockedTooLong(ctx))
    return await giveUp(ctx, `${message} It has been blocked for more than ${MAX_BLOCKED_MINUTES} minutes.`);

  const state = await keepRole(ctx, isBlocked);
  const detail = kind === "login" ? "login refused" : "busy";
  return { state, detail, degraded: `${message} ${ADVICE[kind]}`, ...(isBlocked && { unavailable: message }) };
}

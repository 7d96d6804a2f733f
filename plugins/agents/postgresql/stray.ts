// Detects and stops a server on this data that the cluster did not start, such as the distribution's unit. It could
// accept writes beside the primary.

import { AgentError, backoff, gracePeriodMs, pollUntil } from "systole/sdk";
import { forEachPath, identityOf } from "../shared/file-queries.ts";
import { examineStrayServer } from "./examination.ts";
import { isStandby } from "./files.ts";
import { type Holder, holderOf } from "./lock-files.ts";
import type { Ctx } from "./parameters.ts";
import { userFiles } from "./user-files.ts";

/** In an immediate shutdown, a postmaster kills its processes after this time. */
const IMMEDIATE_MS = 5_000;

/** The process in postmaster.pid, while the instance has no server. */
async function lockHolder(ctx: Ctx): Promise<Holder | "nobody"> {
  const { dataDirectory } = ctx.params;
  // A stop must succeed on an unreadable disk.
  const text = await ctx.fs.readText(`${dataDirectory}/postmaster.pid`).catch(() => undefined);
  // A negative pid is a single-user server: it has no clients, and pg_ctl cannot stop it.
  const [pid] = /^\d+/.exec(text ?? "") ?? [];
  return pid === undefined ? "nobody" : await holderOf(ctx, pid);
}

/** The pids of all server processes on this data. Those of a killed postmaster can outlive it, and still write. */
async function serverProcesses(ctx: Ctx): Promise<string[]> {
  const { dataDirectory, user } = ctx.params;
  const found = await ctx.run("pgrep", ["-x", "-u", user, "postgres|postmaster"]).catch(() => undefined);
  const pids = found?.stdout.match(/\d+/g) ?? [];
  if (pids.length === 0) return [];

  const paths = [dataDirectory, ...pids.map((pid) => `/proc/${pid}/cwd`)];
  const identities = await forEachPath(paths, (path) => identityOf(userFiles(ctx), path));
  const data = identities.get(dataDirectory);
  return pids.filter((pid) => data !== undefined && identities.get(`/proc/${pid}/cwd`) === data);
}

export async function hasStrayServer(ctx: Ctx): Promise<boolean> {
  const holder = await lockHolder(ctx);
  return holder === "server" || (holder !== "nobody" && (await serverProcesses(ctx)).length > 0);
}

export async function strayCheck(ctx: Ctx) {
  if (!(await hasStrayServer(ctx))) return undefined;
  return { reason: `A server runs on ${ctx.params.dataDirectory}.`, isPromoted: !(await isStandby(ctx)) };
}

async function requestShutdown({ params, run }: Ctx, mode: string, timeoutMs: number): Promise<void> {
  const args = ["stop", "-D", params.dataDirectory, "-m", mode, "-t", `${Math.max(1, Math.floor(timeoutMs / 1_000))}`];
  await run(`${params.binaries}/pg_ctl`, args, { user: params.user, allowFailure: true });
}

/** Frees the data directory for the next server. Rejects unless every process of a stray one exits. */
export async function stopStrayServer(ctx: Ctx, graceMs: number): Promise<void> {
  const { dataDirectory, user } = ctx.params;
  const holder = await lockHolder(ctx);
  if (holder === "nobody") return;

  if (holder === "server") {
    ctx.log.warn(`Stopping a server on ${dataDirectory} that the cluster has not started.`);
    // Note what it may have written, now that it runs (`true`), and again below once it has exited.
    await examineStrayServer(ctx, true);
    await requestShutdown(ctx, "fast", graceMs);
    if ((await lockHolder(ctx)) === "server") await requestShutdown(ctx, "immediate", gracePeriodMs(ctx, IMMEDIATE_MS));
  }

  const isGone = await pollUntil(ctx, { interval: backoff(10, 500), timeoutMs: gracePeriodMs(ctx) }, async () => {
    const pids = await serverProcesses(ctx);
    if (pids.length > 0) await ctx.run("kill", ["-KILL", ...pids], { user, allowFailure: true });
    return pids.length === 0 && (await lockHolder(ctx)) !== "server";
  });
  if (!isGone)
    throw new AgentError("generic", `A server on ${dataDirectory} does not exit. Check whether its storage hangs.`);
  if (holder === "server") await examineStrayServer(ctx, false);
}

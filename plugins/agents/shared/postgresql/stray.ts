// Detects and stops a server on this data that the cluster did not start, such as the distribution's unit. It could
// accept writes beside the primary.

import type { Ctx } from "./parameters.ts";

/**
 * The process in postmaster.pid, while the instance has no server. `reused`: another process has the pid of a crashed
 * server.
 */
async function lockHolder({ fs, params, run }: Ctx): Promise<"server" | "reused" | "nobody"> {
  const { dataDirectory, user } = params;
  // A stop must succeed on an unreadable disk.
  const text = await fs.readText(`${dataDirectory}/postmaster.pid`).catch(() => undefined);
  // A negative pid is a single-user server: it has no clients, and pg_ctl cannot stop it.
  const [pid] = /^\d+/.exec(text ?? "") ?? [];
  if (pid === undefined) return "nobody";
  // A server's working directory is its data directory.
  const args = ["-L", "-c", "%d:%i", `/proc/${pid}/cwd`, dataDirectory];
  const { code, stdout } = await run("stat", args, { user, allowFailure: true });
  const [directory, data] = stdout.split("\n");
  return code !== 0 ? "nobody" : directory === data ? "server" : "reused";
}

export async function hasStrayServer(ctx: Ctx): Promise<boolean> {
  return (await lockHolder(ctx)) === "server";
}

/** Frees the data directory for the next server. Rejects if a stray one does not exit. */
export async function stopStrayServer(ctx: Ctx, graceMs: number): Promise<void> {
  const { binaries, dataDirectory, user } = ctx.params;
  const holder = await lockHolder(ctx);
  // PostgreSQL refuses to start while any process of its user has that pid.
  if (holder === "reused") await ctx.run("rm", ["-f", `${dataDirectory}/postmaster.pid`], { user, allowFailure: true });
  if (holder !== "server") return;
  ctx.log.warn(`Stopping a server on ${dataDirectory} that the cluster has not started.`);
  const stop = (mode: string, allowFailure: boolean) => {
    const args = ["stop", "-D", dataDirectory, "-m", mode, "-t", `${Math.max(1, Math.floor(graceMs / 1_000))}`];
    return ctx.run(`${binaries}/pg_ctl`, args, { user, allowFailure });
  };
  await stop("fast", true);
  if (await hasStrayServer(ctx)) await stop("immediate", false);
}

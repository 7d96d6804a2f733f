// A server on this data that the cluster has not started, such as that of the distribution's unit. It may take writes beside the primary.

import type { Ctx } from "./parameters.ts";

/** What postmaster.pid names while the instance has no server of its own. `reused`: another process has the pid of a server that crashed. */
async function lockHolder({ fs, params, run }: Ctx): Promise<"server" | "reused" | "nobody"> {
  const { dataDirectory, user } = params;
  // A stop has to succeed on a disk that cannot be read.
  const text = await fs.readText(`${dataDirectory}/postmaster.pid`).catch(() => undefined);
  // A negative pid is a single-user server: it has no clients, and pg_ctl cannot stop it.
  const [pid] = /^\d+/.exec(text ?? "") ?? [];
  if (pid === undefined) return "nobody";
  // A server works in its data directory.
  const words = ["-L", "-c", "%d:%i", `/proc/${pid}/cwd`, dataDirectory];
  const { code, stdout } = await run("stat", words, { user, allowFailure: true });
  const [directory, data] = stdout.split("\n");
  return code !== 0 ? "nobody" : directory === data ? "server" : "reused";
}

export async function hasStrayServer(ctx: Ctx): Promise<boolean> {
  return (await lockHolder(ctx)) === "server";
}

/** Leaves the data directory to the next server. Rejects if a stray one does not end. */
export async function endStrayServer(ctx: Ctx, graceMs: number): Promise<void> {
  const { binaries, dataDirectory, user } = ctx.params;
  const holder = await lockHolder(ctx);
  // PostgreSQL refuses to start while any process of its user has that pid.
  if (holder === "reused") await ctx.run("rm", ["-f", `${dataDirectory}/postmaster.pid`], { user, allowFailure: true });
  if (holder !== "server") return;
  ctx.log.warn(`Stopping a server on ${dataDirectory} that the cluster has not started.`);
  const stop = (mode: string, allowFailure: boolean) => {
    const words = ["stop", "-D", dataDirectory, "-m", mode, "-t", `${Math.max(1, Math.floor(graceMs / 1_000))}`];
    return ctx.run(`${binaries}/pg_ctl`, words, { user, allowFailure });
  };
  await stop("fast", true);
  if (await hasStrayServer(ctx)) await stop("immediate", false);
}

// Detects and stops a Redis server that the cluster did not start, such as the distribution's unit. It could accept
// writes beside the primary.

import { AgentError, pollUntil } from "systole/sdk";
import { READ_BACKOFF } from "../replication/peers.ts";
import type { Ctx } from "./parameters.ts";
import { hasBeenMember, infoValue, withServer } from "./server.ts";

/** A process that survives SIGKILL for this long is stuck in the kernel. */
const KILL_TIMEOUT_MS = 5_000;
/** Counts only the time in which the server answers. It does not while it saves. */
const GRACE_MS = 10_000;

/** Valid only while the instance has no server of its own. */
export async function respondingServer(ctx: Ctx): Promise<{ pid: string; configuration: string } | undefined> {
  const info = await withServer(ctx, (redis) => redis.call("INFO")).catch(() => undefined);
  if (info === undefined) return undefined;
  return { pid: infoValue(info, "process_id"), configuration: infoValue(info, "config_file") };
}

/**
 * The pid of a stray server. One with another configuration file, or on a node that never replicated, does not belong
 * to this resource.
 */
export async function strayServer(ctx: Ctx): Promise<string | undefined> {
  const server = (await hasBeenMember(ctx)) ? await respondingServer(ctx) : undefined;
  return server?.configuration === ctx.params.configuration ? server.pid : undefined;
}

/** The agent would mistake that server's replies for those of its own. */
export async function refuseHeldPort(ctx: Ctx): Promise<void> {
  const server = await respondingServer(ctx);
  if (server === undefined) return;
  const what = `a server that the cluster has not started (pid ${server.pid}) holds port ${ctx.params.port}`;
  throw new AgentError("generic", `Redis was not started: ${what}. Stop it, and disable its unit.`);
}

/** Rejects if a stray server does not exit. */
export async function stopStrayServer(ctx: Ctx): Promise<void> {
  const pid = await strayServer(ctx);
  if (pid === undefined) return;
  const { user, killAfter = GRACE_MS } = ctx.params;
  ctx.log.warn(`Stopping a Redis server (pid ${pid}) that the cluster has not started.`);
  const isGone = async (): Promise<boolean> => (await strayServer(ctx)) === undefined;
  // The pid is only the server's claim, so signals are sent without root privileges. SHUTDOWN also stops another user's
  // server, unless it is renamed.
  const { code } = await ctx.run("kill", ["-TERM", pid], { user, allowFailure: true });
  if (code !== 0) await withServer(ctx, (redis) => redis.attempt("SHUTDOWN")).catch(() => undefined);
  if (await pollUntil(ctx, { interval: READ_BACKOFF, timeoutMs: killAfter }, isGone)) return;
  await ctx.run("kill", ["-KILL", pid], { user, allowFailure: true });
  if (!(await pollUntil(ctx, { interval: READ_BACKOFF, timeoutMs: KILL_TIMEOUT_MS }, isGone)))
    throw new AgentError(
      "generic",
      `The Redis server that the cluster has not started (pid ${pid}) does not terminate.`,
    );
}

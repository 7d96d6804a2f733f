// Detects and stops a Redis server that the cluster did not start, such as the distribution's unit. It could accept
// writes beside the primary. All this is valid only while the instance has no server of its own.
//
// A "copy" here is a process that resembles the instance's daemon (`findCopies` of the SDK). A node "has been a member"
// if its server has ever been this resource's primary, or has streamed from it.

import {
  AgentError,
  type DaemonCopy,
  findCopies,
  gracePeriodMs,
  inspectProcess,
  isStoppableCopy,
  type PreflightResult,
  stopCopy,
  terminateProcess,
} from "systole/sdk";
import { type Connection, isNotListening, Unavailable } from "./client.ts";
import { examineStrayServer, recordStop } from "./examination.ts";
import type { Ctx } from "./parameters.ts";
import { recordPersistence } from "./persistence.ts";
import { hasBeenMember, infoValue, isAlive, read, serverArguments, withServer, withServerBriefly } from "./server.ts";

const REMEDY = "Stop it, and disable its unit.";

/**
 * The process on the agent's port. `isStray`: it is this resource's server, which the agent may stop. An unrelated
 * server must never be stopped, so that takes proof:
 *
 * - If it answers INFO, it must name this resource's configuration file and the pid that holds the port. On a node that
 *   has never been a member, it must also have been started outside Systole, and not by another resource.
 * - If it does not answer, its process must be a proven copy that Systole has not started, and the node must have been
 *   a member. A server that rejects the agent's login is taken for someone else's.
 */
async function portHolder(ctx: Ctx): Promise<{ readonly copy: DaemonCopy; readonly isStray: boolean } | undefined> {
  const { program, port, configuration } = ctx.params;
  const answer = await withServerBriefly(ctx, (redis) => redis.call("INFO")).catch((error: unknown) => error);
  if (isNotListening(answer)) return undefined;

  const copies = await findCopies(ctx, program, serverArguments(ctx), [{ protocol: "tcp", host: "127.0.0.1", port }]);
  const copy = copies.find(({ addresses }) => addresses.length > 0);
  if (copy === undefined) return undefined;
  // In another mount namespace, or with further configuration files, the path of the configuration proves nothing.
  if (copy.doubt !== undefined) return { copy, isStray: false };

  const isMember = await hasBeenMember(ctx);
  if (typeof answer !== "string") {
    const hasOtherLogin = answer instanceof Unavailable && answer.kind === "login";
    return { copy, isStray: isMember && !hasOtherLogin && isStoppableCopy(copy) };
  }

  // In a container, the server has another pid, and the same path is another file.
  const isSame =
    infoValue(answer, "config_file") === configuration && infoValue(answer, "process_id") === `${copy.identity?.pid}`;
  return { copy, isStray: isSame && (isMember || copy.startedBy === "other") };
}

export async function strayServer(ctx: Ctx): Promise<DaemonCopy | undefined> {
  // If the resource may not run on this node, and has never replicated here, any server here is someone else's.
  if (ctx.placement?.isExcluded && !(await hasBeenMember(ctx))) return undefined;

  const holder = await portHolder(ctx);
  return holder?.isStray ? holder.copy : undefined;
}

/** In maintenance, this finds the instance's own server too. */
export async function strayCheck(ctx: Ctx) {
  const pid = ((await isAlive(ctx)) ? await ctx.daemon.adopt() : await strayServer(ctx))?.identity?.pid;
  if (pid === undefined) return undefined;

  const reason = `A server (pid ${pid}) listens on port ${ctx.params.port}.`;
  const info = await withServerBriefly(ctx, (redis) => redis.call("INFO", "replication")).catch(() => undefined);
  return info === undefined ? reason : { reason, isPromoted: infoValue(info, "role") === "master" };
}

/** Checks that the port is free. The agent would mistake another server's replies for those of its own. */
export async function checkPort(ctx: Ctx): Promise<PreflightResult> {
  const holder = await portHolder(ctx);
  if (holder === undefined) return "ready";

  const pid = holder.copy.identity?.pid ?? "unknown";
  return { notReady: `Another server (pid ${pid}) holds port ${ctx.params.port}. ${REMEDY}`, cause: "local" };
}

/** Stops a stray server, after saving any writes that only it may have. Rejects unless all its threads exit. */
export async function stopStrayServer(ctx: Ctx): Promise<void> {
  const copy = await strayServer(ctx);
  if (copy?.identity === undefined) return;
  const { identity, unit = "" } = copy;
  const { killAfter } = ctx.params;
  ctx.log.warn(`Stopping a Redis server (pid ${identity.pid}) that the cluster has not started.`);

  const reserveMs = ctx.remainingMs() / 2;
  const save = async (redis: Connection): Promise<void> => {
    // Its memory may hold the only copy of its writes. So save if it may have writes that the cluster does not know, or
    // if its data has never been replicated.
    if (!(await examineStrayServer(ctx, redis)) && (await hasBeenMember(ctx))) return;
    await redis.call("SAVE");
    await recordPersistence(ctx, redis, await read(redis));
  };
  // A server that does not answer promptly is waited for only if its data has never been replicated. Saving may take
  // half of the remaining time; the rest is for the stop.
  const pingReply = await withServerBriefly(ctx, (redis) => redis.call("PING")).catch(() => undefined);
  if (pingReply !== undefined || !(await hasBeenMember(ctx)))
    await withServer(ctx, save, () => ctx.remainingMs() - reserveMs).catch((error: unknown) =>
      ctx.log.warn(String(error)),
    );

  // Stop its unit too, or systemd would restart it.
  if (/^(redis|valkey)/.test(unit)) await ctx.run("systemctl", ["stop", "--no-block", unit], { allowFailure: true });

  if (isStoppableCopy(copy)) await stopCopy(ctx, identity, killAfter === undefined ? {} : { graceMs: killAfter });
  else {
    // The process is not recognisable as a copy, such as another build. Only its reply to INFO has identified it.
    const live = await inspectProcess(ctx, identity.pid);
    if (live?.identity.startTicks === identity.startTicks)
      await terminateProcess(ctx, live, gracePeriodMs(ctx, killAfter));
  }

  if ((await strayServer(ctx)) !== undefined)
    throw new AgentError("generic", `Something outside the cluster restarts Redis. ${REMEDY}`);
  // The time of the stop lets the next start detect later changes to the files (examination.ts). It is not recorded for
  // a server that has not answered, whose files may hold anything.
  if (pingReply !== undefined) await recordStop(ctx).catch(() => undefined);
}

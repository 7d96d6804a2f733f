// Finds out what has happened to a Redis copy outside the cluster's control. Its data does not show foreign writes, so
// the evidence is a running server's statistics, or the times of its files. The result is noted as the copy's
// provenance (shared/replication/provenance.ts).

import { noteNoServer } from "../shared/replication/primary.ts";
import {
  hasRegressed,
  noteNoPrimary,
  noteRunningPrimary,
  noteUnknownWrites,
  provenanceOf,
  setProvenance,
  wasUnmanaged,
} from "../shared/replication/provenance.ts";
import { readRecord } from "../shared/replication/record.ts";
import type { Connection } from "./client.ts";
import { dataFiles, readConfiguration } from "./configuration.ts";
import { modifiedSeconds } from "./files.ts";
import type { Ctx } from "./parameters.ts";
import { hasBeenMember, ownPosition, read } from "./server.ts";

/** State key: when the cluster stopped the last server, in seconds. Absent while one runs, and after a crash. */
const STOPPED_AT = "stopped-at";
/** The commands of agents, monitoring and replicas. Any other may come from a client that writes. */
const ADMINISTRATIVE =
  /^(auth|bgsave|client|command|config|dbsize|echo|function\|list|hello|info|lastsave|latency|memory|ping|psync|quit|replconf|role|save|select|slowlog|time)\b/;

export async function recordStop({ state }: Ctx): Promise<void> {
  await state.set(STOPPED_AT, `${Math.ceil(Date.now() / 1_000)}`);
}

/** Bars the copy from elections. It never replaces `written`, the graver note that the copy has writes of its own. */
async function noteUnexplained(ctx: Ctx): Promise<void> {
  if ((await provenanceOf(ctx)) !== "written") await setProvenance(ctx, "unexplained");
}

/** Called before a start: notes files that were written after the cluster had stopped their server. */
export async function examineFiles(ctx: Ctx): Promise<void> {
  const stoppedAt = await ctx.state.get(STOPPED_AT);
  if (stoppedAt === undefined) return;

  const { snapshot, appendDirectory, singleFile } = dataFiles(await readConfiguration(ctx, ctx.params.configuration));
  if ((await modifiedSeconds(ctx, snapshot, appendDirectory, singleFile)) > Number(stoppedAt))
    await noteUnexplained(ctx);
  await ctx.state.remove(STOPPED_AT);
}

/**
 * Called when no server runs. A replica that has ended during a maintenance, without a stop by the cluster, may have
 * been a primary before that, so its copy is barred from elections.
 */
export async function examineAbsence(ctx: Ctx): Promise<void> {
  await noteNoServer(ctx);
  if (!wasUnmanaged(ctx) || (await ctx.state.get(STOPPED_AT)) !== undefined || !(await hasBeenMember(ctx))) return;
  if ((await readRecord(ctx.record))?.primary !== ctx.node) await noteUnexplained(ctx);
}

async function hasServedClients(redis: Connection): Promise<boolean> {
  const commands = [...(await redis.call("INFO", "commandstats")).matchAll(/^cmdstat_(\S+):calls=[1-9]/gm)];
  return commands.some(([, name = ""]) => !ADMINISTRATIVE.test(name));
}

/** For a server that the cluster has not started. Resolves with whether it may have unknown writes. */
export async function examineStrayServer(ctx: Ctx, redis: Connection): Promise<boolean> {
  const reading = await read(redis);
  const record = await readRecord(ctx.record);
  const position = await ownPosition(ctx, reading);
  if (!reading.isPrimary || record === undefined || position?.database !== record.database) {
    await noteNoPrimary(ctx);
    return false;
  }

  // Enter this node among those that ran a primary during the maintenance.
  if (wasUnmanaged(ctx)) await noteRunningPrimary(ctx, true);
  // The record's own primary has unknown writes only if it was started from older data.
  const isWritten = record.primary === ctx.node ? await hasRegressed(ctx, position) : await hasServedClients(redis);
  if (isWritten) await noteUnknownWrites(ctx);
  return isWritten;
}

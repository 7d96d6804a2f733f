// Checks and prepares a planned switchover, on the primary.

import { matchesSchema, parseJson, pollUntil, type Switchover, Type } from "systole/sdk";
import { FULL_BELOW_BYTES } from "../../shared/disks.ts";
import { type Measurement, switchoverProblem } from "../../shared/replication/measurement.ts";
import { readPeers } from "../../shared/replication/peers.ts";
import { currentBacklog } from "../archive/backlog.ts";
import { freeBytes } from "../files.ts";
import { diskVeto } from "../health/disks.ts";
import type { Ctx } from "../parameters.ts";
import { measurePrimary } from "../primary.ts";
import { type Reading, read } from "../reading.ts";
import { CHECKPOINT, replicationLoginError, SEGMENTS, sql } from "../session.ts";
import { synchronousMode } from "../synchronous.ts";
import { startOf } from "../wal.ts";

/** What a standby holds: its oldest WAL segment, without the timeline, and its usable copies of logical slots. */
const Holdings = Type.Object({ oldest: Type.String(), slots: Type.Array(Type.String()) });
const HOLDINGS = `SELECT json_build_object('oldest', (SELECT min(right(name, 16) COLLATE "C") FROM ${SEGMENTS}),
'slots', (SELECT coalesce(json_agg(slot_name), '[]') FROM pg_replication_slots s
  WHERE to_jsonb(s) ->> 'synced' = 'true' AND NOT temporary AND to_jsonb(s) ->> 'invalidation_reason' IS NULL))`;
const TERMINATION = { interval: 20, timeoutMs: 200 };

/** Flushes data while clients are still served, to shorten the shutdown. It only saves time, so it may fail. */
async function checkpoint(ctx: Ctx): Promise<void> {
  // On a full disk it would crash the server.
  if ((await freeBytes(ctx)) < FULL_BELOW_BYTES) return;
  await sql(ctx, CHECKPOINT).catch((error: unknown) =>
    ctx.log.warn(`The checkpoint before the switchover has not finished: ${String(error)}`),
  );
}

/**
 * Terminates the WAL senders of these standbys. A shutdown waits for every connected standby, even an unreachable one.
 */
async function disconnect(ctx: Ctx, applications: readonly string[]): Promise<void> {
  const names = applications.map((name) => `'${name}'`).join(", ");
  const terminate = `SELECT pg_terminate_backend(pid) FROM pg_stat_replication WHERE application_name IN (${names})`;
  // With a full socket, a sender blocks while it reports the first request to its standby.
  await pollUntil(ctx, TERMINATION, async () => (await sql(ctx, terminate)) === "");
}

async function nodeNames({ cluster }: Ctx): Promise<string[]> {
  return (await cluster.nodes()).map(({ name }) => name);
}

/** Disconnects the standbys that have not caught up, if another has. They can get the rest from the new primary. */
async function disconnectSilentStandbys(ctx: Ctx, { last, caughtUp }: Measurement): Promise<void> {
  const nodes = await nodeNames(ctx);
  const silent = nodes.filter((node) => !caughtUp.includes(node) && last.links.some((link) => link.node === node));
  if (silent.length > 0 && nodes.some((node) => caughtUp.includes(node))) await disconnect(ctx, silent);
}

/** Disconnects the standbys that would delay the shutdown of a demotion. `isCutOff`: none is reachable. */
export async function releaseSenders(ctx: Ctx, isCutOff: boolean): Promise<void> {
  if (isCutOff) await disconnect(ctx, await nodeNames(ctx));
  else await disconnectSilentStandbys(ctx, await measurePrimary(ctx, await read(ctx)));
}

/** Why the target would have too few standbys. */
async function replicationProblem(ctx: Ctx, reading: Reading, { last }: Measurement, target: string) {
  const error = await replicationLoginError(ctx, target);
  if (error !== undefined)
    return `${ctx.node} could not replicate from ${target}. Check listen_addresses, .pgpass and pg_hba.conf: ${error}`;

  const isLinked = (node: string): boolean => last.links.some((link) => link.node === node);
  const others = (await readPeers(ctx)).filter(({ node }) => node !== target && isLinked(node));
  const standbys = [ctx.node, ...others.filter(({ notice }) => !notice?.refusedBy?.includes(target))];
  const needed = synchronousMode(ctx, reading) === "preferred" ? 0 : last.acks;
  if (standbys.length >= needed) return undefined;
  return `Commits on ${target} would wait, because too few synchronous standbys would be left.`;
}

/** Why the WAL archive or a logical slot would lose data if `target` took over. */
async function holdingsProblem(ctx: Ctx, reading: Reading, target: string): Promise<string | undefined> {
  const { archiver, failoverSlots } = reading;
  if (archiver === undefined && failoverSlots.length === 0) return undefined;
  const holdings = parseJson(await sql(ctx, HOLDINGS, target));
  if (!matchesSchema(Holdings, holdings)) return `${target} sent an unexpected response.`;

  const lost = failoverSlots.find(({ name }) => !holdings.slots.includes(name));
  if (lost !== undefined)
    return `${target} has no copy of the logical slot ${lost.name} yet. It gets one once the slot's consumer has advanced.`;

  const backlog = archiver && (await currentBacklog(ctx, reading, archiver));
  if (archiver && backlog && backlog.offset < startOf(holdings.oldest, archiver.segmentBytes))
    return `${target} lacks WAL that is not archived yet, so the archive would have a gap. Wait for the archiver.`;
  return undefined;
}

/**
 * Why the role must not move to `target`: a hung disk, lag, too few standbys afterwards, or a loss for the archive or a
 * logical slot. Unless this is a preview, it also prepares a quick shutdown, with a checkpoint and by disconnecting
 * lagging standbys.
 */
export async function vetoSwitchover(ctx: Ctx, { target, isPreview }: Switchover): Promise<string | undefined> {
  const hung = await diskVeto(ctx, target);
  if (hung !== undefined) return hung;

  // A restart in place hands nothing over.
  if (target === ctx.node) return undefined;
  // A notification would come too late for these preparations: the virtual IP stops first.
  if (!isPreview && target !== undefined) await checkpoint(ctx);

  const reading = await read(ctx);
  const measurement = await measurePrimary(ctx, reading);
  const lag = await switchoverProblem(ctx, measurement, target);
  if (lag !== undefined || target === undefined) return lag;

  const problem =
    (await replicationProblem(ctx, reading, measurement, target)) ?? (await holdingsProblem(ctx, reading, target));
  if (!isPreview && problem === undefined) await disconnectSilentStandbys(ctx, measurement);
  return problem;
}

// Promotes, monitors and shuts down a PostgreSQL primary.

import { AgentError, type ResourceReport, type ResourceState } from "systole/sdk";
import { claimPrimary, SCORES } from "../replication/election.ts";
import { recordHighWater } from "../replication/follower.ts";
import { publish, publishGeneration } from "../replication/peers.ts";
import { closeRecord, type Measurement, measure, recordCaughtUp, supervise } from "../replication/primary.ts";
import { nodeSet, readRecord, updateRecord } from "../replication/record.ts";
import { freeBytes, hasData, historyOf, readControl } from "./files.ts";
import { clearManualPromotion } from "./manual-promotion.ts";
import type { Ctx } from "./parameters.ts";
import { isRestored, trustData } from "./restored.ts";
import { acksOf, CHECKPOINT, isStandby, positionOf, type Reading, read, sampleOf, sql, stopServer } from "./server.ts";
import { reconfigure, synchronousSettings } from "./settings.ts";
import { dropSlotsBeyond, slotsSql } from "./upstream.ts";

/** WAL that slots may retain for absent standbys, unless `max_slot_wal_keep_size` is set. */
const SLOT_WAL_BOUND = "4GB";
const FULL_BELOW_BYTES = 1024 * 1024;
const POLL_MS = 10;
const WAKE_AFTER_MS = 5 * POLL_MS;
const LAST_HISTORY_FILE = `SELECT coalesce(max(left(name, 8)), '0') FROM pg_ls_dir('pg_wal') name WHERE name ~ '^[0-9A-F]{8}.history$'`;
/** No row until recovery has ended. */
const NEW_TIMELINE = `SELECT pg_last_wal_replay_lsn() - '0/0', left(pg_walfile_name(pg_current_wal_lsn()), 8) WHERE NOT pg_is_in_recovery()`;

function waitsFor({ params }: Ctx, inSync: readonly string[]): boolean {
  return params.synchronous === "on" || (params.synchronous === "preferred" && inSync.length > 0);
}

async function applySettings(ctx: Ctx, reading: Reading, inSync: readonly string[]): Promise<void> {
  const bound = reading.isSlotWalUnbounded ? { max_slot_wal_keep_size: SLOT_WAL_BOUND } : {};
  await reconfigure(ctx, { ...bound, ...(await synchronousSettings(ctx, waitsFor(ctx, inSync))) });
}

export async function measurePrimary(ctx: Ctx, reading: Reading): Promise<Measurement> {
  return await measure(ctx, sampleOf(reading), async () => sampleOf(await read(ctx)));
}

/** An absent standby must not fill the primary's disk. It gets a full copy instead. */
async function releaseWal(ctx: Ctx, { heldBytes }: Reading): Promise<void> {
  if (heldBytes === 0) return;
  const roomBytes = await freeBytes(ctx, [`${ctx.params.dataDirectory}/pg_wal`]);
  if (heldBytes <= roomBytes) return;
  ctx.log.warn(
    `Dropping the slot of an absent standby: it holds ${heldBytes} bytes of WAL, and ${roomBytes} are free.`,
  );
  await sql(ctx, dropSlotsBeyond(roomBytes)).catch((error: unknown) => ctx.log.warn(`It stays: ${String(error)}`));
}

export async function monitorPrimary(ctx: Ctx, reading: Reading): Promise<ResourceReport | ResourceState> {
  const mayWait = (inSync: readonly string[]) => ctx.params.synchronous === undefined || waitsFor(ctx, inSync);
  const { report, record } = await supervise(ctx, await measurePrimary(ctx, reading), mayWait);
  if (record?.primary !== ctx.node) return report;
  await clearManualPromotion(ctx);
  await releaseWal(ctx, reading);
  if ((await freeBytes(ctx)) < FULL_BELOW_BYTES) {
    const problem = `The disk of ${ctx.params.dataDirectory} is full`;
    return record.inSync.length > 0 ? { failed: problem } : { ...report, degraded: `${problem}. Make room.` };
  }
  // Commits may stop waiting only after the record says so.
  await applySettings(ctx, reading, record.inSync);
  await recordHighWater(ctx, { ...positionOf(reading), offset: reading.applied });
  return report;
}

/** Resolves with the new timeline and its start offset. */
async function untilPromoted(ctx: Ctx): Promise<{ readonly fork: number; readonly timeline: string }> {
  for (let waitedMs = 0; ; waitedMs += POLL_MS) {
    // A standby whose connection has just failed sleeps out wal_retrieve_retry_interval, even after it has seen the request.
    if (waitedMs === WAKE_AFTER_MS) await ctx.daemon.signal("SIGHUP");
    const [fork, timeline] = (await isStandby(ctx)) ? [] : (await sql(ctx, NEW_TIMELINE)).split("|");
    if (timeline !== undefined) return { fork: Number(fork), timeline };
    await ctx.sleep(POLL_MS);
  }
}

/** Promotes a standby that has read all of its WAL. */
export async function promote(ctx: Ctx, reading: Reading): Promise<void> {
  const { dataDirectory, user } = ctx.params;
  await applySettings(ctx, reading, []);
  const known = Math.max(
    ...[await sql(ctx, LAST_HISTORY_FILE), reading.history].map((one) => Number.parseInt(one, 16)),
  );
  const nextHistory = (used = "0"): string => historyOf(Math.max(known, Number.parseInt(used, 16)) + 1);
  const { synchronous } = ctx.params;
  const acks = synchronous === undefined ? acksOf(reading.standbyNames) : Number(waitsFor(ctx, []));
  const last = await readRecord(ctx.record);
  const { history, followers, inSync, term } = await claimPrimary(ctx, positionOf(reading), { nextHistory, acks });
  // PostgreSQL takes the first timeline without a history file. A failed primary may have used one that never arrived here.
  for (let used = known + 1; historyOf(used) < history; used += 1)
    await ctx.run("touch", [`${dataDirectory}/pg_wal/${historyOf(used)}.history`], { user });
  // Without its slot, the old primary would need a full copy after a few checkpoints.
  const expected = nodeSet([...followers, ...(last === undefined ? [] : [last.primary, ...last.followers])]);
  const slots = slotsSql(expected.filter((node) => node !== ctx.node));
  await sql(ctx, slots).catch((error: unknown) => ctx.log.warn(`Slots are missing: ${String(error)}`));
  await sql(ctx, "SELECT pg_promote(false)");
  // The standby may have received a partial record, so the fork can lie before the claimed position.
  const { fork, timeline } = await untilPromoted(ctx);
  await updateRecord(ctx.record, (record) => {
    if (record?.term !== term) throw new AgentError("generic", "Another node was promoted meanwhile.");
    return { ...record, history: timeline, floor: fork, parent: { history: reading.history, offset: fork } };
  });
  await clearManualPromotion(ctx);
  await recordCaughtUp(ctx, inSync);
  if (await isRestored(ctx)) await trustData(ctx);
  await publishGeneration(ctx, term, fork);
  await ctx.promotionScore(SCORES.primary);
  await publish(ctx, { role: "primary" });
}

/** Flushes data while clients are still served, to shorten the shutdown. It only saves time, so it may fail. */
export async function checkpoint(ctx: Ctx): Promise<void> {
  // On a full disk it would crash the server.
  if ((await freeBytes(ctx)) < FULL_BELOW_BYTES) return;
  await sql(ctx, CHECKPOINT).catch((error: unknown) =>
    ctx.log.warn(`The checkpoint before the switchover has not finished: ${String(error)}`),
  );
}

/** A shutdown waits for every connected standby, even an unreachable one. That one can get the rest from the new primary. */
export async function disconnectSilentStandbys(ctx: Ctx, { last, caughtUp }: Measurement): Promise<void> {
  const nodes = (await ctx.cluster.nodes()).map(({ name }) => name);
  const silent = nodes.filter((node) => !caughtUp.includes(node) && last.links.some((link) => link.node === node));
  if (silent.length === 0 || !nodes.some((node) => caughtUp.includes(node))) return;
  const names = silent.map((node) => `'${node}'`).join(", ");
  await sql(ctx, `SELECT pg_terminate_backend(pid) FROM pg_stat_replication WHERE application_name IN (${names})`);
}

/** Stops the server. After a clean shutdown of the primary, its successor must have its last checkpoint. */
export async function shutDown(ctx: Ctx): Promise<void> {
  // Without a running server the data may be from a backup, and says nothing about the end of the primary's WAL.
  const wasRunning = (await ctx.daemon.adopt()).identity !== undefined;
  await stopServer(ctx);
  try {
    if (!wasRunning || (await readRecord(ctx.record))?.primary !== ctx.node || !(await hasData(ctx))) return;
    const { isShutDown, checkpoint: last } = await readControl(ctx);
    if (isShutDown && !(await isStandby(ctx))) await closeRecord(ctx, last.history, last.offset + 1);
  } catch (error) {
    // The server has stopped, and a failed stop would fence the node.
    ctx.log.warn(`The end of the WAL is not known: ${String(error)}`);
  }
}

// Monitors and shuts down a PostgreSQL primary.

import type { ResourceReport, ResourceState } from "systole/sdk";
import { FULL_BELOW_BYTES } from "../shared/disks.ts";
import { type Measurement, measure } from "../shared/replication/measurement.ts";
import { closeRecord, supervise } from "../shared/replication/primary.ts";
import { recordHighWater } from "../shared/replication/provenance.ts";
import { type ReplicationRecord, readRecord } from "../shared/replication/record.ts";
import { currentBacklog, finalBacklog, inheritBacklog, superviseArchive } from "./archive/backlog.ts";
import { recordPrimaryStart } from "./examination.ts";
import { freeBytes, isStandby, readControl } from "./files.ts";
import { isServing } from "./jobs.ts";
import { raisedLimitsProblem } from "./limits.ts";
import type { Ctx } from "./parameters.ts";
import { confirmPromotion } from "./promotion.ts";
import { type Reading, read, replayedPosition, sampleOf } from "./reading.ts";
import { serverNotice } from "./server.ts";
import { sql } from "./session.ts";
import { configure, isConfigured, reconfigure } from "./settings.ts";
import { standbySenders, stopServer } from "./shutdown.ts";
import { dropSlotsBeyondSql, dropSlotsSql, orphanedSlots } from "./slots.ts";
import { idleSettings, synchronousMode, synchronousSettings, waitsFor } from "./synchronous.ts";
import { recordForks, withAncestors } from "./timelines.ts";

/**
 * WAL that a slot may retain for an absent standby, unless `max_slot_wal_keep_size` is set. That setting would also
 * bind the slots of backups.
 */
const MAX_HELD_BYTES = 4 * 1024 ** 3;
const CONFIRMATION_MS = 100;

/**
 * Measures how far the standbys have caught up. A consumer of WAL outside the cluster may confirm only every few
 * seconds, so it counts only if commits wait for it.
 */
export async function measurePrimary(ctx: Ctx, reading: Reading): Promise<Measurement> {
  const nodes = (await ctx.cluster.nodes()).map(({ name }) => name);
  const sample = (now: Reading) =>
    sampleOf({ ...now, links: now.links.filter((link) => link.isAcknowledging || nodes.includes(link.node)) });
  return await measure(ctx, sample(reading), async () => sample(await read(ctx)));
}

/**
 * Drops the slots of absent standbys before their WAL fills the primary's disk. Such a standby gets a full copy
 * instead.
 */
async function releaseWal(ctx: Ctx, { heldBytes, hasSlotLimit }: Reading): Promise<void> {
  if (heldBytes === 0) return;
  const roomBytes = await freeBytes(ctx, [`${ctx.params.dataDirectory}/pg_wal`]);
  const limitBytes = hasSlotLimit ? roomBytes : Math.min(roomBytes, MAX_HELD_BYTES);
  if (heldBytes <= limitBytes) return;

  ctx.log.warn(
    `Dropping the slot of an absent standby: it holds ${heldBytes} bytes of WAL, and ${roomBytes} are free.`,
  );
  await sql(ctx, dropSlotsBeyondSql(limitBytes)).catch((error: unknown) => ctx.log.warn(`It stays: ${String(error)}`));
}

async function dropOrphanedSlots(ctx: Ctx, { slots }: Reading): Promise<void> {
  if (slots.every(({ isActive }) => isActive)) return;
  const standbys = (await ctx.cluster.nodes()).map(({ name }) => name).filter((name) => name !== ctx.node);
  const orphans = orphanedSlots(slots, standbys);
  if (orphans.length === 0) return;

  ctx.log.info(`Dropping slots that belong to no standby: ${orphans.join(", ")}.`);
  await sql(ctx, dropSlotsSql(orphans)).catch((error: unknown) => ctx.log.warn(`They stay: ${String(error)}`));
}

/** After a promotion by hand, takes over the WAL that the last primary has not archived. */
async function takeOverBacklog(ctx: Ctx, reading: Reading, last: ReplicationRecord): Promise<void> {
  const fork = (await withAncestors(ctx, replayedPosition(reading))).ancestors?.at(-1);
  if (fork !== undefined) await inheritBacklog(ctx, { ...reading, applied: fork.offset }, last);
}

/** Sets whether commits wait for a standby. The failure to write that setting to a full disk is ignored. */
async function applySynchronous(ctx: Ctx, waits: boolean): Promise<void> {
  const settings = await synchronousSettings(ctx, waits);
  if (await isConfigured(ctx, settings)) return;

  try {
    await reconfigure(ctx, settings);
    // A failover can rely on the waiting only from the position at which a monitor has first seen it.
    await ctx.schedule.recheck(CONFIRMATION_MS);
  } catch (error) {
    if ((await freeBytes(ctx)) >= FULL_BELOW_BYTES) throw error;
  }
}

export async function monitorPrimary(ctx: Ctx, reading: Reading): Promise<ResourceReport | ResourceState> {
  // The call that promoted it may have been interrupted.
  const claimed = await readRecord(ctx.record);
  if (claimed?.primary === ctx.node && claimed.isUnverified) await confirmPromotion(ctx, claimed);

  const mode = synchronousMode(ctx, reading);
  const mayWait = (hasReceiver: boolean) => mode === "manual" || waitsFor(mode, hasReceiver);
  const archive = reading.archiver ? { backlog: await currentBacklog(ctx, reading, reading.archiver) } : {};
  const notice = { ...archive, ...(await serverNotice(ctx)) };
  const { report, record, hasReceiver } = await supervise(ctx, await measurePrimary(ctx, reading), { mayWait, notice });
  if (record?.primary !== ctx.node || "failed" in report) return report;

  // The record named another node before `supervise`, so that has just adopted a promotion by hand.
  if (claimed !== undefined && claimed.primary !== ctx.node) await takeOverBacklog(ctx, reading, claimed);
  await recordPrimaryStart(ctx);
  await recordForks(ctx, reading);
  await dropOrphanedSlots(ctx, reading);
  await releaseWal(ctx, reading);

  // Commits may stop waiting only after the record says so.
  await applySynchronous(ctx, waitsFor(mode, hasReceiver));
  await recordHighWater(ctx, replayedPosition(reading));
  const problems = [report.degraded, await superviseArchive(ctx, reading), raisedLimitsProblem(ctx, reading)];
  const degraded = problems.filter((problem) => problem !== undefined).join(" ");
  return degraded === "" ? report : { ...report, degraded };
}

/**
 * Stops the server. After a clean shutdown of the primary, it records the last checkpoint, which the successor must
 * have. `isUrgent`: clients wait for the next primary.
 */
export async function shutDown(ctx: Ctx, isUrgent: boolean): Promise<void> {
  // Without a running server the data may be from a backup, and says nothing about the end of the primary's WAL.
  const wasServing = await isServing(ctx).catch(() => false);
  await stopServer(ctx, isUrgent, wasServing ? await standbySenders(ctx).catch(() => undefined) : undefined);
  try {
    if (!wasServing || (await readRecord(ctx.record))?.primary !== ctx.node || (await isStandby(ctx))) return;
    const control = await readControl(ctx);
    const { history, offset } = control.checkpoint;
    // `offset` is where the shutdown checkpoint begins. With `+ 1`, a successor must have that record too.
    if (control.isShutDown) await closeRecord(ctx, history, offset + 1, await finalBacklog(ctx, control));
    // After any other stop, the setting is the evidence that commits have waited (own-writes.ts).
    if (!isUrgent && (await readRecord(ctx.record))?.isClosed) await configure(ctx, await idleSettings(ctx));
  } catch (error) {
    // The server has stopped, and a failed stop would fence the node.
    ctx.log.warn(`The end of the WAL is not known: ${String(error)}`);
  }
}

// Reads from a data directory what has happened to it outside the cluster's control: whether it was restored from a
// backup, and whether it has run as a primary that the cluster did not make. The result is noted as the data's
// provenance (shared/replication/provenance.ts).

import { AgentError } from "systole/sdk";
import { closeRecord } from "../shared/replication/primary.ts";
import {
  hasRegressed,
  noteNoPrimary,
  noteRunningPrimary,
  noteUnknownWrites,
  provenanceOf,
  setProvenance,
  wasUnmanaged,
} from "../shared/replication/provenance.ts";
import { type ReplicationRecord, readRecord } from "../shared/replication/record.ts";
import { finalBacklog } from "./archive/backlog.ts";
import { type Control, hasData, hasFile, readControl } from "./files.ts";
import type { Ctx } from "./parameters.ts";
import { userFiles } from "./user-files.ts";

/** State key: inode and birth time of the control file. A restore replaces that file. */
const CONTROL_FILE = "control-file";
/** State key: the start of the cluster's last server, if that has become the primary. */
const PRIMARY_START = "primary-start";

/**
 * Identifies the last start of a server by the time of postmaster.opts. Every start rewrites that file, whoever causes
 * it.
 */
async function lastStart({ fs, params }: Ctx): Promise<string> {
  return `${(await fs.stat(`${params.dataDirectory}/postmaster.opts`))?.modifiedAtMs}`;
}

/** Called when the running server is the cluster's primary, or is about to be. */
export async function recordPrimaryStart(ctx: Ctx): Promise<void> {
  const start = await lastStart(ctx);
  if (start !== (await ctx.state.get(PRIMARY_START))) await ctx.state.set(PRIMARY_START, start);
}

/** Called when the cluster starts another server. */
export async function forgetPrimaryStart({ state }: Ctx): Promise<void> {
  await state.remove(PRIMARY_START);
}

/** Notes a control file that has been replaced. Resolves with its birth time, or 0 if the file system does not tell. */
async function checkControlFile(ctx: Ctx): Promise<number> {
  const path = `${ctx.params.dataDirectory}/global/pg_control`;
  const status = await userFiles(ctx).status(path, { followLinks: false });
  if (status === undefined) throw new AgentError("generic", `${path} does not exist.`);
  const bornSeconds = Math.floor(status.bornAtMs / 1_000);
  const identity = `${status.inode}:${bornSeconds}`;

  const known = await ctx.state.get(CONTROL_FILE);
  const isReplaced = known !== undefined && known !== identity;
  if (isReplaced && (await provenanceOf(ctx)) === undefined) await setProvenance(ctx, "unexplained");
  if (known !== identity) await ctx.state.set(CONTROL_FILE, identity);
  return 1_000 * bornSeconds;
}

/**
 * Clears the notes about changes outside the cluster. Called when the data is a new copy, or streams and has a position
 * that it must reach.
 */
export async function trustData(ctx: Ctx): Promise<void> {
  await checkControlFile(ctx);
  await forgetPrimaryStart(ctx);
  await setProvenance(ctx, undefined);
}

/**
 * Whether the data has run as a primary that the cluster did not promote. A restored backup has a primary's control
 * file too, but no server has written that file since the restore.
 */
async function hasRunAsOtherPrimary(ctx: Ctx, control: Control, restoredAtMs: number): Promise<boolean> {
  if (!control.isPrimary || control.writtenAtMs <= restoredAtMs || (await hasFile(ctx, "backup_label"))) return false;
  return (await ctx.state.get(PRIMARY_START)) !== (await lastStart(ctx));
}

/** A former primary that someone has started since may have taken writes, even if it is a standby now. */
async function checkForOtherStart(ctx: Ctx): Promise<void> {
  const start = await ctx.state.get(PRIMARY_START);
  if (start === undefined || start === (await lastStart(ctx))) return;
  if ((await provenanceOf(ctx)) === undefined) await setProvenance(ctx, "unexplained");
}

/**
 * Whether this is the data of the primary that the cluster's record names, as after a restart by hand. Its writes then
 * continue the recorded history, and compete with no other node's. While a promotion is unverified, its timeline is not
 * final, and is not compared.
 */
async function continuesRecord(ctx: Ctx, record: ReplicationRecord, control: Control): Promise<boolean> {
  const { database, checkpoint, isShutDown } = control;
  if (record.primary !== ctx.node || (await provenanceOf(ctx)) !== undefined) return false;
  if (record.isUnverified) return true;

  // Only the checkpoint of a shutdown is the end of the data.
  if (!isShutDown) return checkpoint.history <= record.history;
  return checkpoint.history === record.history && !(await hasRegressed(ctx, { database, ...checkpoint }));
}

/**
 * Notes what has happened to the data. Must precede each start of a server, which erases the evidence. `isRunning`: a
 * server runs on the data now.
 *
 * - Data that was restored, or a former primary's that someone has started, becomes `unexplained`, and is not elected.
 * - Data that has run as a primary outside the cluster becomes `written`, which stops elections until an operator
 *   chooses.
 * - The exception is the recorded primary's own data. If it was shut down cleanly, the end of its WAL is recorded, as
 *   after a stop by the cluster.
 */
export async function examineData(ctx: Ctx, control: Control, isRunning = false): Promise<void> {
  const restoredAtMs = await checkControlFile(ctx);
  const record = await readRecord(ctx.record);
  if (record?.database !== control.database) return;

  if (isRunning && !control.isPrimary) await noteNoPrimary(ctx);
  if (isRunning && control.isPrimary && wasUnmanaged(ctx)) await noteRunningPrimary(ctx, true);
  if (!(await hasRunAsOtherPrimary(ctx, control, restoredAtMs))) return await checkForOtherStart(ctx);
  if (!(await continuesRecord(ctx, record, control))) return await noteUnknownWrites(ctx);

  const { history, offset } = control.checkpoint;
  // `offset` is where the shutdown checkpoint begins. With `+ 1`, a successor must have that record too.
  if (control.isShutDown && offset >= record.floor)
    await closeRecord(ctx, history, offset + 1, await finalBacklog(ctx, control));
}

/**
 * Examines the data of a server that the cluster has not started. Errors are only logged, because a stop must not fail
 * on them.
 */
export async function examineStrayServer(ctx: Ctx, isRunning: boolean): Promise<void> {
  try {
    if (await hasData(ctx)) await examineData(ctx, await readControl(ctx), isRunning);
  } catch (error) {
    ctx.log.warn(`What the server on ${ctx.params.dataDirectory} has written is not known yet: ${String(error)}`);
  }
}

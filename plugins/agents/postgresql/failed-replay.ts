// Repairs a standby that has exited because it cannot replay its WAL. The cause is read from the files that it left,
// since its log may be anywhere.

import type { ResourceReport } from "systole/sdk";
import { FULL_BELOW_BYTES } from "../shared/disks.ts";
import { isAdmitted } from "../shared/replication/follower.ts";
import { type Peer, primaryOf, readPeers } from "../shared/replication/peers.ts";
import { noteSuperseded, provenanceOf } from "../shared/replication/provenance.ts";
import { readRecord } from "../shared/replication/record.ts";
import { replaceData, UNPROVEN } from "./copy.ts";
import { type Control, freeBytes, hasData, hasFile, isStandby, readControl, readRecordEnd } from "./files.ts";
import { RECHECK_MS, RECOVERING } from "./jobs.ts";
import { absentLocation, linkedPaths } from "./layout.ts";
import type { Ctx } from "./parameters.ts";
import { hasWrittenControl } from "./server.ts";
import { bringUp, NEEDED_DIRECTORY } from "./startup.ts";
import { isLeftBehind } from "./timelines.ts";
import { diagnose } from "./upstream.ts";

/**
 * State key for a server that was restarted after a failed replay, until it streams. Its value is the primary's limits
 * at that time.
 */
export const RESTARTED = "restarted";

/** Whether the data is the reason for the exit, rather than the configuration, a signal or a full disk. */
async function isDataAtFault(ctx: Ctx, control: Control, primary: Peer | undefined): Promise<boolean> {
  // A postmaster that exits by itself removes this file. If it is left, the server was killed.
  if (await hasFile(ctx, "postmaster.pid")) return false;
  for (const path of [ctx.params.dataDirectory, ...(await linkedPaths(ctx)).values()])
    if ((await freeBytes(ctx, [path])) < FULL_BELOW_BYTES) return false;
  if (await hasWrittenControl(ctx)) return control.isInRecovery;

  // The recovery has not begun. An invalid configuration looks the same, so it takes evidence against the data.
  const { database, checkpoint, needed } = control;
  if (await isLeftBehind(ctx, control)) return true;
  if (!(await hasFile(ctx, "backup_label")) && (await readRecordEnd(ctx, checkpoint, control)) === undefined)
    return true;
  const own = { database, ...(needed.offset === 0 ? checkpoint : needed) };
  const diagnosis = primary && (await diagnose(ctx, primary.node, own).catch(() => undefined));
  // Each of these means that the standby has WAL that the primary's history lacks.
  return diagnosis === "diverged" || diagnosis === "diverged-long-ago" || diagnosis === "namesake";
}

/**
 * Repairs a standby that has exited because of its data. `ended`: how the server exited; undefined after a stop. The
 * cheapest remedy comes first:
 *
 * - If the directory of one of the primary's tablespaces is missing here, the instance waits for it.
 * - Otherwise it restarts, once for each set of the primary's limits, such as `max_connections`.
 * - If it exits again, its data is copied from a confirmed primary, unless it is a new copy that has never streamed.
 *
 * Undefined for any other exit, and if no remedy is left.
 */
export async function repairFailedReplay(ctx: Ctx, ended: string | undefined): Promise<ResourceReport | undefined> {
  if (ended === undefined || !(await hasData(ctx)) || !(await isStandby(ctx))) return undefined;
  const control = await readControl(ctx);
  const primary = primaryOf(await readPeers(ctx));
  if (!(await isDataAtFault(ctx, control, primary))) return undefined;

  const location = primary && (await absentLocation(ctx, primary.node).catch(() => undefined));
  if (location !== undefined) {
    await ctx.state.set(NEEDED_DIRECTORY, location);
    await ctx.state.remove(RESTARTED);
    return (await bringUp(ctx)) ?? RECOVERING;
  }

  // A restart takes over limits that the primary has raised. PostgreSQL can also panic when it drops a partial record
  // at a timeline switch.
  const limits = [...control.limits.values()].join();
  if (limits !== (await ctx.state.get(RESTARTED))) {
    ctx.log.warn(`Starting the standby again. ${ended}`);
    await ctx.state.set(RESTARTED, limits);
    await ctx.schedule.recheck(RECHECK_MS);
    return (await bringUp(ctx)) ?? RECOVERING;
  }

  if (primary === undefined || !isAdmitted(await readRecord(ctx.record), primary)) return undefined;
  if ((await ctx.state.get(UNPROVEN)) !== undefined) return undefined;
  // The primary runs without this data's own writes, so they need not stop elections any longer.
  if ((await provenanceOf(ctx)) === "written") await noteSuperseded(ctx);
  return await replaceData(ctx, `the standby cannot replay its WAL. ${ended}`);
}

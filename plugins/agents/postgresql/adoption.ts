// Adopts a server that an administrator has started in maintenance, so that it need not be restarted.
//
// The server must be one that the cluster could have started. Any other counts as failed, and the restart brings it
// under the rules for data that has changed outside the cluster (examination.ts).

import { adoptCopy, findCopies, isStoppableCopy } from "systole/sdk";
import { recordRestart } from "../shared/replication/contact.ts";
import { recordedHistories } from "../shared/replication/histories.ts";
import { hasRegressed, provenanceOf } from "../shared/replication/provenance.ts";
import { type ReplicationRecord, readRecord } from "../shared/replication/record.ts";
import { hasFile, readControl } from "./files.ts";
import type { Ctx } from "./parameters.ts";
import { type Reading, read, replayedPosition } from "./reading.ts";
import { recordInstallation, STANDBY_SETTINGS, serverArguments } from "./server.ts";
import { sql } from "./session.ts";

/** The postmaster, if it runs the resource's program with its configuration, and listens on its socket. */
async function findPostmaster(ctx: Ctx) {
  const { binaries, dataDirectory, port, socket, user } = ctx.params;
  const address = { protocol: "unix", path: `${socket}/.s.PGSQL.${port}` } as const;
  const options = { user, paths: [dataDirectory], data: [dataDirectory] };
  const copies = await findCopies(ctx, `${binaries}/postgres`, serverArguments(ctx), [address], options);
  return copies.find(isStoppableCopy)?.identity;
}

/** Whether a promotion of this standby would replay all its WAL. */
async function hasStandbySettings(ctx: Ctx): Promise<boolean> {
  const tests = Object.entries(STANDBY_SETTINGS).map(([name, value]) => `current_setting('${name}') = '${value}'`);
  return !(await hasFile(ctx, "recovery.signal")) && (await sql(ctx, `SELECT ${tests.join(" AND ")}`)) === "t";
}

/**
 * Whether the server may keep its role. The recorded primary and a standby need the data that the cluster knows. Any
 * other primary needs a timeline of its own, as after a promotion by hand.
 */
async function mayKeepRole(ctx: Ctx, record: ReplicationRecord, reading: Reading): Promise<boolean> {
  const position = replayedPosition(reading);
  if (reading.isPrimary && record.primary !== ctx.node)
    return recordedHistories(record).every((used) => used < position.history);

  if ((await provenanceOf(ctx)) !== undefined || (await hasRegressed(ctx, position))) return false;
  return reading.isPrimary ? position.history === record.history : await hasStandbySettings(ctx);
}

/** Resolves with whether the stray server is now the instance's own. Its data must have been examined. */
export async function adoptStrayServer(ctx: Ctx): Promise<boolean> {
  const record = ctx.placement?.wasUnmanaged ? await readRecord(ctx.record) : undefined;
  if (record === undefined) return false;

  const findAdoptable = async () => {
    const isSameDatabase = (await readControl(ctx)).database === record.database;
    return isSameDatabase && (await mayKeepRole(ctx, record, await read(ctx))) ? await findPostmaster(ctx) : undefined;
  };
  // A server that cannot be examined is restarted.
  const postmaster = await findAdoptable().catch((error: unknown) => void ctx.log.warn(String(error)));
  if (postmaster === undefined || !(await adoptCopy(ctx, postmaster))) return false;

  await recordInstallation(ctx);
  await recordRestart(ctx);
  return true;
}

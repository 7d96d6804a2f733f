// Decides when a standby connects to its primary. A connection makes it a follower, which a failover has to wait for,
// and it overwrites the standby's last WAL. So a standby first replays its own WAL, which is then compared with the
// primary's.

import { AgentError } from "systole/sdk";
import { addressOf } from "../shared/replication/parameters.ts";
import { type Peer, publish } from "../shared/replication/peers.ts";
import { provenanceOf } from "../shared/replication/provenance.ts";
import { readRecord } from "../shared/replication/record.ts";
import type { Ctx } from "./parameters.ts";
import { type Reading, replayedPosition } from "./reading.ts";
import { replicationLoginError, sql } from "./session.ts";
import { reconfigure, upstreamSettings } from "./settings.ts";
import { findChildren } from "./shutdown.ts";
import { createSlotsSql, slotOf } from "./slots.ts";
import { diagnose, follow } from "./upstream.ts";

/**
 * A replay counts as asleep if this many samples find it so. While it works, it sleeps only briefly, on a lock, and
 * waits for its disk in state D.
 */
const SLEEP_SAMPLES = 5;
const SAMPLE_INTERVAL_MS = 20;

/**
 * Whether the startup process, which replays WAL, is asleep. This asks the kernel, because a server that is not
 * consistent yet answers no query.
 */
export async function isReplayAsleep(ctx: Ctx): Promise<boolean> {
  const [pid] = (await findChildren(ctx, "startup")) ?? [];
  if (pid === undefined) return false;

  for (let sample = 0; sample < SLEEP_SAMPLES; sample += 1) {
    if (sample > 0) await ctx.sleep(SAMPLE_INTERVAL_MS);
    if (!/^State:\s*S/m.test((await ctx.fs.readText(`/proc/${pid}/status`)) ?? "")) return false;
  }
  return true;
}

/**
 * Whether the replay waits for WAL from elsewhere, as after a rewind, or in a slow `restore_command`. False for data
 * that may have writes of its own (`written`) until its server answers, because only then can its WAL be compared.
 */
async function awaitsWal(ctx: Ctx, reading: Reading | undefined): Promise<boolean> {
  if (reading === undefined) return (await provenanceOf(ctx)) !== "written" && (await isReplayAsleep(ctx));
  return (
    reading.isSettled || reading.replay === "idle" || (reading.replay === "working" && (await isReplayAsleep(ctx)))
  );
}

/**
 * Whether the standby's WAL continues in the primary's. If the primary answers no query, as with too many clients, the
 * standby may still connect unless its data was changed outside the cluster.
 */
async function isCompatible(ctx: Ctx, primary: Peer, reading: Reading): Promise<boolean> {
  try {
    const diagnosis = await diagnose(ctx, primary.node, replayedPosition(reading));
    // A standby that is still reading WAL of its own may yet reach what the primary has retained.
    return diagnosis === "compatible" || (diagnosis === "wal-removed" && !reading.isSettled);
  } catch (error) {
    if (!(error instanceof AgentError) || error.code !== "generic") throw error;
    return (await provenanceOf(ctx)) === undefined;
  }
}

/** Creates this node's slot on the primary. If this fails, repair.ts tries again. */
async function createSlot(ctx: Ctx, { node }: Peer): Promise<void> {
  await sql(ctx, createSlotsSql([slotOf(ctx.node)]), node).catch(() => undefined);
}

/** The promotion has created the slots of the recorded followers. */
async function ensureSlot(ctx: Ctx, primary: Peer): Promise<void> {
  const record = await readRecord(ctx.record);
  if (record?.primary !== primary.node || !record.followers.includes(ctx.node)) await createSlot(ctx, primary);
}

/**
 * Connects a standby to this primary, if it has replayed its own WAL and that is compatible. `reading`: undefined until
 * the standby accepts connections.
 */
export async function connect(ctx: Ctx, primary: Peer, reading: Reading | undefined) {
  const isReplaying = !(await awaitsWal(ctx, reading));
  if (!isReplaying && (reading === undefined || (await isCompatible(ctx, primary, reading)))) {
    await ensureSlot(ctx, primary);
    await follow(ctx, primary);
    return "connected";
  }

  await reconfigure(ctx, await upstreamSettings(ctx, undefined));
  await publish(ctx, { role: "empty" });
  return isReplaying ? "replaying" : "incompatible";
}

/**
 * Whether the standby streams from this primary. This asks the record, because the address in the standby's settings
 * may be a former one.
 */
export async function isStreamingFrom(ctx: Ctx, primary: Peer, reading: Reading): Promise<boolean> {
  if (!reading.isStreaming || !reading.isSettled) return false;

  const record = await readRecord(ctx.record);
  return record?.primary === primary.node && record.history === reading.history && record.followers.includes(ctx.node);
}

async function whyUnusable(ctx: Ctx, primary: Peer, reading: Reading): Promise<string | undefined> {
  try {
    const diagnosis = await diagnose(ctx, primary.node, replayedPosition(reading));
    const hasSameData = diagnosis === "compatible" || diagnosis === "wal-removed";
    return hasSameData ? await replicationLoginError(ctx, primary.node) : "the server there has other data";
  } catch (error) {
    if (!(error instanceof AgentError) || error.code !== "generic") throw error;
    return error.message;
  }
}

/**
 * Reconnects a standby that streams from this primary with outdated settings, as after a change of `addresses`. Commits
 * may wait for its stream, so it keeps the old connection if the new one would not work, and resolves with the problem.
 */
export async function reconnect(ctx: Ctx, primary: Peer, reading: Reading): Promise<string | undefined> {
  const reason = await whyUnusable(ctx, primary, reading);
  if (reason !== undefined) {
    const address = addressOf(ctx.params.addresses, primary.node);
    return `It keeps its old connection to ${primary.node}, because it cannot replicate from ${address}. Check the parameter addresses, listen_addresses, .pgpass and pg_hba.conf: ${reason}`;
  }

  await createSlot(ctx, primary);
  await follow(ctx, primary);
  return undefined;
}

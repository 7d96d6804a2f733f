// Promotes, monitors and demotes a Redis primary. The primary keeps its position in the data, as a "marker"
// (position.ts), and in the cluster's record (shared/replication/record.ts).

import { AgentError, type ResourceReport, type ResourceState } from "systole/sdk";
import { claimPrimary, SCORES } from "../shared/replication/election.ts";
import { recordCutOff, takeCutOff } from "../shared/replication/link-loss.ts";
import { type Measurement, measure, resetCaughtUp, type Sample } from "../shared/replication/measurement.ts";
import { addressOf } from "../shared/replication/parameters.ts";
import { publish, readPeers } from "../shared/replication/peers.ts";
import { closeRecord, supervise } from "../shared/replication/primary.ts";
import { noteUnknownWrites, recordHighWater, setProvenance } from "../shared/replication/provenance.ts";
import {
  forksOf,
  type HistoryEnd,
  MAX_FORKS,
  NotCommitted,
  type Position,
  type ReplicationRecord,
  readRecord,
  updateRecord,
} from "../shared/replication/record.ts";
import { recordFileEnd, recordFileSize } from "./append-only.ts";
import { type Command, type Connection, errorCode } from "./client.ts";
import { detachFromClients } from "./clients.ts";
import { liveSetting } from "./login.ts";
import type { Ctx } from "./parameters.ts";
import { recordPhase } from "./phase.ts";
import { currentPosition, historyAfter, isHistoryOf, UNNAMED, writeMarker } from "./position.ts";
import { type Reading, read, recordMembership, replicaOf, serverNotice } from "./server.ts";
import { isUnwrittenBetween, isUnwrittenSince, recordWrites } from "./writes.ts";

/** Short, since WAIT only prompts the replicas: the measurement afterwards waits for them. */
const ACKNOWLEDGE_TIMEOUT_MS = 100;
const UNPAUSE: Command = ["CLIENT", "UNPAUSE"];

/** Unless they are asked, replicas acknowledge only once a second. */
function waitCommand({ replicas }: Reading): Command {
  return ["WAIT", `${replicas.length}`, `${ACKNOWLEDGE_TIMEOUT_MS}`];
}

export async function measurePrimary(ctx: Ctx, redis: Connection, reading: Reading): Promise<Measurement> {
  const record = await readRecord(ctx.record);
  const nodes = new Map((await readPeers(ctx)).map(({ node }) => [addressOf(ctx.params.addresses, node), node]));
  const sampleOf = (now: Reading): Sample => ({
    position: currentPosition(now, record),
    links: now.replicas.flatMap(({ address, offset }) => {
      const node = nodes.get(address);
      return node === undefined ? [] : [{ node, offset, isAcknowledging: false }];
    }),
    acks: 0,
  });
  await redis.attempt(...waitCommand(reading));
  return await measure(ctx, sampleOf(reading), async () => sampleOf(await read(redis)));
}

/** Marker offsets increase strictly, even while the server's own offset does not change. */
function nextMarker({ marker }: Reading, position: Position): Position {
  return {
    ...position,
    offset: Math.max(position.offset, marker?.history === position.history ? marker.offset + 1 : 0),
  };
}

/** The limits that make a server refuse writes, by error code. */
const WRITE_LIMITS = new Map([
  ["OOM", "maxmemory"],
  ["NOREPLICAS", "min-replicas-to-write"],
]);

/**
 * Writes the marker, and resolves with whether that worked: Redis 6 has no functions, and a full disk refuses every
 * write.
 *
 * If a limit such as `maxmemory` refuses the write, it is lifted for one retry, within a single pipeline, so that no
 * client can exploit that. `before` and `after` are further commands for the pipeline. `onLimit` is told of each such
 * limit.
 */
async function storeMarker(
  redis: Connection,
  marker: Position,
  before: readonly Command[] = [],
  after: readonly Command[] = [],
  onLimit?: (limit: string) => void,
): Promise<boolean> {
  const reply = (await redis.pipeline(...before, writeMarker(marker), ...after))[before.length];
  if (reply?.isError === false) return true;

  const limit = reply && WRITE_LIMITS.get(errorCode(reply));
  if (limit === undefined || before.some((command) => command.includes(limit))) return false;

  onLimit?.(limit);
  const { isError, text } = await redis.attempt("CONFIG", "GET", limit);
  const set = (value: string): Command => ["CONFIG", "SET", limit, value];
  const value = isError ? undefined : text.split("\n")[1];
  return value !== undefined && (await storeMarker(redis, marker, [...before, set("0")], [set(value), ...after]));
}

/** Whether the server may be refusing writes. Only a write shows it for certain. */
async function mayRefuseWrites(redis: Connection, reading: Reading): Promise<boolean> {
  const { canPersist, isAboveMaxMemory, goodReplicas } = reading;
  if (!canPersist || isAboveMaxMemory) return true;
  return goodReplicas !== undefined && goodReplicas < (await neededReplicas(redis));
}

/**
 * Updates the marker, unless nothing was written since the last one. Resolves with the reason why the server refuses
 * the writes of clients, if it does.
 */
async function updateMarker(
  ctx: Ctx,
  redis: Connection,
  reading: Reading,
  position: Position,
): Promise<string | undefined> {
  const { marker, hasKeys, appendOnlyFile } = reading;
  await recordFileEnd(ctx, reading, position);
  const isCurrent = marker?.history === position.history && (await isUnwrittenSince(ctx, marker, reading));
  if (isCurrent && !(await mayRefuseWrites(redis, reading))) {
    await recordWrites(ctx, marker, reading, 0);
    await recordFileSize(ctx, reading, marker, position.offset);
    await recordMembership(ctx, true);
    await recordHighWater(ctx, marker);
    return undefined;
  }

  const next = nextMarker(reading, position);
  const limits: string[] = [];
  const isError = !(await storeMarker(redis, next, [], [], (limit) => limits.push(limit)));
  if (!isError) {
    // The new marker is one write of the agent's own.
    await recordWrites(ctx, next, reading, 1);
    await recordFileSize(ctx, reading, next);
  }

  // After a crash, a snapshot without a marker would count as a foreign database.
  if (!isError && marker === undefined && hasKeys && appendOnlyFile === undefined)
    await redis.attempt("BGSAVE", "SCHEDULE");
  await recordMembership(ctx, !isError || marker !== undefined);
  // The high-water mark must survive a crash, and the new marker may not be on the disk yet. So prefer the previous
  // one.
  await recordHighWater(ctx, !isError && marker?.history === position.history ? marker : position);

  if (isError && !reading.canPersist) return "Redis refuses writes, because it cannot write to its disk.";
  return limits.length === 0 ? undefined : `Redis refuses writes, because of its setting ${limits[0]}.`;
}

/** The number of replicas without which the server refuses writes. Either setting turns that limit off with 0. */
export async function neededReplicas(redis: Connection): Promise<number> {
  const needed = Number(await liveSetting(redis, "min-replicas-to-write"));
  return needed > 0 && Number(await liveSetting(redis, "min-replicas-max-lag")) > 0 ? needed : 0;
}

async function withWriteQuorum(
  redis: Connection,
  report: ResourceReport,
  { caughtUp }: Measurement,
): Promise<ResourceReport> {
  const count = await neededReplicas(redis);
  if (report.failover === undefined || count === 0) return report;
  return { ...report, failover: { ...report.failover, writeQuorum: { count, nodes: caughtUp } } };
}

/**
 * Resolves with whether a server that runs as a primary was promoted outside the cluster. If it has written since, that
 * is noted.
 */
export async function checkPromotion(ctx: Ctx, { isUnwritten }: Reading): Promise<boolean> {
  const record = await readRecord(ctx.record);
  if (record === undefined || record.primary === ctx.node) return false;

  if (!isUnwritten) await noteUnknownWrites(ctx);
  return true;
}

/**
 * Where the server's history continues that of the record, if it does. The record's own primary gets a new replication
 * id, with the same data, when its first replica connects.
 */
function parentIn(
  ctx: Ctx,
  { former }: Reading,
  { primary, history, floor }: ReplicationRecord,
): HistoryEnd | undefined {
  if (primary === ctx.node) return { history, offset: floor, isLossless: true };
  return isHistoryOf(former, history) ? { history, offset: former.offset } : undefined;
}

export async function monitorPrimary(
  ctx: Ctx,
  redis: Connection,
  reading: Reading,
): Promise<ResourceReport | ResourceState> {
  const measurement = await measurePrimary(ctx, redis, reading);
  const { report: measured, record } = await supervise(ctx, measurement, {
    mayWait: () => false,
    notice: serverNotice(ctx),
    parentIn: (last) => parentIn(ctx, reading, last),
  });
  if ("failed" in measured) return measured;

  const supervised = await withWriteQuorum(redis, measured, measurement);
  const isPrimary = record?.primary === ctx.node;
  const unavailable = isPrimary ? await updateMarker(ctx, redis, reading, measurement.first.position) : undefined;
  const report = unavailable === undefined ? supervised : { ...supervised, unavailable };
  if (reading.canPersist) return report;
  const advice = "Free disk space, or move the primary to another node. See the server's log.";
  return { ...report, degraded: `Redis cannot write to its disk, and by default it refuses writes then. ${advice}` };
}

/** Why the server is not a primary with the data that was elected. */
function promotionProblem(before: Reading, now: Reading): string | undefined {
  if (!now.isPrimary) return "it is still a replica";
  if (now.loadedPercent !== undefined) return "it is loading other data";
  if (JSON.stringify(now.marker) !== JSON.stringify(before.marker)) return "its data has been replaced";
  if (before.hasBacklog && now.offset < before.offset)
    return `it lacks ${before.offset - now.offset} bytes that it had`;
  return undefined;
}

/**
 * Promotes a detached server in three steps: claims the role in the record as unverified, promotes Redis, and confirms
 * the claim under the server's new replication id. Replicas follow only a confirmed primary, so a promotion that has
 * lost data is undone before it overwrites theirs. `own`: the position with which the server was elected.
 */
export async function promote(ctx: Ctx, redis: Connection, before: Reading, own: Position): Promise<void> {
  const last = (await readRecord(ctx.record))?.history;
  const nextHistory = (): string => historyAfter([last, own.history], "");
  const claimed = await claimPrimary(ctx, own, { nextHistory, acks: 0, details: { isUnverified: true } });
  await recordPhase(ctx, "primary");
  await redis.call("REPLICAOF", "NO", "ONE");

  const now = await read(redis);
  const problem = promotionProblem(before, now);
  if (problem !== undefined) {
    await redis.call(...replicaOf(ctx, undefined));
    await recordPhase(ctx, "replica");
    throw new AgentError("generic", `The promotion of Redis was undone: ${problem}. No other copy was changed.`);
  }

  const position = {
    database: own.database === UNNAMED ? now.replicationId : own.database,
    history: historyAfter([last, own.history], now.replicationId),
  };

  // Offsets restart after a server restart, so those of the other copies say nothing about the new history.
  const isContinuous = before.hasBacklog && isHistoryOf(before, own.history) && before.offset === own.offset;
  const offset = isContinuous ? own.offset : now.offset;

  await updateRecord(ctx.record, (record) => {
    if (record?.term !== claimed.term) throw new AgentError("generic", "Another node was promoted meanwhile.");
    const { isUnverified: _, ...verified } = record;
    const { database, history } = position;
    const { parent: _parent, ...named } = { ...verified, database, history, floor: offset };
    if (isContinuous) return { ...verified, ...named };
    return { ...named, forks: forksOf({ ...verified, ...named }, database), inSync: [] };
  });

  await setProvenance(ctx, undefined);
  await updateMarker(ctx, redis, now, { ...position, offset });
  await resetCaughtUp(ctx, isContinuous ? claimed.inSync : []);
  await ctx.promotionScore(SCORES.primary);
  await publish(ctx, { role: "primary", ...serverNotice(ctx) });
}

/** Demotes the primary. If its own server has a history that the record lacks, a monitor records that first. */
export async function demote(ctx: Ctx, redis: Connection, reading: Reading): Promise<void> {
  const record = await readRecord(ctx.record);
  const isRecorded = record !== undefined && isHistoryOf(reading, record.history);
  if (!isRecorded && !(await checkPromotion(ctx, reading)))
    // This fails without quorum, and the demotion must continue.
    await monitorPrimary(ctx, redis, reading).catch((error: unknown) => ctx.log.warn(String(error)));
  await stepDown(ctx, redis, await takeCutOff(ctx));
}

/** Before a promotion: a manually promoted server becomes a replica again, and is judged as one. */
export async function undoManualPromotion(ctx: Ctx, redis: Connection, reading: Reading): Promise<Reading> {
  if (!reading.isPrimary || !(await checkPromotion(ctx, reading))) return reading;
  await stepDown(ctx, redis);
  return await read(redis);
}

/**
 * Notes the writes of a server that was promoted outside the cluster, and where their history began. Its data will not
 * show that after a restart. Without quorum the fork stays unknown, and only an operator can choose this copy.
 */
async function noteManualHistory(ctx: Ctx, reading: Reading, { history }: Position): Promise<void> {
  await noteUnknownWrites(ctx);
  await updateRecord(ctx.record, (record) => {
    const parent = record && parentIn(ctx, reading, record);
    if (record === undefined || parent === undefined) return undefined;
    const others = (record.forks ?? []).filter((fork) => fork.history !== history);
    return { ...record, forks: [...others, { history, parent }].slice(-MAX_FORKS) };
  }).catch((error: unknown) => {
    if (!(error instanceof NotCommitted)) throw error;
  });
}

function pauseCommand(ctx: Ctx): Command {
  return ["CLIENT", "PAUSE", `${Math.ceil(Math.min(ctx.remainingMs(), 60_000))}`, "WRITE"];
}

/**
 * Pauses writes, with a marker as the last one. Resolves with the final position. `isManual`: the server was promoted
 * outside the cluster.
 */
async function pauseAtMarker(ctx: Ctx, redis: Connection, isManual: boolean): Promise<Position> {
  await redis.call(...pauseCommand(ctx));
  const paused = await read(redis);
  const position = currentPosition(paused, await readRecord(ctx.record));
  // A marker of its own history would make an unchanged copy look diverged.
  if (isManual && paused.isUnwritten) return position;
  if (isManual) await noteManualHistory(ctx, paused, position);

  const marker = nextMarker(paused, position);
  return (await storeMarker(redis, marker, [UNPAUSE], [pauseCommand(ctx)])) ? marker : position;
}

/**
 * A paused server does not ask its replicas for acknowledgements, so this lifts the pause for one request. Resolves
 * with whether all have confirmed the last write. Otherwise a client may have written after the marker.
 */
async function confirmLastWrite(ctx: Ctx, redis: Connection): Promise<boolean> {
  const marked = await read(redis);
  const isConfirmed = ({ replicas }: Reading) => replicas.every(({ offset }) => offset >= marked.offset);
  if (isConfirmed(marked)) return true;

  const [, , pause] = await redis.pipeline(UNPAUSE, waitCommand(marked), pauseCommand(ctx));
  const now = await read(redis);
  return pause?.isError === false && isUnwrittenBetween(marked, now) && isConfirmed(now);
}

/**
 * Makes the primary a detached replica: pauses writes, lets the replicas catch up, and records the final offset, which
 * the successor must have. `isCutOff`: no replica can be reached, so none is waited for, and the rules for a crash
 * apply (shared/replication/link-loss.ts).
 */
async function stepDown(ctx: Ctx, redis: Connection, isCutOff = false): Promise<void> {
  const isManual = ((await readRecord(ctx.record))?.primary ?? ctx.node) !== ctx.node;
  let end = await pauseAtMarker(ctx, redis, isManual);
  // Without a prompt confirmation, write a new last marker, and wait for the replicas by measuring them. The pause of a
  // server that was promoted by hand is not lifted, so its first marker stays the last write.
  if (!isCutOff && (isManual || !(await confirmLastWrite(ctx, redis)))) {
    if (!isManual) end = await pauseAtMarker(ctx, redis, isManual);
    await measurePrimary(ctx, redis, await read(redis));
  }

  await detachFromClients(ctx, redis);
  await recordPhase(ctx, "replica");
  await redis.call(...UNPAUSE);
  if (isCutOff) await recordCutOff(ctx);
  else await closeRecord(ctx, end.history, end.offset);
}

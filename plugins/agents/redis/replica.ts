// Monitors a Redis replica. With a primary, the replica follows it; without one, it stands for election. Following can
// replace all data, so a copy with writes of its own is saved first, and another database never follows.
//
// The "marker" is the position that a primary stores in the data (position.ts). docs/internals/replication.md has the
// other terms.

import { AgentError, type ResourceReport } from "systole/sdk";
import { CannotKeep } from "../shared/kept-copies.ts";
import { refusalAdvice, reinitCommand } from "../shared/replication/advice.ts";
import { recordContact } from "../shared/replication/contact.ts";
import {
  formatRefusal,
  isAccepted,
  mayStand,
  publishPosition,
  publishUnfit,
  SCORES,
  standForElection,
} from "../shared/replication/election.ts";
import { isAdmitted, registerFollower, reportFollower } from "../shared/replication/follower.ts";
import { addressOf } from "../shared/replication/parameters.ts";
import { type Peer, publish, readPeers } from "../shared/replication/peers.ts";
import { hasRegressed, noteSuperseded, recordHighWater, setProvenance } from "../shared/replication/provenance.ts";
import { type Position, readRecord } from "../shared/replication/record.ts";
import type { Refusal } from "../shared/replication/rules.ts";
import { recordFileEnd } from "./append-only.ts";
import { type Command, type Connection, expectSuccess } from "./client.ts";
import { closeRemainingClients, conditionOf } from "./clients.ts";
import { keepSnapshotInBackground, mayHaveOwnWrites } from "./keeping.ts";
import { setReplicationLogin } from "./login.ts";
import type { Ctx } from "./parameters.ts";
import { currentPosition, unknownPosition } from "./position.ts";
import { isFollowing, ownPosition, type Reading, read, recordMembership, replicaOf } from "./server.ts";
import { isUnverified } from "./upstream.ts";

const RECHECK_MS = 500;
/**
 * A lagging replica that receives nothing for this long has lost its link: the primary's monitor writes a marker
 * (position.ts) more often.
 */
const MAX_SILENCE_MS = 5_000;

/** `first`: commands to pipeline before REPLICAOF. */
async function follow(ctx: Ctx, redis: Connection, primary: Peer, ...first: readonly Command[]): Promise<void> {
  await registerFollower(ctx);
  await setReplicationLogin(ctx, redis);
  await redis.attempt("CONFIG", "SET", "replica-announce-ip", addressOf(ctx.params.addresses, ctx.node));
  expectSuccess("REPLICAOF", await redis.pipeline(...first, replicaOf(ctx, primary)));
}

/** Replaces the data with a full copy. The caller must have kept a snapshot of it, or have consent to discard it. */
export async function copyFrom(ctx: Ctx, redis: Connection, primary: Peer): Promise<void> {
  await ctx.promotionScore(SCORES.never);
  // REPLICAOF NO ONE gives the server a new replication id, which rules out a partial resynchronization.
  await follow(ctx, redis, primary, ["REPLICAOF", "NO", "ONE"]);
  await recordHighWater(ctx, undefined);
  // Until the copy has arrived, the old data may be overwritten, but not elected.
  await setProvenance(ctx, "kept");
}

export async function reportLoading(ctx: Ctx, loadedPercent: number): Promise<ResourceReport> {
  await ctx.promotionScore(SCORES.never);
  await publishPosition(ctx, undefined);
  await ctx.schedule.recheck(RECHECK_MS);
  const degraded = "It is loading its data, and cannot take over yet.";
  return { state: "running", detail: "loading", degraded, figures: { loadedPercent } };
}

/** Keeps a snapshot, and then follows the primary. Resolves with the reason if the server does not follow yet. */
async function keepAndFollow(ctx: Ctx, redis: Connection, reading: Reading, primary: Peer) {
  const problem = `Its data may have writes that ${primary.node} lacks`;
  try {
    if (!(await keepSnapshotInBackground(ctx, redis, await detach(ctx, redis, reading))))
      return `${problem}, so it saves a snapshot before it follows.`;
  } catch (error) {
    if (!(error instanceof AgentError) || error.code !== "generic") throw error;
    await noteSuperseded(ctx);
    const remedy = error instanceof CannotKeep ? ` To discard the data instead: ${reinitCommand(ctx)}` : "";
    return `${problem}, and is not replaced until it can be kept. ${error.message}${remedy}`;
  }

  await copyFrom(ctx, redis, primary);
  return undefined;
}

/** Makes the server follow this primary. Resolves with the reason if it must not yet. */
async function connect(ctx: Ctx, redis: Connection, reading: Reading, primary: Peer): Promise<string | undefined> {
  const record = await readRecord(ctx.record);
  if (!isAdmitted(record, primary)) return `The cluster has not admitted ${primary.node} as the primary.`;

  const position = reading.hasKeys ? await ownPosition(ctx, reading) : undefined;
  if (position !== undefined) {
    if (record === undefined) return `The cluster has not recorded which database ${primary.node} serves yet.`;
    if (position.database !== record.database)
      return `It holds another database than ${primary.node}. To replace it, and keep a copy: ${reinitCommand(ctx)}`;
    if (await mayHaveOwnWrites(ctx, record, reading, position))
      return await keepAndFollow(ctx, redis, reading, primary);
  }

  await follow(ctx, redis, primary);
  return undefined;
}

/** Detects a cut link, which Redis reports as up until `repl-timeout`, a minute by default. */
function silenceProblem(ctx: Ctx, { silenceMs }: Reading, primary: Peer): string | undefined {
  const isLagging = primary.notice?.lags?.some(({ node }) => node === ctx.node) === true;
  if (!isLagging || silenceMs <= MAX_SILENCE_MS) return undefined;
  return `It receives nothing from ${primary.node}. Check the network between them.`;
}

/**
 * Monitors a replica while there is a primary. A replica that does not follow this primary yet is connected to it,
 * unless the promotion is unconfirmed or its own data forbids that (`connect`); it then stays detached. A replica that
 * streams has the primary's data, so any note of outside changes is cleared, and its high-water mark is raised.
 */
export async function monitorFollower(
  ctx: Ctx,
  redis: Connection,
  reading: Reading,
  primary: Peer,
): Promise<ResourceReport> {
  const isNewPrimary = !isFollowing(ctx, reading, primary);
  if (isNewPrimary && isUnverified(await readRecord(ctx.record), primary))
    return await monitorCandidate(ctx, redis, await detach(ctx, redis, reading), false);
  if (isNewPrimary) {
    await closeRemainingClients(ctx, redis);
    const degraded = await connect(ctx, redis, reading, primary);
    if (degraded !== undefined) {
      await redis.call(...replicaOf(ctx, undefined));
      await ctx.promotionScore(SCORES.never);
      await publish(ctx, { role: "empty" });
      await ctx.schedule.recheck(2 * RECHECK_MS);
      return { state: "running", detail: "not replicating", degraded };
    }
  }

  const record = await readRecord(ctx.record);
  const own = reading.isStreaming && !isNewPrimary ? currentPosition(reading, record) : undefined;
  await recordContact(ctx, primary, own === undefined ? undefined : reading.silenceMs);

  const { marker, copiedBytes } = reading;
  const notice = { condition: await conditionOf(ctx, redis, reading) };
  if (own !== undefined) {
    await recordMembership(ctx, marker !== undefined);
    await setProvenance(ctx, undefined);
    await recordFileEnd(ctx, reading, own);
    const durable = marker?.history === own.history ? marker : own;
    // A history that is not recorded anywhere, as that of a manually restarted primary, is not recognized later.
    const isNamed = durable === marker || own.history === record?.history;
    if (isNamed && !(await hasRegressed(ctx, durable))) await recordHighWater(ctx, durable);
    return await reportFollower(ctx, primary, silenceProblem(ctx, reading, primary), notice);
  }

  if (copiedBytes === undefined) {
    // The password may have changed.
    if (!isNewPrimary) await setReplicationLogin(ctx, redis);
    const advice = "If this lasts, see the server's log, and check `bind` and the login for replication.";
    return await reportFollower(ctx, primary, `It is not streaming from ${primary.node}. ${advice}`, notice);
  }

  const report = await reportFollower(ctx, primary, `It is receiving a full copy from ${primary.node}.`, notice);
  return { ...report, detail: "copying", figures: { ...report.figures, copiedBytes } };
}

/** An empty server is promoted only at the first start, and only if no node can have data. */
async function refusalOfEmpty(ctx: Ctx): Promise<Refusal | undefined> {
  const record = await readRecord(ctx.record);
  if (record !== undefined)
    return { code: "old-history", reason: `it is empty, and lacks everything that ${record.primary} served` };
  const peers = await readPeers(ctx);
  const holders = peers.filter(({ notice }) => notice !== undefined && notice.role !== "empty");
  const offline = (await ctx.cluster.nodes()).filter(({ online }) => !online);
  const nodes = new Set([...holders.map(({ node }) => node), ...offline.map(({ name }) => name)]);
  if (nodes.size === 0) return undefined;
  return { code: "undecided", reason: `it is empty, and data may be on ${[...nodes].join(", ")}` };
}

/**
 * The position with which the server stands for election. `own` is undefined for an empty server. `refusal` is a reason
 * against it that the record cannot know, since the record describes the data before a restart.
 */
async function candidacy(ctx: Ctx, reading: Reading): Promise<{ own?: Position; refusal?: Refusal | undefined }> {
  const own = await ownPosition(ctx, reading);
  if (await isAccepted(ctx, await readRecord(ctx.record))) return { own: own ?? unknownPosition(reading) };
  if (own === undefined) return { refusal: await refusalOfEmpty(ctx) };
  if (await mayStand(ctx, own)) return { own };
  const reason =
    "its data is older than it has been, as after a restart from a snapshot, or has changed outside the cluster";
  return { own, refusal: { code: "behind", reason } };
}

/** Disconnects the server, which makes its position final. */
export async function detach(ctx: Ctx, redis: Connection, reading: Reading): Promise<Reading> {
  if (isFollowing(ctx, reading, undefined)) return reading;
  await redis.attempt(...replicaOf(ctx, undefined));
  const now = await read(redis);
  // Redis refuses REPLICAOF while it loads a copy that has just arrived.
  if (isFollowing(ctx, now, undefined) || now.loadedPercent !== undefined) return now;
  await redis.call(...replicaOf(ctx, undefined));
  return await read(redis);
}

/** The position with which a detached server claims the primary role. Rejects if it is not eligible. */
export async function positionToPromote(ctx: Ctx, reading: Reading): Promise<Position> {
  if (reading.loadedPercent !== undefined) throw new AgentError("generic", "Not promoted: Redis is loading its data.");
  const { own, refusal } = await candidacy(ctx, reading);
  if (refusal !== undefined) throw new AgentError("generic", formatRefusal(refusal));
  return own ?? unknownPosition(reading);
}

/** Monitors a detached server while there is no primary. `isImminent`: a promotion is about to begin. */
export async function monitorCandidate(
  ctx: Ctx,
  redis: Connection,
  reading: Reading,
  isImminent: boolean,
): Promise<ResourceReport> {
  if (reading.loadedPercent !== undefined) return await reportLoading(ctx, reading.loadedPercent);
  await ctx.schedule.recheck(RECHECK_MS);
  let { own, refusal } = await candidacy(ctx, reading);
  if (own !== undefined && refusal === undefined) {
    const condition = await conditionOf(ctx, redis, reading);
    ({ refusal } = await standForElection(ctx, own, { isImminent, isAble: true, condition }));
  } else {
    await ctx.promotionScore(refusal === undefined ? SCORES.older : SCORES.never);
    await (own === undefined ? publish(ctx, { role: "empty" }) : publishUnfit(ctx));
  }
  return { state: "running", detail: "no primary", ...(refusal && { degraded: await refusalAdvice(ctx, refusal) }) };
}

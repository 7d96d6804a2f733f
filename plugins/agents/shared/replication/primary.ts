// Primary side of replication: measures the replicas, and keeps the in-sync set of the record within the lag limits.

import { backoff, pollUntil, type ResourceReport } from "systole/sdk";
import { isManuallyPromoted, SCORES, termOf } from "./election.ts";
import { forecastElection } from "./forecast.ts";
import {
  type Instance,
  mayFollow,
  type Notice,
  type Peer,
  publish,
  publishedGeneration,
  publishGeneration,
  readPeers,
} from "./peers.ts";
import {
  type ArchiveBacklog,
  nodeSet,
  type Position,
  type ReplicationRecord,
  readRecord,
  updateRecord,
} from "./record.ts";

export interface Link {
  readonly node: string;
  /** The offset that it has flushed to disk. */
  readonly offset: number;
  /** Commits may wait for it. */
  readonly isAcknowledging: boolean;
}

export interface Sample {
  readonly position: Position;
  readonly links: readonly Link[];
  /** Number of replicas that a commit waits for. */
  readonly acks: number;
}

export interface Measurement {
  readonly first: Sample;
  readonly last: Sample;
  /** The replicas that have confirmed everything of the first sample. */
  readonly caughtUp: readonly string[];
}

/** Bounds the time that a slow replica adds to the primary's monitor. The next monitor measures again. */
const MEASURE_TIMEOUT_MS = 2_000;
/** The last delay begins before the timeout and runs in full: 10 + 20 + ... + 1,280 ms. */
const MEASURE_POLLING = { interval: backoff(10), timeoutMs: 2_550 };
const RECHECK_MS = 1_000;
/** Limited by the size of an attribute. */
const MAX_LAGS = 32;
/** State key: when each replica last caught up, as `NODE=MILLISECONDS`. */
const CAUGHT_UP = "caught-up";
/** State key: the history of a manually promoted primary that a probe has found. */
const PROBED = "probed-primary";

/**
 * Waits for the connected replicas to confirm the primary's current offset. A connection alone proves nothing: it
 * outlives a cut cable.
 */
export async function measure(ctx: Instance, first: Sample, sample: () => Promise<Sample>): Promise<Measurement> {
  const hasAll = ({ offset }: Link): boolean => offset >= first.position.offset;
  let last = first;
  await pollUntil(ctx, MEASURE_POLLING, async (waitedMs) => {
    if (waitedMs > 0) last = await sample();
    return last.links.every(hasAll);
  });
  return { first, last, caughtUp: last.links.filter(hasAll).map(({ node }) => node) };
}

/** Records these replicas as caught up, and returns the time since each replica last was. */
async function recordCaughtUp(ctx: Instance, nodes: readonly string[]): Promise<ReadonlyMap<string, number>> {
  const nowMs = Date.now();
  const args = (await ctx.state.get(CAUGHT_UP))?.split(" ") ?? [];
  const times = new Map(args.map((word) => [word.split("=")[0] ?? "", Number(word.split("=")[1])]));
  for (const node of nodes) times.set(node, nowMs);
  // Earlier times, as after a crash, only take a replica that is behind out of sync sooner.
  const text = [...times].map((pair) => pair.join("=")).join(" ");
  if (nodes.length > 0) await ctx.state.set(CAUGHT_UP, text, { lazy: true });
  // A clock that was set back must not keep a replica in sync.
  return new Map([...times].filter(([, timeMs]) => timeMs <= nowMs).map(([node, timeMs]) => [node, nowMs - timeMs]));
}

/** Called at a promotion. The times of this node's earlier terms say nothing about the replicas now. */
export async function resetCaughtUp(ctx: Instance, inSync: readonly string[]): Promise<void> {
  await ctx.state.remove(CAUGHT_UP);
  await recordCaughtUp(ctx, inSync);
}

/** Updates the followers and the floor after a measurement, with the server's current `acks`. */
export function withFollowers(
  record: ReplicationRecord,
  { first, last, caughtUp }: Measurement,
  mayConnect: readonly string[],
): ReplicationRecord {
  const links = [...first.links, ...last.links];
  const acknowledging = links.filter((link) => link.isAcknowledging).map(({ node }) => node);
  const acks = Math.min(first.acks, last.acks);
  const isExempt = (node: string): boolean => caughtUp.includes(node) && !acknowledging.includes(node);
  const followers = nodeSet([...acknowledging, ...mayConnect.filter((node) => acks === 0 || !isExempt(node))]);
  const all = nodeSet([...record.followers, ...followers]);
  if (acks === 0) return { ...record, acks, followers };
  const isNarrower = acks > record.acks || followers.length < all.length;
  // Everything acknowledged under the old conditions lies before the new floor. Until enough followers have it, the old
  // conditions stay.
  if (isNarrower && caughtUp.filter((node) => acknowledging.includes(node)).length >= acks)
    return { ...record, acks, followers, floor: first.position.offset };
  return { ...record, acks: Math.min(acks, record.acks), followers: all };
}

/** During a probe it is unknown whether the cluster regards this server as the primary. */
export async function recordProbedPrimary(ctx: Instance, history: string): Promise<void> {
  await ctx.promotionScore(SCORES.primary);
  if (await isManuallyPromoted(ctx, await readRecord(ctx.record))) await ctx.state.set(PROBED, history);
}

/**
 * Builds the record for a primary that it does not name: one promoted by release 5ee2072, or manually during
 * maintenance.
 */
async function adopted(ctx: Instance, record: ReplicationRecord | undefined, { database, history, offset }: Position) {
  const promoted = (await ctx.cluster.instances()).filter(({ role }) => role === "promoted");
  if (promoted.length !== 1 || promoted[0]?.node !== ctx.node) return undefined;
  const isManual = await isManuallyPromoted(ctx, record);
  // Otherwise it counts as promoted only because its monitor has failed, and is about to be demoted.
  if (isManual && (await ctx.state.get(PROBED)) !== history) return undefined;
  // A coordinator of 5ee2072 can drop the record or roll it back, and the term must never decrease.
  const term = Math.max(await publishedGeneration(ctx), (await termOf(ctx, record)) + (record === undefined ? 0 : 1));
  const manualHistory = isManual ? history : record?.manualHistory;
  await publishGeneration(ctx, term, offset);
  const terms = { term, primary: ctx.node, database, history, floor: offset, isClosed: false };
  return {
    ...terms,
    inSync: [],
    acks: 0,
    followers: [],
    joins: 0,
    ...(manualHistory === undefined ? {} : { manualHistory }),
  };
}

function confirmingNodes({ last, caughtUp }: Measurement): string[] {
  return last.links.filter((link) => link.isAcknowledging && caughtUp.includes(link.node)).map(({ node }) => node);
}

/**
 * `waitsAlone`: commits keep waiting when no replica is left. A replica stays in sync for a while after it has frozen,
 * so only one that has just answered is named. If none has, there is no report: it may be merely slow.
 */
function failoverOf(
  record: ReplicationRecord,
  peers: readonly Peer[],
  measurement: Measurement,
  waitsAlone: boolean,
): Pick<ResourceReport, "failover"> {
  const election = forecastElection(record, peers);
  const count = waitsAlone ? Math.max(record.acks, measurement.last.acks) : 0;
  if (count > 0) return { failover: { ...election, writeQuorum: { count, nodes: confirmingNodes(measurement) } } };

  const candidates = election.candidates.filter((node) => measurement.caughtUp.includes(node));
  return candidates.length === 0 && election.candidates.length > 0 ? {} : { failover: { ...election, candidates } };
}

/**
 * Updates the record and builds the report. `mayWait`: false if commits are about to stop waiting once no replica is in
 * sync. `notice` is published.
 */
export async function supervise(
  ctx: Instance,
  measurement: Measurement,
  mayWait: (inSync: readonly string[]) => boolean,
  notice: Pick<Notice, "backlog" | "server" | "condition"> = {},
): Promise<{ readonly report: ResourceReport; readonly record: ReplicationRecord | undefined }> {
  const { first, last, caughtUp } = measurement;
  const agesMs = await recordCaughtUp(ctx, caughtUp);
  const horizonMs = (await ctx.schedule.intervalMs()) + MEASURE_TIMEOUT_MS;
  const lagBytes = (node: string) =>
    Math.max(0, last.position.offset - (last.links.find((link) => link.node === node)?.offset ?? last.position.offset));
  // It has to stay within the limit until the next measurement.
  const isRecent = (node: string) => (agesMs.get(node) ?? Number.POSITIVE_INFINITY) + horizonMs <= ctx.params.maxLag;

  let peers: readonly Peer[] = [];
  const record = await updateRecord(ctx.record, async (stored) => {
    // Read after the record: a follower publishes first and registers second.
    peers = await readPeers(ctx);
    const isOwn = stored?.primary === ctx.node && stored.history === first.position.history;
    const current: ReplicationRecord | undefined = isOwn ? stored : await adopted(ctx, stored, first.position);
    if (current === undefined) return undefined;

    const running = peers.filter(mayFollow).map(({ node }) => node);
    const inSync = nodeSet([...caughtUp, ...current.inSync.filter(isRecent)]).filter(
      (node) => running.includes(node) && lagBytes(node) <= ctx.params.maxLagBytes,
    );
    const leaving = current.inSync.flatMap((node) => {
      const ageMs = agesMs.get(node);
      return ageMs === undefined ? [] : [{ node, sinceMs: Date.now() - ageMs, offset: last.position.offset }];
    });
    const outOfSync = [...(current.outOfSync ?? []), ...leaving].filter(({ node }) => !inSync.includes(node));

    const {
      accepted: _,
      rival: __,
      backlog: ___,
      taken,
      ...next
    } = withFollowers({ ...current, outOfSync }, measurement, running);
    const isTaken = taken !== undefined && taken === ctx.params.takeDataOf;
    return { ...next, isClosed: false, inSync, ...(mayWait(inSync) ? {} : { acks: 0 }), ...(isTaken ? { taken } : {}) };
  });

  const behind = peers
    .map(({ node }) => node)
    .filter((node) => !caughtUp.includes(node) || !record?.inSync.includes(node));
  const known = behind.filter((node) => agesMs.has(node) || lagBytes(node) > 0).slice(0, MAX_LAGS);
  const lags = known.map((node) => ({ node, bytes: lagBytes(node), ms: agesMs.get(node) ?? 0 }));
  await publish(ctx, { role: "primary", lags, ...notice });
  await ctx.promotionScore(SCORES.primary);

  const isBlocked = confirmingNodes(measurement).length < last.acks;
  if (behind.length > 0 || isBlocked || record?.primary !== ctx.node) await ctx.schedule.recheck(RECHECK_MS);

  const degraded = isBlocked
    ? "Commits are waiting, because too few synchronous replicas confirm them. Bring a replica back."
    : behind.length > 0
      ? `Replication to ${behind.join(", ")} is broken or behind.`
      : undefined;
  const detail = last.acks > 0 ? "synchronous" : "asynchronous";
  const figures = { replicasInSync: record?.inSync.length ?? 0 };
  const problem = degraded === undefined ? {} : { degraded, ...(isBlocked ? { unavailable: degraded } : {}) };
  const failover = record?.primary === ctx.node ? failoverOf(record, peers, measurement, mayWait([])) : {};
  return { record, report: { state: "promoted", detail, figures, ...problem, ...failover } };
}

/**
 * After a clean stop of the primary, only a copy that reaches `offset` may succeed it. Without quorum, the rules for a
 * crash apply.
 */
export async function closeRecord(
  ctx: Instance,
  history: string,
  offset: number,
  backlog?: ArchiveBacklog,
): Promise<void> {
  await updateRecord(ctx.record, (record) =>
    record?.primary === ctx.node && record.history === history
      ? { ...record, floor: offset, isClosed: true, ...(backlog === undefined ? {} : { backlog }) }
      : undefined,
  ).catch((error: unknown) => ctx.log.warn(`The end of the primary's log was not recorded: ${String(error)}`));
}

/** Why a planned switchover would lose data or leave no primary. */
export function switchoverProblem({ last, caughtUp }: Measurement, target: string | undefined): string | undefined {
  if (target === undefined) return "No replica can take over. `systole status` shows the state of each.";
  if (caughtUp.includes(target)) return undefined;
  const link = last.links.find(({ node }) => node === target);
  if (link === undefined) return `${target} is not replicating, so it lacks the latest writes.`;
  return `${target} is ${last.position.offset - link.offset} bytes behind, and has not caught up within 2 s.`;
}

// The primary's side of replication. At each monitor, it updates which replicas the shared record (record.ts) lists as
// followers and as in sync, and reports on them. docs/internals/replication.md has the terms and the proof.

import type { ResourceReport } from "systole/sdk";
import { SCORES, termOf } from "./election.ts";
import { forecastElection } from "./forecast.ts";
import { recordedHistories } from "./histories.ts";
import { MEASURE_TIMEOUT_MS, type Measurement, receivingNodes, recordCaughtUp } from "./measurement.ts";
import { type Instance, mayFollow, type Notice, type Peer, publish, readNotice, readPeers, withdraw } from "./peers.ts";
import { noteNoPrimary, noteRunningPrimary, setProvenance, wasUnmanaged } from "./provenance.ts";
import {
  type ArchiveBacklog,
  forksOf,
  type HistoryEnd,
  MAX_FORKS,
  nodeSet,
  type Position,
  type ReplicationRecord,
  readRecord,
  updateRecord,
} from "./record.ts";
import { chosenNode } from "./rules.ts";

const RECHECK_MS = 1_000;
/** How many lagging replicas the primary lists in its notice (peers.ts). An attribute's size is limited. */
const MAX_LAGS = 32;
/** The role is withheld, because the cluster would send the clients to this server. */
const AWAITS_ADOPTION = {
  state: "running",
  degraded: "It was promoted by hand. It gets no clients until the resource is managed again.",
} as const;
export const CONTESTED = {
  state: "running",
  degraded: "Another copy was promoted by hand meanwhile. Stop one of the two.",
} as const;
const PROMOTED_OUTSIDE = { failed: "It was promoted outside the cluster" } as const;

/**
 * Updates the record's `followers`, `acks` and `floor` after a measurement. `mayConnect`: the nodes that are or may
 * become connected.
 *
 * It keeps this invariant: each acknowledged commit lies before `floor`, or is on `acks` of the `followers`. More
 * followers or fewer `acks` promise less, and are recorded at once. Fewer followers or more `acks` ("narrower") are
 * true only of later commits, so they are recorded together with a new `floor`.
 */
export function withFollowers(
  record: ReplicationRecord,
  { first, last, caughtUp }: Measurement,
  mayConnect: readonly string[],
): ReplicationRecord {
  const links = [...first.links, ...last.links];
  const acknowledging = links.filter((link) => link.isAcknowledging).map(({ node }) => node);
  const acks = Math.min(first.acks, last.acks);
  // A replica that has caught up, and for which no commit waits, need not be a follower.
  const isExempt = (node: string): boolean => caughtUp.includes(node) && !acknowledging.includes(node);
  const followers = nodeSet([...acknowledging, ...mayConnect.filter((node) => acks === 0 || !isExempt(node))]);
  const all = nodeSet([...record.followers, ...followers]);

  if (acks === 0) return { ...record, acks, followers };
  const isNarrower = acks > record.acks || followers.length < all.length;

  // Everything acknowledged under the old conditions lies before the new floor. Until enough followers have it, the old
  // conditions stay, unless they admit nobody.
  const isReached = caughtUp.filter((node) => acknowledging.includes(node)).length >= acks;
  if (isNarrower && (isReached || (record.acks === 0 && record.inSync.length === 0)))
    return { ...record, acks, followers, floor: first.position.offset };
  return { ...record, acks: Math.min(acks, record.acks), followers: all };
}

/** Called by each monitor that finds the instance's own server as a primary. */
export async function notePrimary(ctx: Instance): Promise<void> {
  const isProbe = (await ctx.schedule.intervalMs()) === 0;
  const record = await readRecord(ctx.record);
  const isRecordedPrimary = record === undefined || record.primary === ctx.node;
  // In maintenance, the record's primary gets a higher score than a server that was promoted by hand.
  if (isProbe) await ctx.promotionScore(isRecordedPrimary && wasUnmanaged(ctx) ? SCORES.recorded : SCORES.primary);

  // Whether an administrator has just been in charge. Under Pacemaker, which gives no `placement`, only the probe after
  // a cleanup shows that.
  const isHandedBack = ctx.placement === undefined ? isProbe && !isRecordedPrimary : wasUnmanaged(ctx);
  if (isHandedBack && (isProbe || !isRecordedPrimary)) await noteRunningPrimary(ctx, true);
}

/**
 * Called by a monitor that finds no server. One that an administrator has stopped must not keep its score and its
 * notice as the primary, or the end of the maintenance would plan to promote it again.
 */
export async function noteNoServer(ctx: Instance): Promise<void> {
  if (!wasUnmanaged(ctx)) return;

  await noteNoPrimary(ctx);
  if ((await readNotice(ctx, ctx.node)) === undefined) return;
  await ctx.promotionScore(SCORES.never);
  await withdraw(ctx);
}

async function promotedNodes({ cluster }: Instance): Promise<readonly string[]> {
  return (await cluster.instances()).filter(({ role }) => role === "promoted").map(({ node }) => node);
}

/**
 * Whether the recorded primary has returned, while the resource is unmanaged, beside a copy that was promoted in its
 * absence. Only the operator knows which is current, so a recurring monitor reports `CONTESTED`, and clients get neither.
 */
export async function isContested(ctx: Instance): Promise<boolean> {
  if (!ctx.placement?.isUnmanaged || (await ctx.schedule.intervalMs()) === 0) return false;

  const record = await readRecord(ctx.record);
  const hasRival = record?.primary === ctx.node && record.primaries?.some((node) => node !== ctx.node) === true;
  // It has withdrawn its notice when it was found stopped.
  return hasRival && (await readNotice(ctx, ctx.node)) === undefined;
}

/** The record of a server that is the primary without an election. `parent`: where its history has left the record's. */
export function adoptionRecord(
  record: ReplicationRecord | undefined,
  primary: string,
  { database, history, offset }: Position,
  parent: HistoryEnd | undefined,
): ReplicationRecord {
  const forks = [...forksOf(record, database), ...(parent ? [{ history, parent }] : [])].slice(-MAX_FORKS);
  return {
    term: termOf(record) + 1,
    primary,
    database,
    history,
    forks,
    floor: offset,
    isClosed: false,
    inSync: [],
    acks: 0,
    followers: [],
    joins: 0,
  };
}

/**
 * Builds the record that adopts this node's server as the primary, when the record does not name its history. Undefined
 * unless it is the only primary. A successor must also be the operator's choice, and have an unused history; otherwise
 * it must be promoted again, to get a new one. While the resource is unmanaged, the operator has not chosen yet.
 */
async function adopted(
  ctx: Instance,
  record: ReplicationRecord | undefined,
  position: Position,
  parentIn: Supervision["parentIn"],
): Promise<ReplicationRecord | undefined> {
  if ((await promotedNodes(ctx)).join() !== ctx.node) return undefined;
  const isSuccessor = record !== undefined && record.primary !== ctx.node;
  const isHistoryUsed = record !== undefined && recordedHistories(record).some((used) => used >= position.history);
  if (isSuccessor && (ctx.placement?.isUnmanaged || chosenNode(record) !== ctx.node || isHistoryUsed)) return undefined;
  return adoptionRecord(record, ctx.node, position, record && parentIn?.(record));
}

/** The warning while the primary of an asynchronous failover has not caught up. `caughtUp`: in this term, ever. */
async function leftBehindWarning(
  ctx: Instance,
  record: ReplicationRecord | undefined,
  caughtUp: readonly string[],
): Promise<Pick<ResourceReport, "warning">> {
  const { failedPrimary: node = ctx.node, isSynchronous } = record?.parent ?? {};
  if (isSynchronous || node === ctx.node || caughtUp.includes(node)) return {};
  if (!(await ctx.cluster.nodes()).some(({ name }) => name === node)) return {};
  return {
    warning: `The failover may have left acknowledged writes behind, in the data on ${node}. They are kept there when ${node} becomes a replica.`,
  };
}

function confirmingNodes({ last, caughtUp }: Measurement): string[] {
  return last.links.filter((link) => link.isAcknowledging && caughtUp.includes(link.node)).map(({ node }) => node);
}

/**
 * The report of which replicas could take over. `waitsAlone`: commits keep waiting when no replica is left. A replica
 * stays in sync for a while after it has frozen, so only one that has just answered is named. If none has, there is no
 * report, because the replicas may be merely slow.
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

/** `isDelayed`: commits wait for replicas that have not caught up. `isBlocked`: too few of those still receive. */
function problemOf(behind: readonly string[], isDelayed: boolean, isBlocked: boolean): string | undefined {
  if (isBlocked) return "Commits are waiting, because too few synchronous replicas confirm them. Bring a replica back.";
  if (isDelayed) return "Commits are slow, because the synchronous replicas are still receiving earlier writes.";
  return behind.length > 0 ? `Replication to ${behind.join(", ")} is broken or behind.` : undefined;
}

/**
 * With `synchronous=preferred`, a replica may still be recent enough for a failover while commits do not wait for it.
 */
function asynchronousDetail(mayWait: Supervision["mayWait"]): string {
  return mayWait(true) && !mayWait(false) ? "asynchronous until a replica confirms commits" : "asynchronous";
}

export interface Supervision {
  /** Whether commits keep waiting, given whether a replica still receives. */
  readonly mayWait: (hasReceiver: boolean) => boolean;
  readonly notice: Pick<Notice, "backlog" | "server" | "condition">;
  /** Where the primary's history has left that of a record which does not name it. */
  readonly parentIn?: (record: ReplicationRecord) => HistoryEnd | undefined;
}

interface Supervised {
  readonly report: ResourceReport | typeof PROMOTED_OUTSIDE;
  readonly record: ReplicationRecord | undefined;
  /** Commits that wait would be confirmed. */
  readonly hasReceiver: boolean;
}

/** Removes what only an election needs from the record, because a primary runs. */
function withoutElection(record: ReplicationRecord, takeDataOf: string | undefined): ReplicationRecord {
  const { accepted: _accepted, rival: _rival, primaries: _primaries, backlog: _backlog, taken, ...rest } = record;
  return { ...rest, isClosed: false, ...(taken !== undefined && taken === takeDataOf && { taken }) };
}

/**
 * The shared part of the primary's monitor. It updates the record from the measurement, publishes the replicas' lags,
 * and builds the report. If the record does not name this server and its history, the server is adopted if it may be
 * (`adopted`). A server that is left beside another recorded primary is reported as failed.
 */
export async function supervise(
  ctx: Instance,
  measurement: Measurement,
  { mayWait, notice, parentIn }: Supervision,
): Promise<Supervised> {
  const { first, last, caughtUp } = measurement;
  // Commits begin to wait for a replica that has caught up, and go on waiting for as long as it receives.
  const receivers = last.acks > 0 ? await receivingNodes(ctx, measurement) : caughtUp;
  const agesMs = await recordCaughtUp(ctx, caughtUp);
  const horizonMs = (await ctx.schedule.intervalMs()) + MEASURE_TIMEOUT_MS;
  const lagBytes = (node: string) =>
    Math.max(0, last.position.offset - (last.links.find((link) => link.node === node)?.offset ?? last.position.offset));
  // A replica stays in sync only if it will still be within `maxLag` at the next measurement.
  const isRecent = (node: string) => (agesMs.get(node) ?? Number.POSITIVE_INFINITY) + horizonMs <= ctx.params.maxLag;

  let peers: readonly Peer[] = [];
  const hasReceiver = () => peers.some((peer) => mayFollow(peer) && receivers.includes(peer.node));
  const record = await updateRecord(ctx.record, async (stored) => {
    // Read after the record: a follower publishes first and registers second.
    peers = await readPeers(ctx);
    const isOwn = stored?.primary === ctx.node && stored.history === first.position.history;
    const current = isOwn ? stored : await adopted(ctx, stored, first.position, parentIn);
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

    const next = withoutElection(withFollowers({ ...current, outOfSync }, measurement, running), ctx.params.takeDataOf);
    return { ...next, inSync, ...(mayWait(hasReceiver()) ? {} : { acks: 0 }) };
  });

  if (record !== undefined && record.primary !== ctx.node) {
    if (ctx.placement?.isUnmanaged) return { record, report: AWAITS_ADOPTION, hasReceiver: false };
    // The cluster demotes an instance that it finds promoted against its plan, but not one that a probe has found so.
    const report = (await promotedNodes(ctx)).includes(ctx.node) ? PROMOTED_OUTSIDE : ({ state: "promoted" } as const);
    return { record, report, hasReceiver: false };
  }
  if (record !== undefined) await setProvenance(ctx, undefined);

  const behind = peers
    .map(({ node }) => node)
    .filter((node) => !caughtUp.includes(node) || !record?.inSync.includes(node));
  const measurable = behind.filter((node) => agesMs.has(node) || lagBytes(node) > 0).slice(0, MAX_LAGS);
  const lags = measurable.map((node) => ({ node, bytes: lagBytes(node), ms: agesMs.get(node) ?? 0 }));
  await publish(ctx, { role: "primary", lags, ...notice });
  await ctx.promotionScore(SCORES.primary);

  const isDelayed = confirmingNodes(measurement).length < last.acks;
  const isBlocked =
    isDelayed && last.links.filter((link) => link.isAcknowledging && receivers.includes(link.node)).length < last.acks;
  if (behind.length > 0 || isDelayed || record === undefined) await ctx.schedule.recheck(RECHECK_MS);

  const degraded = problemOf(behind, isDelayed, isBlocked);
  const detail = last.acks > 0 ? "synchronous" : asynchronousDetail(mayWait);
  const figures = { replicasInSync: record?.inSync.length ?? 0 };
  const problem = degraded === undefined ? {} : { degraded, ...(isBlocked ? { unavailable: degraded } : {}) };
  const failover = record && failoverOf(record, peers, measurement, mayWait(false));
  const warning = await leftBehindWarning(ctx, record, [...agesMs.keys()]);
  const report = { state: "promoted", detail, figures, ...problem, ...warning, ...failover } as const;
  return { record, report, hasReceiver: hasReceiver() };
}

/**
 * Records that the primary has stopped cleanly at `offset`, so that only a copy that reaches it may succeed. Without
 * quorum, this only warns, and the rules for a crash apply.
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

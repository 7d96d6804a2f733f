// The side of a replica that follows a primary: it registers in the shared record (record.ts), sets its promotion
// score, and builds its status report.

import type { ResourceReport } from "systole/sdk";
import { type Candidacy, SCORES } from "./election.ts";
import { type Instance, isDefective, type Notice, type Peer, publish, readNotice } from "./peers.ts";
import { NotCommitted, nodeSet, type ReplicationRecord, readRecord, updateRecord } from "./record.ts";

/**
 * Adds this replica to the record's followers. Must precede each connection to a primary: from then on, this replica
 * may hold the only copy of an acknowledged commit.
 */
export async function registerFollower(ctx: Instance): Promise<void> {
  // A damaged or unreachable copy gives up its score from the election. With that score, a constraint could move the
  // role here from the new primary.
  if (isDefective((await readNotice(ctx, ctx.node))?.condition)) await ctx.promotionScore(SCORES.never);

  // Publish first and register second. The primary reads in the opposite order, so it cannot remove this follower
  // unnoticed (docs/internals/replication.md, "Why no synchronous commit is lost").
  if (!(await publish(ctx, { role: "replica" })))
    throw new NotCommitted("the cluster did not confirm an attribute in time.");
  await updateRecord(
    ctx.record,
    (record) => record && { ...record, followers: nodeSet([...record.followers, ctx.node]), joins: record.joins + 1 },
  );
}

/**
 * Whether data may be rewound to this primary or replaced from it: the record names it, and its promotion is confirmed.
 * Also true while there is no record.
 */
export function isAdmitted(record: ReplicationRecord | undefined, primary: Peer): boolean {
  return record === undefined || (record.primary === primary.node && record.isUnverified !== true);
}

/**
 * Sets the score and builds the report. `problem`: why the replica does not stream. `penalty`: the points off its
 * score. `condition` and `refusedBy` are published for the other nodes.
 */
export async function reportFollower(
  ctx: Instance,
  primary: Peer,
  problem: string | undefined,
  { penalty = 0, ...notice }: Pick<Candidacy, "penalty" | "condition"> & Pick<Notice, "refusedBy">,
): Promise<ResourceReport> {
  const isInSync = (await readRecord(ctx.record))?.inSync.includes(ctx.node) === true;
  await publish(ctx, { role: "replica", ...notice });
  await ctx.promotionScore(isInSync && !isDefective(notice.condition) ? SCORES.replica - penalty : SCORES.never);
  if (!isInSync || problem !== undefined) await ctx.schedule.recheck(1_000);

  const lag = primary.notice?.lags?.find(({ node }) => node === ctx.node);
  const { bytes: lagBytes = 0, ms: lagMs = 0 } = lag ?? {};
  const isMeasured = lag !== undefined || (isInSync && problem === undefined);
  // The primary cannot count the bytes of a replica that is not connected.
  const figures = problem !== undefined && lagBytes === 0 ? { lagMs } : { lagBytes, lagMs };
  const report = { state: "running", ...(isMeasured ? { figures } : {}) } as const;

  if (problem !== undefined) return { ...report, detail: "not replicating", degraded: problem };
  if (isInSync) return { ...report, detail: "streaming" };
  return { ...report, detail: "catching up", degraded: `It is behind ${primary.node}, and cannot take over yet.` };
}

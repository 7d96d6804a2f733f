// Monitors a PostgreSQL instance while there is no primary. The instance stands for election: it publishes its position
// and a promotion score (shared/replication/election.ts).

import type { ResourceReport } from "systole/sdk";
import { refusalAdvice } from "../shared/replication/advice.ts";
import {
  type Candidacy,
  mayStand,
  publishPosition,
  publishUnfit,
  SCORES,
  standForElection,
} from "../shared/replication/election.ts";
import { type Position, readRecord } from "../shared/replication/record.ts";
import { freeBytes } from "./files.ts";
import { conditionOf } from "./health/condition.ts";
import { RECHECK_MS, RECOVERING } from "./jobs.ts";
import type { Ctx } from "./parameters.ts";
import { positionOf, type Reading, replayLagBytes } from "./reading.ts";
import { reconfigure, upstreamSettings } from "./settings.ts";
import { withAncestors } from "./timelines.ts";

const MIB = 1024 * 1024;
/** A promotion writes a WAL segment, and the next one follows soon. */
const ROOM_TO_PROMOTE_BYTES = 32 * MIB;
/**
 * A smaller replay lag costs no points while the replay works. It is replayed at once, and the score would otherwise
 * change at each monitor.
 */
const NEGLIGIBLE_LAG_BYTES = 16 * MIB;

/** What a standby's promotion score loses because it has to replay WAL first: one point for each doubling. */
export function replayPenalty(reading: Reading): number {
  const lagBytes = replayLagBytes(reading);
  if (lagBytes === 0 || (reading.replay === "working" && lagBytes < NEGLIGIBLE_LAG_BYTES)) return 0;
  return 1 + Math.max(0, Math.floor(Math.log2(lagBytes / MIB)));
}

/** Sets the score. Resolves with why this copy is not promoted, and with a node that has newer data. */
export async function stand(ctx: Ctx, own: Position, candidacy: Omit<Candidacy, "isAble">) {
  await ctx.schedule.recheck(RECHECK_MS);
  const isFull = (await freeBytes(ctx)) < ROOM_TO_PROMOTE_BYTES;
  const { refusal, newer } = await standForElection(ctx, own, { ...candidacy, isAble: !isFull });

  if (refusal !== undefined) return { newer, degraded: await refusalAdvice(ctx, refusal) };
  return isFull ? { newer, degraded: "It cannot be promoted, because its disk has too little room." } : { newer };
}

/**
 * Monitors a standby. `reading`: undefined until it accepts connections. `isImminent`: a promotion is about to begin.
 */
export async function monitorCandidate(
  ctx: Ctx,
  reading: Reading | undefined,
  isImminent: boolean,
): Promise<ResourceReport> {
  // A rival is a copy that may have writes which the record does not know. The last primary may then return with other
  // data, so disconnect from it until the WAL has been compared.
  const record = await readRecord(ctx.record);
  if (record?.rival !== undefined) await reconfigure(ctx, await upstreamSettings(ctx, undefined));

  // The position is final only once the standby has read all of its own WAL (`isSettled`).
  const own = reading?.isSettled === true ? await withAncestors(ctx, positionOf(reading)) : undefined;
  if (reading === undefined || own === undefined || !(await mayStand(ctx, own))) {
    await ctx.schedule.recheck(RECHECK_MS);
    await ctx.promotionScore(SCORES.never);
    await (own === undefined ? publishPosition(ctx, undefined) : publishUnfit(ctx));
    const reason = "its data was restored from a backup, is damaged or was about to be replaced, so it may lack writes";
    return own === undefined
      ? RECOVERING
      : { state: "running", degraded: await refusalAdvice(ctx, { code: "behind", reason }) };
  }

  const condition = await conditionOf(ctx, reading);
  const { newer, ...verdict } = await stand(ctx, own, { isImminent, penalty: replayPenalty(reading), condition });
  // Fetch the WAL of the newest copy, without a slot. That copy may be damaged or barred from promotion, and this one
  // then qualifies with its WAL.
  if (newer !== undefined) await reconfigure(ctx, await upstreamSettings(ctx, newer, false));
  return { state: "running", detail: "no primary", figures: { replayLagBytes: replayLagBytes(reading) }, ...verdict };
}

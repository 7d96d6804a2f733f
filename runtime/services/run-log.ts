// The run log: what a node's process leaves to the next one during one boot of the machine. From the log, a starting
// node derives the report that tells the coordinator whether it is in a crash loop.

import type { Static } from "typebox";
import * as Type from "typebox";
import type { Incarnation } from "../kernel/membership/view.ts";
import type { QuorumState } from "../kernel/messages.ts";
import { FEATURES } from "../kernel/release.ts";
import { LOOP_PERIOD_MS, LOOP_RESTARTS, type RestartReport } from "../model/fencing/restarts.ts";

export const runLogSchema = Type.Object({
  /** The first incarnation that has kept this log. */
  since: Type.Integer(),
  /** The machine's uptime at each recent restart. Absent after a clean stop. */
  restartsMs: Type.Optional(Type.Array(Type.Number())),
  /** The transient attributes that the next incarnation inherits, as names and values. */
  attributes: Type.Optional(Type.Array(Type.Tuple([Type.String(), Type.String()]))),
  /** See `mayRejoinAfterCrash`. */
  mayRejoin: Type.Optional(Type.Boolean()),
});
export type RunLog = Static<typeof runLogSchema>;

export function logAfterStart(log: RunLog | undefined, incarnation: Incarnation, uptimeMs: number): RunLog {
  const recentMs = log?.restartsMs?.filter((atMs) => uptimeMs - atMs < LOOP_PERIOD_MS);
  const restartsMs = recentMs === undefined ? [] : [...recentMs, uptimeMs].slice(-LOOP_RESTARTS);
  return { since: Math.min(log?.since ?? incarnation, incarnation), restartsMs, attributes: log?.attributes ?? [] };
}

export function logAfterCleanStop({ since }: RunLog): RunLog {
  return { since };
}

/**
 * Whether the peers should wait for this node if it crashes now, and the next process may take over its armed watchdog.
 * That is for a member of a primary view that is neither stopping nor in a crash loop. A node of 0.4.0 would take the
 * next incarnation as proof of a reset.
 */
export function mayRejoinAfterCrash(log: RunLog, standing: QuorumState | undefined, isStopping: boolean): boolean {
  if (standing === undefined || isStopping || isLoop(log)) return false;
  if (standing.view.members.some(({ featureLevel }) => featureLevel < FEATURES.crashGrace)) return false;
  return standing.established ? standing.primary : log.mayRejoin === true;
}

function isLoop({ restartsMs }: RunLog): boolean {
  return restartsMs?.length === LOOP_RESTARTS;
}

export function restartReportOf(log: RunLog, hasPrograms: boolean, epochMs: number): RestartReport {
  const { since, restartsMs, attributes } = log;
  const hasCrashed = restartsMs !== undefined && restartsMs.length > 0;
  const loopEpochSeconds = isLoop(log) ? Math.floor(epochMs / 1_000) : undefined;
  return { since, hasCrashed, hasPrograms, loopEpochSeconds, attributes };
}

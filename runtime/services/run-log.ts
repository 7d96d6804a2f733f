// The run log: what a node remembers of its own restarts during one boot of the machine. From the log, a starting node
// derives the report that tells the coordinator whether it is in a crash loop.

import type { Static } from "typebox";
import * as Type from "typebox";
import type { Incarnation } from "../kernel/membership/view.ts";
import { LOOP_PERIOD_MS, LOOP_RESTARTS, type RestartReport } from "../model/fencing/restarts.ts";

export const runLogSchema = Type.Object({
  /** The first incarnation that has kept this log. */
  since: Type.Integer(),
  /** The machine's uptime at each recent restart. Absent after a clean stop. */
  restartsMs: Type.Optional(Type.Array(Type.Number())),
});
export type RunLog = Static<typeof runLogSchema>;

export function logAfterStart(log: RunLog | undefined, incarnation: Incarnation, uptimeMs: number): RunLog {
  const recentMs = log?.restartsMs?.filter((atMs) => uptimeMs - atMs < LOOP_PERIOD_MS);
  const restartsMs = recentMs === undefined ? [] : [...recentMs, uptimeMs].slice(-LOOP_RESTARTS);
  return { since: Math.min(log?.since ?? incarnation, incarnation), restartsMs };
}

export function logAfterCleanStop({ since }: RunLog): RunLog {
  return { since };
}

export function restartReportOf({ since, restartsMs }: RunLog, hasPrograms: boolean, epochMs: number): RestartReport {
  const isLoop = restartsMs?.length === LOOP_RESTARTS;
  const hasCrashed = restartsMs !== undefined && restartsMs.length > 0;
  return { since, hasCrashed, hasPrograms, loopEpochSeconds: isLoop ? Math.floor(epochMs / 1_000) : undefined };
}

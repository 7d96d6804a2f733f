// Keeps the log of a member's processes in the memory of its boot.

import { uptime } from "node:os";
import type { Incarnation } from "../kernel/membership/view.ts";
import type { RestartReport } from "../model/fencing/restarts.ts";
import { epochMs } from "../os/clock.ts";
import type { BootMemory } from "../plugin-host/mod.ts";
import { logAfterCleanStop, logAfterStart, restartReportOf } from "../services/run-log.ts";

/** Undefined if the log cannot be kept. */
export function noteStart(
  memory: BootMemory,
  incarnation: Incarnation,
  hasPrograms: boolean,
): RestartReport | undefined {
  const log = memory.updateRunLog((before) => logAfterStart(before, incarnation, uptime() * 1_000));
  return log && restartReportOf(log, hasPrograms, epochMs());
}

export function noteCleanStop(memory: BootMemory, incarnation: Incarnation): void {
  memory.updateRunLog((log = { since: incarnation }) => logAfterCleanStop(log));
}

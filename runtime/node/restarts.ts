// Keeps the log of a member's processes in the memory of its boot.

import { uptime } from "node:os";
import { Check } from "typebox/schema";
import type { Incarnation } from "../kernel/membership/view.ts";
import type { RestartReport } from "../model/fencing/restarts.ts";
import { tryParseJson } from "../model/values/text.ts";
import { epochMs } from "../os/clock.ts";
import type { BootMemory } from "../plugin-host/mod.ts";
import { logAfterCleanStop, logAfterStart, type RunLog, restartReportOf, runLogSchema } from "../services/run-log.ts";

/** Without ".json", which names the resources in the boot memory. */
const FILE = "runs";

function readLog(memory: BootMemory): RunLog | undefined {
  const log = tryParseJson(memory.read(FILE) ?? "");
  return Check(runLogSchema, log) ? log : undefined;
}

/** Undefined if the log cannot be kept. */
export function noteStart(
  memory: BootMemory,
  incarnation: Incarnation,
  hasPrograms: boolean,
): RestartReport | undefined {
  const log = logAfterStart(readLog(memory), incarnation, uptime() * 1_000);
  return memory.write(FILE, JSON.stringify(log)) ? restartReportOf(log, hasPrograms, epochMs()) : undefined;
}

export function noteCleanStop(memory: BootMemory): void {
  const log = readLog(memory);
  if (log !== undefined) memory.write(FILE, JSON.stringify(logAfterCleanStop(log)));
}

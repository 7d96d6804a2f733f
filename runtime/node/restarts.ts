// Records the starts and clean stops of a member's processes during one boot (services/run-log.ts). The log is in the
// boot memory: a directory in a memory file system.

import { uptime } from "node:os";
import { Check } from "typebox/schema";
import type { Incarnation } from "../kernel/membership/view.ts";
import type { RestartReport } from "../model/fencing/restarts.ts";
import { tryParseJson } from "../model/values/text.ts";
import { epochMs } from "../os/clock.ts";
import { EXIT } from "../os/errors.ts";
import type { BootMemory } from "../plugin-host/mod.ts";
import { logAfterCleanStop, logAfterStart, type RunLog, restartReportOf, runLogSchema } from "../services/run-log.ts";

/** The file's name. It has no ".json", because such files in the boot memory belong to resources. */
const FILE = "runs";

/**
 * Notes the start of an incarnation, and later its clean stop. Returns the report of this restart; undefined if the log
 * cannot be written. `hasPrograms`: programs of an earlier process's unfinished operations may still run.
 */
export function logRun(
  memory: BootMemory,
  incarnation: Incarnation,
  hasPrograms: boolean,
  ended: Promise<{ readonly code: number }>,
): RestartReport | undefined {
  const before = tryParseJson(memory.read(FILE) ?? "");
  const log = logAfterStart(Check(runLogSchema, before) ? before : undefined, incarnation, uptime() * 1_000);
  const write = (next: RunLog) => memory.write(FILE, JSON.stringify(next));

  void ended.then(({ code }) => code === EXIT.ok && write(logAfterCleanStop(log)));
  return write(log) ? restartReportOf(log, hasPrograms, epochMs()) : undefined;
}

// Adds to the report of a server what needs attention apart from its replication.

import type { ResourceReport } from "systole/sdk";
import type { Ctx } from "../parameters.ts";
import type { Reading } from "../reading.ts";
import { accessProblem, isCutOffPrimary } from "./access.ts";
import { damageProblem } from "./condition.ts";

const MIB = 1024 * 1024;
/** One segment, which the server keeps anyway. */
const HARMLESS_BYTES = 16 * MIB;
/** Limited by the length of a report. */
const MAX_NAMED_SLOTS = 4;
/** The warning about a slot holds up procedures, so it must end soon after the operator has dropped that. */
const SLOT_RECHECK_MS = 2_000;

function withProblem(report: ResourceReport, problem: string | undefined): ResourceReport {
  return problem === undefined ? report : { ...report, degraded: `${report.degraded ?? ""} ${problem}`.trim() };
}

async function withUnusedSlots(ctx: Ctx, report: ResourceReport, { unusedSlots }: Reading): Promise<ResourceReport> {
  const [largest] = unusedSlots;
  if (largest === undefined) return report;

  const named = unusedSlots.slice(0, MAX_NAMED_SLOTS);
  const more = unusedSlots.length > named.length ? ", and more" : "";
  const figures = { ...report.figures, unusedSlotBytes: largest.bytes };
  if (largest.bytes < HARMLESS_BYTES) {
    const names = named.map(({ name }) => name).join(" and ");
    return { ...report, figures, detail: `${report.detail ?? "standby"}, retains WAL for ${names}${more}` };
  }

  await ctx.schedule.recheck(SLOT_RECHECK_MS);
  const list = named.map(({ name, bytes }) => `${name} (${Number((bytes / MIB).toFixed(1))} MiB)`).join(", ") + more;
  const advice = `If no consumer needs it, run here: SELECT pg_drop_replication_slot('${largest.name}')`;
  return withProblem({ ...report, figures }, `Unused replication slots retain WAL on this standby: ${list}. ${advice}`);
}

export async function withFindings(ctx: Ctx, report: ResourceReport, reading: Reading): Promise<ResourceReport> {
  const problem = (await accessProblem(ctx, reading)) ?? (await damageProblem(ctx, reading));
  const outage = problem !== undefined && (await isCutOffPrimary(ctx, reading)) ? { unavailable: problem } : {};
  return await withUnusedSlots(ctx, { ...withProblem(report, problem), ...outage }, reading);
}

// Adds the problems that do not concern replication to a monitor's report: unreachable addresses, damaged files, unused
// slots, a full disk, and replaced data that is still kept.

import type { ResourceReport } from "systole/sdk";
import { fullDiskProblem, wasDiskHung } from "../../shared/disks.ts";
import { withKeptCopies, withWarning } from "../../shared/kept-copies.ts";
import { currentJob } from "../jobs.ts";
import { findKeptCopies } from "../layout.ts";
import type { Ctx } from "../parameters.ts";
import type { Reading } from "../reading.ts";
import { accessProblem, isCutOffPrimary } from "./access.ts";
import { damageProblem } from "./condition.ts";

const MIB = 1024 * 1024;
/** A slot that retains less causes no warning. This is one segment, which the server keeps anyway. */
const HARMLESS_BYTES = 16 * MIB;
/** Limited by the length of a report. */
const MAX_NAMED_SLOTS = 4;

function withProblem(report: ResourceReport, problem: string | undefined): ResourceReport {
  return problem === undefined ? report : { ...report, degraded: `${report.degraded ?? ""} ${problem}`.trim() };
}

function withUnusedSlots(report: ResourceReport, { unusedSlots }: Reading): ResourceReport {
  const [largest] = unusedSlots;
  if (largest === undefined) return report;

  const named = unusedSlots.slice(0, MAX_NAMED_SLOTS);
  const more = unusedSlots.length > named.length ? ", and more" : "";
  const figures = { ...report.figures, unusedSlotBytes: largest.bytes };
  if (largest.bytes < HARMLESS_BYTES) {
    const names = named.map(({ name }) => name).join(" and ");
    return { ...report, figures, detail: `${report.detail ?? "standby"}, retains WAL for ${names}${more}` };
  }

  const list = named.map(({ name, bytes }) => `${name} (${Number((bytes / MIB).toFixed(1))} MiB)`).join(", ") + more;
  const advice = `If no consumer needs it, run here: SELECT pg_drop_replication_slot('${largest.name}')`;
  return withWarning({ ...report, figures }, `Unused replication slots retain WAL on this standby: ${list}. ${advice}`);
}

export async function withFindings(ctx: Ctx, report: ResourceReport, reading: Reading): Promise<ResourceReport> {
  const problem = (await accessProblem(ctx, reading)) ?? (await damageProblem(ctx, reading));
  const outage = problem !== undefined && (await isCutOffPrimary(ctx, reading)) ? { unavailable: problem } : {};
  return withUnusedSlots({ ...withProblem(report, problem), ...outage }, reading);
}

/** Adds a full disk and kept copies, whether or not the server runs. A hung disk must not be searched. */
export async function withDiskFindings(ctx: Ctx, report: ResourceReport): Promise<ResourceReport> {
  if (await wasDiskHung(ctx)) return report;

  const full = (await currentJob(ctx)) === undefined ? await fullDiskProblem(ctx) : undefined;
  return await withKeptCopies(ctx, withProblem(report, full), () => findKeptCopies(ctx));
}

// Compares the availability record with the outages that a client saw.

import { given } from "../../../runtime/kernel/objects.ts";
import type { Outage } from "../../../runtime/model/records/availability/record.ts";

const TOLERANCE_MS = 1_000;

/** From the last answer before a fault to the first one after it. */
export interface ClientOutage {
  readonly fromEpochMs: number;
  /** Undefined if the service did not come back. */
  readonly toEpochMs: number | undefined;
}

function problemOf({ fromEpochMs, toEpochMs }: ClientOutage, recorded: Outage, maxWidthMs: number): string | undefined {
  const { lastGoodEpochMs, downEpochMs, endEpochMs, lastDownEpochMs = endEpochMs } = recorded;
  if (downEpochMs - lastGoodEpochMs > maxWidthMs + TOLERANCE_MS)
    return `its beginning is uncertain by ${downEpochMs - lastGoodEpochMs} ms`;
  if (fromEpochMs < lastGoodEpochMs - TOLERANCE_MS || fromEpochMs > downEpochMs + TOLERANCE_MS)
    return `it began at ${fromEpochMs}, and is recorded as beginning from ${lastGoodEpochMs} to ${downEpochMs}`;

  if (toEpochMs === undefined) return endEpochMs === undefined ? undefined : "it lasts, and is recorded as over";
  if (endEpochMs === undefined || lastDownEpochMs === undefined) return "it is over, and is recorded as lasting";

  const [seenMs, minMs, maxMs] = [toEpochMs - fromEpochMs, lastDownEpochMs - downEpochMs, endEpochMs - lastGoodEpochMs];
  const isWithin = seenMs >= minMs - TOLERANCE_MS && seenMs <= maxMs + TOLERANCE_MS;
  return isWithin ? undefined : `it took ${seenMs} ms, and is recorded as ${minMs} to ${maxMs} ms`;
}

/** The client needs the server and its address, so it is down from the first of their outages to the last. */
function joined(first: Outage, later: Outage): Outage {
  const { lastDownEpochMs: _, endEpochMs: __, ...beginning } = first;
  const downEpochMs = Math.min(first.downEpochMs, later.downEpochMs);
  const { lastDownEpochMs, endEpochMs } = endOf(later) > endOf(first) ? later : first;
  return { ...beginning, downEpochMs, ...given({ lastDownEpochMs, endEpochMs }) };
}

function endOf({ endEpochMs }: Outage): number {
  return endEpochMs ?? Number.POSITIVE_INFINITY;
}

/** Joins the outages of one incident that overlap. */
function unplannedOutages(all: readonly Outage[]): Outage[] {
  const unplanned = all.filter(({ incident }) => incident !== undefined);
  const outages: Outage[] = [];
  for (const outage of unplanned.toSorted((one, other) => one.lastGoodEpochMs - other.lastGoodEpochMs)) {
    const last = outages.at(-1);
    const overlaps = last !== undefined && last.incident === outage.incident && outage.lastGoodEpochMs <= endOf(last);
    if (overlaps) outages.splice(-1, 1, joined(last, outage));
    else outages.push(outage);
  }
  return outages;
}

/**
 * Each fault must have one unplanned outage, in an incident of its own. `maxWidthMs`: a monitor interval plus the
 * detection.
 */
export function recordProblems(seen: readonly ClientOutage[], all: readonly Outage[], maxWidthMs: number): string[] {
  const recorded = unplannedOutages(all);
  const incidents = new Set(recorded.map(({ incident }) => incident));
  if (recorded.length !== seen.length || incidents.size !== seen.length)
    return [
      `${seen.length} faults are recorded as ${recorded.length} outages in ${incidents.size} incidents: ${JSON.stringify(all)}`,
    ];

  return seen.flatMap((outage, index) => {
    const problem = recorded[index] && problemOf(outage, recorded[index], maxWidthMs);
    return problem === undefined ? [] : `outage ${index + 1}: ${problem}`;
  });
}

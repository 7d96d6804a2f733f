// The availability of a group. It serves only while all of its enabled members do, so its outages are the union of
// theirs.
//
// An outage has uncertain ends: it certainly lasted from `downEpochMs` to `lastDownEpochMs`, and at most from
// `lastGoodEpochMs` to `endEpochMs`. It is planned if it has no incident. Where a planned and an unplanned outage
// overlap, the unplanned one counts.

import { given, groupBy } from "../../../kernel/objects.ts";
import { groupIdOf } from "../../../model/records/availability/groups.ts";
import type { AvailabilityRecord, Outage, ServiceRecord } from "../../../model/records/availability/record.ts";
import { isLeftOut } from "../../../model/records/availability/wanted.ts";
import type { Configured } from "../../../model/status/configured.ts";
import { coveredMs } from "../incidents/periods.ts";
import { availabilityOf, type Interval, type ServiceAvailability } from "./totals.ts";

export interface GroupAvailability extends ServiceAvailability {
  /** The ids of the services that it stands for. */
  readonly members: readonly string[];
}

/** Leaves out the groups of which no member is on record in the period. */
export function groupAvailabilityOf(
  record: AvailabilityRecord,
  configured: Configured,
  period: Interval,
): GroupAvailability[] {
  const groups = groupBy(record.services, ({ id }) => groupIdOf(configured.tree, id));

  return [...groups].flatMap(([id, members]) => {
    if (id === undefined) return [];
    const services = [groupRecord(id, members, configured)];
    const ids = members.map((member) => member.id);
    return availabilityOf({ ...record, services }, period).map((group) => ({ ...group, members: ids }));
  });
}

function groupRecord(id: string, members: readonly ServiceRecord[], configured: Configured): ServiceRecord {
  const outages = members.flatMap((member) => member.outages.filter((outage) => counts(outage, member, configured)));
  const unplanned = merged(outages.filter(({ incident }) => incident !== undefined));
  const planned = outages.filter(({ incident }) => incident === undefined);

  return {
    id,
    role: members.some(({ role }) => role === "promoted") ? "promoted" : "started",
    sinceEpochMs: Math.min(...members.map(({ sinceEpochMs }) => sinceEpochMs)),
    outages: [...unplanned, ...merged(planned.flatMap((outage) => outside(outage, unplanned)))].sort(byBeginning),
  };
}

/**
 * Whether a member's outage counts for its group. It does not if the member was disabled and the group runs without it.
 * Disabling a member that has already stopped leaves no entry in the record, so the configuration has to tell.
 */
function counts(outage: Outage, member: ServiceRecord, configured: Configured): boolean {
  if (outage.incident !== undefined) return true;
  return !outage.isLeftOut && !(outage.end === undefined && isLeftOut(configured, member.id));
}

function byBeginning(first: Outage, second: Outage): number {
  return first.lastGoodEpochMs - second.lastGoodEpochMs;
}

function endOf({ endEpochMs = Number.POSITIVE_INFINITY }: Outage): number {
  return endEpochMs;
}

/** Merges the outages that overlap. The result is sorted oldest first. */
function merged(outages: readonly Outage[]): Outage[] {
  const runs: { readonly first: Outage; last: Outage; readonly parts: Outage[] }[] = [];
  for (const outage of outages.toSorted(byBeginning)) {
    const run = runs.at(-1);
    if (run === undefined || outage.lastGoodEpochMs >= endOf(run.last)) {
      runs.push({ first: outage, last: outage, parts: [outage] });
    } else {
      run.parts.push(outage);
      if (endOf(outage) > endOf(run.last)) run.last = outage;
    }
  }
  return runs.map(({ first, last, parts }) => joined(first, last, parts));
}

/** Joins overlapping parts into one outage, with the cause of the first part and the end of the last. */
function joined({ lastGoodEpochMs, incident, fromNode }: Outage, last: Outage, parts: readonly Outage[]): Outage {
  const untilEpochMs = parts.reduce((latest, part) => Math.max(latest, part.lastDownEpochMs ?? part.downEpochMs), 0);
  const certain = parts.map(({ downEpochMs, lastDownEpochMs = untilEpochMs }) => ({
    startEpochMs: downEpochMs,
    durationMs: lastDownEpochMs - downEpochMs,
  }));
  // The group may have served between two parts, and that time must not count for the lower bound.
  const downEpochMs = untilEpochMs - coveredMs(certain);

  const { endEpochMs, end, toNode } = last;
  const lastDownEpochMs = endEpochMs === undefined ? undefined : untilEpochMs;
  return { lastGoodEpochMs, downEpochMs, ...given({ lastDownEpochMs, endEpochMs, end, incident, fromNode, toNode }) };
}

/** The parts of a planned outage that lie outside of the unplanned ones. */
function outside(planned: Outage, unplanned: readonly Outage[]): Outage[] {
  const parts: Outage[] = [];
  let fromEpochMs = planned.lastGoodEpochMs;
  for (const other of unplanned) {
    if (other.lastGoodEpochMs >= endOf(planned)) break;
    if (other.lastGoodEpochMs > fromEpochMs) parts.push(until(from(planned, fromEpochMs), other.lastGoodEpochMs));
    fromEpochMs = Math.max(fromEpochMs, endOf(other));
  }
  return fromEpochMs < endOf(planned) ? [...parts, from(planned, fromEpochMs)] : parts;
}

function from(outage: Outage, epochMs: number): Outage {
  const lastDownEpochMs = outage.lastDownEpochMs && Math.max(outage.lastDownEpochMs, epochMs);
  const downEpochMs = Math.max(outage.downEpochMs, epochMs);
  return { ...outage, lastGoodEpochMs: epochMs, downEpochMs, ...given({ lastDownEpochMs }) };
}

function until({ toNode: _, ...outage }: Outage, epochMs: number): Outage {
  const downEpochMs = Math.min(outage.downEpochMs, epochMs);
  const lastDownEpochMs = Math.min(outage.lastDownEpochMs ?? epochMs, epochMs);
  return { ...outage, downEpochMs, lastDownEpochMs, endEpochMs: epochMs, end: "continued" };
}

// Sums up the availability record: the downtime and availability of each service over a period.

import type { AvailabilityRecord, Outage, ServiceRecord } from "../../../model/records/availability/record.ts";

/** The true value lies between the two. */
export interface DurationRange {
  readonly minMs: number;
  readonly maxMs: number;
}

export interface Interval {
  readonly sinceEpochMs: number;
  readonly untilEpochMs: number;
}

export interface ServiceAvailability {
  readonly id: string;
  /** A promotable service is up while it has a promoted instance. */
  readonly role: "started" | "promoted";
  /** The part of the period in which the service is on record. */
  readonly observedMs: number;
  /** At the end of the period. */
  readonly state: "up" | "planned" | "unplanned";
  readonly planned: DurationRange & { readonly outages: number };
  readonly unplanned: DurationRange & { readonly outages: number };
  /** The share of the observed time without unplanned downtime, from 0 to 1. */
  readonly availability: { readonly min: number; readonly max: number };
  /** The outages that reach into the period, oldest first. */
  readonly outages: readonly Outage[];
}

/**
 * The part of an outage that lies in the period: the time in which the service was certainly down, and the time in
 * which it may have been.
 */
export function downtimeIn(outage: Outage, { sinceEpochMs, untilEpochMs }: Interval): DurationRange {
  const clipped = (fromMs: number, toMs = untilEpochMs): number =>
    Math.max(0, Math.min(toMs, untilEpochMs) - Math.max(fromMs, sinceEpochMs));
  return {
    minMs: clipped(outage.downEpochMs, outage.lastDownEpochMs),
    maxMs: clipped(outage.lastGoodEpochMs, outage.endEpochMs),
  };
}

/** Leaves out the services that are not on record in the period. */
export function availabilityOf(record: AvailabilityRecord, period: Interval): ServiceAvailability[] {
  return record.services.flatMap((service) => {
    const sinceEpochMs = Math.max(period.sinceEpochMs, record.sinceEpochMs, service.sinceEpochMs);
    return sinceEpochMs < period.untilEpochMs ? serviceAvailability(service, { ...period, sinceEpochMs }) : [];
  });
}

function serviceAvailability({ id, role, outages: all }: ServiceRecord, period: Interval): ServiceAvailability {
  const observedMs = period.untilEpochMs - period.sinceEpochMs;
  const outages = all.filter((outage) => downtimeIn(outage, period).maxMs > 0);
  const total = (isPlanned: boolean) => {
    const parts = outages.filter(({ incident }) => (incident === undefined) === isPlanned);
    const sum = (bound: keyof DurationRange) => parts.reduce((ms, outage) => ms + downtimeIn(outage, period)[bound], 0);
    return { minMs: sum("minMs"), maxMs: sum("maxMs"), outages: parts.length };
  };

  const planned = total(true);
  const unplanned = total(false);
  const last = outages.at(-1);
  const isDown = last !== undefined && (last.endEpochMs ?? Number.POSITIVE_INFINITY) > period.untilEpochMs;
  const state = !isDown ? "up" : last.incident === undefined ? "planned" : "unplanned";
  const availability = { min: 1 - unplanned.maxMs / observedMs, max: 1 - unplanned.minMs / observedMs };
  return { id, role, observedMs, state, planned, unplanned, availability, outages };
}

/** The part of the record that is needed from this time on. */
export function recordSince(record: AvailabilityRecord, epochMs: number): AvailabilityRecord {
  const fromMs = Math.max(epochMs, record.sinceEpochMs);
  const lasts = ({ endEpochMs = fromMs }: Outage): boolean => endEpochMs >= fromMs;
  const causes = new Set(
    record.services.flatMap(({ outages }) => outages.filter(lasts).map((outage) => outage.incident)),
  );
  const incidents = record.incidents.filter(({ id, lastEpochMs }) => lastEpochMs >= fromMs || causes.has(id));

  const ids = new Set<string | undefined>(incidents.map(({ id }) => id));
  const isNeeded = (outage: Outage): boolean => lasts(outage) || ids.has(outage.incident);
  const services = record.services.map((service) => ({ ...service, outages: service.outages.filter(isNeeded) }));
  return { sinceEpochMs: record.sinceEpochMs, services, incidents };
}

// Reads the availability record, and sums it up for each service.

import { leastAvailableFirst } from "../../advice/history/availability/format.ts";
import { type GroupAvailability, groupAvailabilityOf } from "../../advice/history/availability/groups.ts";
import { availabilityOf, type ServiceAvailability } from "../../advice/history/availability/totals.ts";
import { baseId, resourceIds } from "../../model/cib/resources.ts";
import { findResource, resourcePlaces } from "../../model/edits/plan.ts";
import type { AvailabilityRecord } from "../../model/records/availability/record.ts";
import { configuredIn } from "../../model/records/availability/wanted.ts";
import { orThrow, SystoleError } from "../../os/errors.ts";
import type { Connection } from "../connection.ts";
import { queryCib } from "../session.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";

const DEFAULT_RANGE_MS = 30 * 86_400_000;

export interface AvailabilityQuery {
  /** Default: 30 days before the end. */
  readonly sinceEpochMs?: number;
  /** Default: now. */
  readonly untilEpochMs?: number;
  /** Only this resource, or its members. */
  readonly resource?: string | undefined;
}

export interface AvailabilityReport {
  /** The start of the period. It is later than requested if the record begins later. */
  readonly sinceEpochMs: number;
  readonly untilEpochMs: number;
  /**
   * The configured services that are on record, the least available first. The members of groups are listed one by one.
   */
  readonly services: readonly ServiceAvailability[];
  /** The same for the groups, each as one service. */
  readonly groups: readonly GroupAvailability[];
}

/** @throws SystoleError `not-found` for an unknown resource, `invalid-date` for an empty period */
export async function readAvailability(
  connection: Connection,
  query: AvailabilityQuery = {},
): Promise<AvailabilityReport> {
  const untilEpochMs = Math.min(query.untilEpochMs ?? Number.POSITIVE_INFINITY, Date.now());
  const wantedEpochMs = Math.max(0, query.sinceEpochMs ?? untilEpochMs - DEFAULT_RANGE_MS);
  if (!(wantedEpochMs < untilEpochMs))
    throw new SystoleError("invalid-date", "The period is empty. Its start must lie before its end, and in the past.");

  const record = await readRecord(connection, wantedEpochMs);
  const { cib } = await queryCib(connection);
  const only = query.resource === undefined ? undefined : orThrow(findResource(cib, query.resource)).element;
  const ids = new Set(only ? resourceIds(only) : resourcePlaces(cib).keys());

  const sinceEpochMs = Math.min(untilEpochMs, Math.max(wantedEpochMs, record.sinceEpochMs));
  const period = { sinceEpochMs, untilEpochMs };
  const isAsked = ({ id }: ServiceAvailability): boolean => ids.has(baseId(id));
  return {
    ...period,
    services: availabilityOf(record, period).filter(isAsked).sort(leastAvailableFirst),
    groups: groupAvailabilityOf(record, configuredIn(cib), period).filter(isAsked).sort(leastAvailableFirst),
  };
}

export function readRecord(connection: Connection, sinceEpochMs: number): Promise<AvailabilityRecord> {
  return connection.call("availability", { sinceEpochMs }, { timeoutMs: QUERY_TIMEOUT_MS });
}

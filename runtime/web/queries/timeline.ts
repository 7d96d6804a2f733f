// The queries of the timeline: a page of events, incidents and availability. They carry the wording of the commands.

import * as Type from "typebox";
import {
  formatAvailability,
  formatTotal,
  STATE_LABELS,
  shownServices,
} from "../../advice/history/availability/format.ts";
import type { ServiceAvailability } from "../../advice/history/availability/totals.ts";
import {
  formatDowntime,
  formatMissing,
  formatResourceDowntime,
  formatStepTime,
  OUTCOME_LABELS,
  PHASE_NAMES,
  resourceOutcome,
} from "../../advice/history/incidents/format.ts";
import { union } from "../../advice/history/incidents/periods.ts";
import type { HistoryEvent, Incident, IncidentSummary } from "../../advice/history/incidents/types.ts";
import { missingNodes, openIncidents as readOpenIncidents } from "../../client/diagnostics/incidents.ts";
import { given } from "../../kernel/objects.ts";
import { closed } from "../../model/values/schema.ts";
import { MAX_EVENTS } from "../../protocol/peer/events.ts";
import { shownEvent } from "../shown-event.ts";
import { defineQuery } from "./query.ts";

const PAGE_EVENTS = 300;
const MAX_DAYS = 3_660;
/** The periods that the page offers, and a report holds. */
export const AVAILABILITY_DAYS = [1, 7, 30, 365] as const;

export type AvailabilityDays = typeof AVAILABILITY_DAYS;

const name = Type.String({ minLength: 1, maxLength: 1_024 });

const eventFilter = closed({
  text: Type.Optional(name),
  node: Type.Optional(name),
  resource: Type.Optional(name),
  /** The least severity. */
  severity: Type.Optional(Type.Enum(["warning", "error"])),
  untilEpochMs: Type.Optional(Type.Number({ minimum: 0 })),
});

/** Newest first. `olderEpochMs` is the `untilEpochMs` of the next page, if there may be one. */
export const events = defineQuery(eventFilter, async (cluster, { severity, ...filter }) => {
  // Nodes cannot search by severity, so as many events as possible are read for it.
  const limit = severity === undefined ? PAGE_EVENTS : MAX_EVENTS;
  const found = await cluster.diagnostics.events({ ...filter, limit });
  const isWanted = (event: HistoryEvent): boolean =>
    severity === undefined || event.severity === severity || event.severity === "error";
  const oldestMs = found.events.length < limit ? undefined : found.events[0]?.epochMs;
  // The limit may have cut through the oldest millisecond, so the next page begins with that.
  const olderEpochMs = oldestMs !== undefined && oldestMs === filter.untilEpochMs ? oldestMs - 1 : oldestMs;
  const missing = missingNodes(await cluster.status(), found.silent);
  const gap = missing.length === 0 ? undefined : formatMissing(missing);
  return { events: found.events.filter(isWanted).map(shownEvent).reverse(), ...given({ gap, olderEpochMs }) };
});

export const incidents = defineQuery(closed({}), async (cluster) => {
  const list = await cluster.diagnostics.incidents();
  return { ...list, incidents: list.incidents.map(summaryOf) };
});

export const incident = defineQuery(closed({ id: name }), async (cluster, { id }) => {
  const found = await cluster.diagnostics.incident(id);
  return detailsOf(found.incident, found.missing);
});

export const openIncidents = defineQuery(closed({}), async ({ connection }) => ({
  incidents: (await readOpenIncidents(connection)).map(summaryOf),
}));

/**
 * The availability in the last `days`, the least available service first. `rows` has each group in place of its
 * members.
 */
export const availability = defineQuery(
  closed({ days: Type.Integer({ minimum: 1, maximum: MAX_DAYS }) }),
  async (cluster, { days }) => {
    const sinceEpochMs = Date.now() - days * 86_400_000;
    const { services, groups, ...period } = await cluster.diagnostics.availability({ sinceEpochMs });
    return { ...period, services: services.map(rowOf), rows: shownServices(services, groups).map(rowOf) };
  },
);

function rowOf({ id, state, availability: share, planned, unplanned, outages }: ServiceAvailability) {
  return {
    id,
    label: STATE_LABELS[state],
    availability: formatAvailability(share),
    planned: formatTotal(planned),
    unplanned: formatTotal(unplanned),
    ...given({ lastIncident: outages.findLast((outage) => outage.incident !== undefined)?.incident }),
  };
}

export type ShownSummary = ReturnType<typeof summaryOf>;
export type ShownIncident = ReturnType<typeof detailsOf>;

function summaryOf({ id, title, state, outcome, startEpochMs, durationMs, downtime, affected }: IncidentSummary) {
  const texts = { label: OUTCOME_LABELS[outcome], downtimeText: formatDowntime(downtime) };
  return { id, title, state, outcome, startEpochMs, durationMs, downtime, affected, ...texts };
}

function detailsOf(found: Incident, missing: readonly string[]) {
  const { faults, steps, longestStep, phases, resources, notes } = found;
  return {
    ...summaryOf(found),
    faults,
    steps: steps.map((step) => ({ ...step, took: formatStepTime(step), isLongest: step === longestStep })),
    phases: phases.map((phase) => ({
      ...phase,
      name: PHASE_NAMES[phase.kind],
      periods: union(steps.filter(({ kind }) => kind === phase.kind)),
    })),
    resources: resources.map((resource) => ({
      ...resource,
      downFor: formatResourceDowntime(resource),
      label: resourceOutcome(resource),
    })),
    outages: union(resources.flatMap(({ periods }) => periods)),
    notes: missing.length === 0 ? notes : [...notes, formatMissing(missing)],
  };
}

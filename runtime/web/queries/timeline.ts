// The queries of the timeline: a page of events, the list of incidents, and one incident. They carry the wording of `systole incident`.

import * as Type from "typebox";
import { missingNodes } from "../../client/diagnostics/incidents.ts";
import { given } from "../../kernel/objects.ts";
import {
  formatDowntime,
  formatMissing,
  formatResourceDowntime,
  formatStepTime,
  OUTCOME_LABELS,
  PHASE_NAMES,
  resourceOutcome,
} from "../../model/incidents/format.ts";
import { union } from "../../model/incidents/periods.ts";
import type { HistoryEvent, Incident, IncidentSummary } from "../../model/incidents/types.ts";
import { MAX_EVENTS } from "../../protocol/peer/events.ts";
import { shownEvent } from "../shown-event.ts";
import { defineQuery } from "./query.ts";

const PAGE_EVENTS = 300;

const closed = { additionalProperties: false } as const;
const name = Type.String({ minLength: 1, maxLength: 1_024 });

const eventFilter = Type.Object(
  {
    text: Type.Optional(name),
    node: Type.Optional(name),
    resource: Type.Optional(name),
    /** The least severity. */
    severity: Type.Optional(Type.Enum(["warning", "error"])),
    untilEpochMs: Type.Optional(Type.Number({ minimum: 0 })),
  },
  closed,
);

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

export const incidents = defineQuery(Type.Object({}, closed), async (cluster) => {
  const list = await cluster.diagnostics.incidents();
  return { ...list, incidents: list.incidents.map(summaryOf) };
});

export const incident = defineQuery(Type.Object({ id: name }, closed), async (cluster, { id }) => {
  const found = await cluster.diagnostics.incident(id);
  return detailsOf(found.incident, found.missing);
});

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
    resources: resources.map((one) => ({ ...one, downFor: formatResourceDowntime(one), label: resourceOutcome(one) })),
    outages: union(resources.flatMap(({ periods }) => periods)),
    notes: missing.length === 0 ? notes : [...notes, formatMissing(missing)],
  };
}

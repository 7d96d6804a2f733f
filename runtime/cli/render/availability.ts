// Renders the availability of the services, and their outages.

import {
  formatAvailability,
  formatTotal,
  STATE_LABELS,
  shownServices,
} from "../../advice/history/availability/format.ts";
import { downtimeIn, type Interval, type ServiceAvailability } from "../../advice/history/availability/totals.ts";
import { formatRange } from "../../advice/history/incidents/format.ts";
import type { AvailabilityReport } from "../../client/diagnostics/availability.ts";
import { timeText } from "./incident.ts";
import { columns, type RenderOptions, span, wrap } from "./text.ts";

export function renderAvailability(report: AvailabilityReport, withOutages: boolean, options: RenderOptions): string[] {
  const period = `from ${timeText(report.sinceEpochMs)} to ${timeText(report.untilEpochMs)}`;
  const services = shownServices(report.services, report.groups);
  if (services.length === 0) return wrap(`No service is on record ${period}.`, "", options);

  const rows = services.map(({ id, state, availability, unplanned, planned }) => [
    span(id),
    span(STATE_LABELS[state].text, STATE_LABELS[state].tone),
    ...[formatAvailability(availability), formatTotal(unplanned), formatTotal(planned)].map((text) => span(text)),
  ]);
  return [
    ...wrap(`Availability ${period}`, "", options),
    ...columns([header("SERVICE", "STATE", "AVAILABILITY", "UNPLANNED", "PLANNED"), ...rows], "  ", options),
    ...(withOutages ? outageLines(services, report, options) : []),
  ];
}

function outageLines(services: readonly ServiceAvailability[], period: Interval, options: RenderOptions): string[] {
  const rows = services.flatMap(({ id, outages }) =>
    outages.map((outage) => {
      const { lastGoodEpochMs, endEpochMs, incident = "planned" } = outage;
      const end = endEpochMs === undefined ? "still down" : timeText(endEpochMs);
      return [id, timeText(lastGoodEpochMs), end, formatRange(downtimeIn(outage, period)), incident].map((text) =>
        span(text),
      );
    }),
  );
  if (rows.length === 0) return [];
  return ["", ...columns([header("SERVICE", "LAST GOOD", "UNTIL", "DOWNTIME", "INCIDENT"), ...rows], "  ", options)];
}

function header(...titles: readonly string[]) {
  return titles.map((title) => span(title, "dim"));
}

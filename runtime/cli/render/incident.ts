// Renders the list of incidents, and one incident as a waterfall.

import {
  formatDowntime,
  formatElapsed,
  formatMissing,
  formatResourceDowntime,
  formatStepTime,
  OUTCOME_LABELS,
  PHASE_NAMES,
  resourceOutcome,
} from "../../advice/history/incidents/format.ts";
import type { Incident, Step } from "../../advice/history/incidents/types.ts";
import type { FoundIncident, IncidentList } from "../../client/diagnostics/incidents.ts";
import { formatInstant } from "../../model/values/iso8601.ts";
import { columns, displayWidth, line, type RenderOptions, span, wrap } from "./text.ts";

/** Display limits, which `--full` lifts. */
const MAX_STEPS = 25;
const MAX_RESOURCES = 15;
const MAX_FAULTS = 5;
const BAR_COLUMNS = { min: 10, max: 40 };

export function timeText(epochMs: number): string {
  return formatInstant(Math.floor(epochMs / 1000));
}

export function renderIncidents(list: IncidentList, options: RenderOptions): string[] {
  const { incidents, missing, sinceEpochMs, truncated } = list;
  const rows = incidents.map(({ id, outcome, downtime, title }) => {
    const { text, tone } = OUTCOME_LABELS[outcome];
    return [span(id), span(text, tone), span(formatDowntime(downtime)), span(title)];
  });
  const header = ["ID", "OUTCOME", "DOWNTIME", "CAUSE"].map((title) => span(title, "dim"));
  return [
    ...(rows.length === 0
      ? [`No incidents on record since ${timeText(sinceEpochMs)}.`]
      : columns([header, ...rows], "  ", options)),
    ...(truncated
      ? wrap(`The history before ${timeText(sinceEpochMs)} was not read: it has too many events.`, "", options)
      : []),
    ...(missing.length === 0 ? [] : wrap(formatMissing(missing), "", options)),
  ];
}

export function renderIncident(
  { incident, missing }: FoundIncident,
  isFull: boolean,
  options: RenderOptions,
): string[] {
  const { id, title, outcome, startEpochMs, downtime, longestStep, phases, faults, resources } = incident;
  const { text, tone } = OUTCOME_LABELS[outcome];
  const facts = [
    ["Began", timeText(startEpochMs)],
    ["Downtime", formatDowntime(downtime)],
    ["Longest step", longestStep && `${longestStep.title} (${formatStepTime(longestStep)})`],
    [
      "Time spent",
      phases
        .map(({ kind, durationMs }) => `${PHASE_NAMES[kind].toLowerCase()} ${formatElapsed(durationMs)}`)
        .join(", "),
    ],
  ].flatMap(([name = "", value]) => (value ? [[span(`  ${name}`, "dim"), span(value)]] : []));

  const section = <Item>(
    name: string,
    items: readonly Item[],
    limit: number,
    render: (shown: readonly Item[]) => string[],
  ): string[] => {
    const more = isFull ? 0 : items.length - limit;
    const rest = more > 0 ? [line([span(`  and ${more} more; --full shows all`, "dim")], options)] : [];
    return items.length === 0
      ? []
      : ["", line([span(name, "bold")], options), ...render(more > 0 ? items.slice(0, limit) : items), ...rest];
  };

  // The longest steps come first, so that they are the ones shown.
  const steps = incident.steps.toSorted((a, b) => weightOf(b) - weightOf(a));
  const notes = [...incident.notes, ...(missing.length === 0 ? [] : [formatMissing(missing)])];

  return [
    line([span(`Incident ${id}: ${title}`, "bold"), span(" ("), span(text, tone), span(")")], options),
    ...columns(facts, "  ", options),
    ...section("Cause", faults, MAX_FAULTS, (shown) =>
      shown.flatMap((fault) => wrap(`+${formatElapsed(fault.epochMs - startEpochMs)}: ${fault.text}`, "  ", options)),
    ),
    ...section("Steps", steps, MAX_STEPS, (shown) => waterfall(incident, new Set(shown), options)),
    ...section("Resources", resources, MAX_RESOURCES, (shown) => {
      const rows = shown.map((resource) => {
        const end = resourceOutcome(resource);
        return [span(`  ${resource.id}`), span(formatResourceDowntime(resource)), span(end.text, end.tone)];
      });
      return columns(rows, "  ", options);
    }),
    ...notes.flatMap((note) => ["", ...wrap(note, "", options, "dim")]),
  ];
}

/**
 * The priority of a step when not all are shown. Steps that are not done, or concern no resource, always come first.
 */
function weightOf({ outcome, resource, durationMs = 0 }: Step): number {
  return outcome !== "done" || resource === undefined ? Number.MAX_SAFE_INTEGER : durationMs;
}

function waterfall(incident: Incident, shown: ReadonlySet<Step>, options: RenderOptions): string[] {
  const rows = incident.steps
    .filter((step) => shown.has(step))
    .map((step) => ({
      step,
      at: `  +${formatElapsed(step.startEpochMs - incident.startEpochMs)}`,
      took: formatStepTime(step),
    }));
  const widest = (textOf: (row: (typeof rows)[number]) => string): number =>
    rows.reduce((width, row) => Math.max(width, displayWidth(textOf(row))), 0);
  const room =
    options.width - widest(({ at }) => at) - widest(({ step }) => step.title) - widest(({ took }) => took) - 6;
  const width = Math.min(BAR_COLUMNS.max, Math.max(BAR_COLUMNS.min, room));
  const scale = width / Math.max(1, incident.durationMs);
  const [filled, empty] = options.unicode ? ["█", "·"] : ["#", "."];
  const cells = rows.map(({ step, at, took }) => {
    const from = Math.min(width - 1, Math.floor((step.startEpochMs - incident.startEpochMs) * scale));
    const length = Math.min(width - from, Math.max(1, Math.round((step.durationMs ?? 0) * scale)));
    const bar = `${empty.repeat(from)}${filled.repeat(length)}`.padEnd(width, empty);
    const tone = step.outcome === "failed" ? "bad" : step.outcome === "done" ? "plain" : "warn";
    return [span(at, "dim"), span(step.title), span(bar, tone), span(took, tone)];
  });
  return columns(cells, "  ", options);
}

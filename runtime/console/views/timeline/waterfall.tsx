// The steps of an incident on one time axis. It is a table, so that a screen reader gets the same figures as the eye.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { Period, StepKind } from "../../../advice/history/incidents/types.ts";
import type { ShownIncident as Incident } from "../../../web/queries/timeline.ts";
import { duration } from "../../ui/format.tsx";
import { Icon } from "../../ui/icon.tsx";
import { Card } from "../../ui/layout.tsx";
import { Empty } from "../../ui/status.tsx";

/** If an incident has more steps of one kind than this, they are folded into one row. */
const MAX_UNFOLDED = 8;
const MAX_TICKS = 5;
/** Faults that are closer than this part of the axis share a mark. */
const MARK_DISTANCE = 0.1;
const SECOND = 1_000;
const TICK_STEPS_MS = [
  ...[1, 2, 5, 10, 20, 50, 100, 200, 500],
  ...[1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1_800].map((seconds) => seconds * SECOND),
  ...[1, 2, 6, 12, 24, 48, 168].map((hours) => hours * 3_600 * SECOND),
];

type Step = Incident["steps"][number];
type Phase = Incident["phases"][number];

interface Axis {
  readonly startEpochMs: number;
  readonly lengthMs: number;
  readonly tickMs: number;
}

function axisOf({ startEpochMs, durationMs }: Incident): Axis {
  const lengthMs = Math.max(1, durationMs);
  return { startEpochMs, lengthMs, tickMs: TICK_STEPS_MS.find((ms) => lengthMs / ms <= MAX_TICKS) ?? lengthMs };
}

function percent(ms: number, { lengthMs }: Axis): string {
  return `${(100 * ms) / lengthMs}%`;
}

export function Waterfall({ incident }: { incident: Incident }) {
  const { steps, phases, outages, downtimeText } = incident;
  const axis = axisOf(incident);
  const folded = phases.filter((phase) => phase.steps > MAX_UNFOLDED);
  const firsts = new Set(folded.map(({ kind }) => steps.find((step) => step.kind === kind)));
  const rows = steps.map((step, index) => {
    const phase = folded.find(({ kind }) => kind === step.kind);
    if (phase === undefined) return <StepRow key={index} step={step} axis={axis} />;
    return firsts.has(step) && <FoldedRows key={phase.kind} phase={phase} incident={incident} axis={axis} />;
  });

  return (
    <Card title="Recovery" aside={<Legend phases={phases} />} flush>
      {steps.length === 0 ? (
        <Empty icon="clock" title="No step is on record" />
      ) : (
        <table class="waterfall" aria-label="Steps of the recovery" style={{ "--tick": percent(axis.tickMs, axis) }}>
          <thead>
            <tr>
              <th scope="col">Step</th>
              <th scope="col" class="waterfall-axis">
                <span class="visually-hidden">Began</span>
                <Ruler incident={incident} axis={axis} />
              </th>
              <th scope="col">Took</th>
            </tr>
          </thead>
          <tbody>
            {rows}
            {outages.length > 0 && (
              <Row
                class="waterfall-total"
                title="Resources down"
                took={downtimeText}
                bars={outages}
                kind="outage"
                axis={axis}
              />
            )}
          </tbody>
        </table>
      )}
    </Card>
  );
}

function Legend({ phases }: { phases: readonly Phase[] }) {
  return (
    <ul class="waterfall-legend" aria-label="Time spent, longest first">
      {phases.map(({ kind, name, durationMs }) => (
        <li key={kind}>
          <span class={`swatch step-${kind}`} />
          {name} <span class="muted number">{duration(durationMs)}</span>
        </li>
      ))}
    </ul>
  );
}

/** The marks of the faults on the time axis, numbered as in the list of faults. */
function marksOf({ faults }: Incident, { startEpochMs, lengthMs }: Axis) {
  const marks: { afterMs: number; first: number; last: number }[] = [];
  for (const [index, { epochMs }] of faults.entries()) {
    const afterMs = epochMs - startEpochMs;
    const before = marks.at(-1);
    if (before !== undefined && afterMs - before.afterMs < lengthMs * MARK_DISTANCE) before.last = index + 1;
    else marks.push({ afterMs, first: index + 1, last: index + 1 });
  }
  return marks;
}

function Ruler({ incident, axis }: { incident: Incident; axis: Axis }) {
  const ticks = Array.from({ length: Math.floor(axis.lengthMs / axis.tickMs) + 1 }, (_, index) => index * axis.tickMs);
  return (
    <div class="waterfall-ruler" aria-hidden="true">
      {marksOf(incident, axis).map(({ afterMs, first, last }) => (
        <span key={first} class="fault-mark" style={{ left: percent(afterMs, axis) }}>
          {first === last ? first : `${first}–${last}`}
        </span>
      ))}
      {ticks.map((ms) => (
        <span key={ms} class="waterfall-tick" style={{ left: percent(ms, axis) }}>
          {ms === 0 ? "0" : duration(ms)}
        </span>
      ))}
    </div>
  );
}

interface RowProps {
  readonly class?: string;
  readonly title: ComponentChildren;
  readonly took: ComponentChildren;
  readonly kind: StepKind | "outage";
  readonly bars: readonly (Period & { readonly outcome?: Step["outcome"] })[];
  readonly axis: Axis;
}

function Row({ class: className, title, took, kind, bars, axis }: RowProps) {
  const began = `+${duration((bars[0]?.startEpochMs ?? axis.startEpochMs) - axis.startEpochMs)}`;
  return (
    <tr class={className}>
      <th scope="row">{title}</th>
      <td class="waterfall-lane" title={`Began at ${began}`}>
        <span class="visually-hidden">{began}</span>
        <div class="waterfall-track">
          {bars.map(({ startEpochMs, durationMs = 0, outcome = "done" }, index) => (
            <span
              key={index}
              class={`waterfall-bar step-${kind} bar-${outcome}`}
              style={{ "--from": percent(startEpochMs - axis.startEpochMs, axis), width: percent(durationMs, axis) }}
            />
          ))}
        </div>
      </td>
      <td class="number">{took}</td>
    </tr>
  );
}

function StepRow({ step, axis, nested = false }: { step: Step; axis: Axis; nested?: boolean }) {
  const title = (
    <>
      {step.title} {step.isLongest && <span class="waterfall-longest">longest</span>}
    </>
  );
  const className = `${nested ? "waterfall-nested" : ""} step-is-${step.outcome}`;
  return <Row class={className} title={title} took={step.took} kind={step.kind} bars={[step]} axis={axis} />;
}

/**
 * All steps of one kind as a row that can be expanded. While it is folded, it still shows the steps that explain the
 * incident: the slowest, and the first three that did not succeed.
 */
function FoldedRows({
  phase: { kind, name, durationMs, periods },
  incident,
  axis,
}: {
  phase: Phase;
  incident: Incident;
  axis: Axis;
}) {
  const [isOpen, setOpen] = useState(false);
  const steps = incident.steps.filter((step) => step.kind === kind);
  const slowest = steps.reduce((best, step) => ((step.durationMs ?? 0) > (best.durationMs ?? 0) ? step : best));
  const notable = new Set([slowest, ...steps.filter(({ outcome }) => outcome !== "done").slice(0, 3)]);

  const title = (
    <button type="button" class="waterfall-toggle" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
      <Icon name="down" />
      {name} <span class="muted">× {steps.length}</span>
    </button>
  );

  return (
    <>
      <Row title={title} took={duration(durationMs)} kind={kind} bars={periods} axis={axis} />
      {steps.map(
        (step, index) => (isOpen || notable.has(step)) && <StepRow key={index} step={step} axis={axis} nested />,
      )}
    </>
  );
}

// Computes the parts of an incident (types.ts) that follow from its faults, steps and resources: the title, the
// outcome, the waits and the phases.

import { groupBy } from "../../../kernel/objects.ts";
import { compareNames } from "../../../model/values/text.ts";
import { coveredMs, endOf, without } from "./periods.ts";
import type { AffectedResource, Fault, Incident, Period, Phase, Step, StepKind } from "./types.ts";

/** A shorter pause between steps is spent on planning and messages, and is not shown as a wait. */
const MIN_WAIT_MS = 500;
const FAULTS_IN_TITLE = 2;

/** The step that each operation makes. */
export const OPERATIONS: ReadonlyMap<string, readonly [kind: StepKind, verb: string]> = new Map([
  ["start", ["start", "Start"]],
  ["stop", ["stop", "Stop"]],
  ["promote", ["promote", "Promote"]],
  ["demote", ["demote", "Demote"]],
  ["migrate_to", ["migrate", "Send"]],
  ["migrate_from", ["migrate", "Receive"]],
  ["reload", ["reload", "Reload"]],
  ["reload-agent", ["reload", "Reload"]],
  ["monitor", ["detection", "Monitor"]],
]);

/** The worst first. */
const OUTCOMES = ["down", "unknown", "disabled", "recovered"] as const;

export function worstOutcome(resources: readonly AffectedResource[]): Incident["outcome"] {
  return OUTCOMES.find((worst) => resources.some(({ outcome }) => outcome === worst)) ?? "unaffected";
}

export function bySeverity(one: AffectedResource, other: AffectedResource): number {
  const rank = ({ outcome }: AffectedResource): number => OUTCOMES.indexOf(outcome);
  return rank(one) - rank(other) || other.downtimeMs - one.downtimeMs || compareNames(one.id, other.id);
}

export function titleOf(faults: readonly Fault[]): string {
  // After the cause, a loss of quorum says most.
  const leading = faults.filter(({ kind }, index) => index === 0 || kind === "quorum-lost");
  const titles = [...new Set([...leading, ...faults].map(({ title }) => title))];
  const more = titles.length - FAULTS_IN_TITLE;
  return [...titles.slice(0, FAULTS_IN_TITLE), ...(more > 0 ? [`and ${more} more`] : [])].join("; ");
}

/**
 * Adds a `wait` step for each part of an outage in which no step ran. Otherwise a short start would be "the longest
 * step" of an outage that was spent waiting for a retry or an operator.
 */
export function withWaits(steps: readonly Step[], outages: readonly Period[], nowEpochMs?: number): Step[] {
  const waits = without(outages, steps)
    .filter(({ durationMs }) => durationMs >= MIN_WAIT_MS)
    .map((gap): Step => ({ kind: "wait", title: waitTitle(steps, gap, nowEpochMs), outcome: "done", ...gap }));
  return [...steps, ...waits].sort((a, b) => a.startEpochMs - b.startEpochMs);
}

function waitTitle(steps: readonly Step[], gap: Period, nowEpochMs: number | undefined): string {
  const fences = steps.filter((step) => step.kind === "fence" && step.startEpochMs <= gap.startEpochMs);
  const latest = new Map(fences.map(({ node, outcome }) => [node, outcome]));
  const [node] = [...latest].find(([, outcome]) => outcome === "failed") ?? [];
  if (node !== undefined) return `Wait after the failed fence of ${node}`;
  return endOf(gap) === nowEpochMs ? "Still down, with no step under way" : "Wait, with no recorded step";
}

export function phasesOf(steps: readonly Step[]): Phase[] {
  return [...groupBy(steps, ({ kind }) => kind)]
    .filter(([, same]) => same.some(({ durationMs }) => durationMs !== undefined))
    .map(([kind, same]) => ({ kind, steps: same.length, durationMs: coveredMs(same) }))
    .sort((a, b) => b.durationMs - a.durationMs);
}

export function longestOf(steps: readonly Step[]): Step | undefined {
  const timed = steps.filter(({ durationMs = 0 }) => durationMs > 0);
  return timed.sort((one, other) => (other.durationMs ?? 0) - (one.durationMs ?? 0))[0];
}

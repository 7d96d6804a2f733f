// Builds what `systole incident` shows from the incidents of the availability record. The current status decides
// nothing but whether the cluster is still reacting, which resources form a group, and what a failover has left behind.

import { given, groupBy } from "../../../kernel/objects.ts";
import { baseId } from "../../../model/cib/resources.ts";
import type {
  AvailabilityRecord,
  Outage,
  RecordedIncident,
  ServiceRecord,
} from "../../../model/records/availability/record.ts";
import { needsFence } from "../../../model/status/nodes.ts";
import {
  type Degradation,
  degradations,
  degradationText,
  type InstanceWarning,
  instanceWarnings,
  warningText,
} from "../../../model/status/reports.ts";
import type { ClusterStatus, ResourceStatus } from "../../../model/status/schema.ts";
import { isFenceHeld } from "../../checks/nodes.ts";
import { SAME_FAULT_MS } from "../availability/replay.ts";
import { withGroupOutcomes } from "./groups.ts";
import { bySeverity, longestOf, phasesOf, titleOf, withWaits, worstOutcome } from "./parts.ts";
import { coveredMs, endOf } from "./periods.ts";
import { StepFinder } from "./steps.ts";
import type { AffectedResource, Downtime, HistoryEvent, Incident, Period, Step } from "./types.ts";

/** With a service down, the cluster counts as reacting for this long after its last step. */
const NEXT_STEP_MS = 5_000;
/** The recovery of a replica leaves no entry in the record, so its steps are searched for this long after the fault. */
const AFTERMATH_MS = 30_000;

type Status = Pick<ClusterStatus, "epochMs" | "fencingHistory" | "maintenance" | "nodes" | "quorum" | "resources">;

interface Present {
  readonly epochMs: number;
  readonly isQuorate: boolean;
  readonly unclean: ReadonlySet<string>;
  readonly isFenceHeld: (node: string) => boolean;
  /** The resources with an operation under way. */
  readonly busy: ReadonlySet<string>;
  readonly steps: StepFinder;
  readonly warnings: readonly InstanceWarning[];
  readonly degraded: readonly Degradation[];
}

interface Affected {
  readonly service: ServiceRecord;
  readonly outage: Outage;
}

/** Newest first. `events`: oldest first. */
export function incidentsOf(record: AvailabilityRecord, events: readonly HistoryEvent[], status: Status): Incident[] {
  const present = {
    epochMs: status.epochMs,
    isQuorate: status.quorum.quorate,
    unclean: new Set(status.nodes.filter(needsFence).map(({ name }) => name)),
    isFenceHeld: (node: string) => isFenceHeld(status, node),
    busy: new Set(status.resources.flatMap(busyIds)),
    steps: new StepFinder(events, status.fencingHistory, status.epochMs),
    warnings: instanceWarnings(status.resources),
    degraded: degradations(status.resources),
  };
  const all = record.services.flatMap((service) => service.outages.map((outage) => ({ service, outage })));
  const affected = groupBy(all, ({ outage }) => outage.incident);

  const incidents = record.incidents.map((incident, at) =>
    incidentOf(incident, affected.get(incident.id) ?? [], record.incidents[at + 1], present),
  );
  return withGroupOutcomes(incidents, status).reverse();
}

function busyIds({ id, activities, members }: ResourceStatus): string[] {
  return [...(activities.some(({ pending }) => pending !== undefined) ? [id] : []), ...members.flatMap(busyIds)];
}

/**
 * Builds one incident. `next`: the incident after it, if any. The outcome is the first that applies:
 * - `blocked`: the recovery waits for quorum, or for a fence that has failed or that maintenance holds back.
 * - `recovering`: a fence or an operation is outstanding, or a further step is likely soon (`mayContinue`).
 * - Else the worst outcome of its resources.
 */
function incidentOf(
  recorded: RecordedIncident,
  affected: readonly Affected[],
  next: RecordedIncident | undefined,
  present: Present,
): Incident {
  const { id, faults, lastEpochMs } = recorded;
  const resources = [...groupBy(affected, ({ service }) => service)]
    .map(([service, entries]) => resourceOf(service, entries, present.epochMs))
    .sort(bySeverity);
  const involved = new Set([
    ...resources.map((entry) => entry.id),
    ...faults.flatMap(({ resource }) => resource ?? []),
  ]);

  const isDown = resources.some(({ outcome }) => outcome === "down");
  // Steps are searched until now if a service is still down, and else until the last recovery or the end of the
  // aftermath.
  const aftermathEpochMs = Math.min(lastEpochMs + AFTERMATH_MS, next?.faults[0]?.epochMs ?? present.epochMs);
  const untilEpochMs = isDown ? present.epochMs : resources.length > 0 ? lastEpochMs : aftermathEpochMs;
  const found = present.steps.of({ faults, resources: involved, untilEpochMs });

  const unfenced = recorded.unaccounted.filter((node) => present.unclean.has(node));
  const lacksQuorum = !present.isQuorate && next === undefined && (isDown || recorded.unaccounted.length > 0);
  const hasFailedFence = faults.some(({ kind, node = "" }) => kind === "fence-failed" && unfenced.includes(node));
  const isBlocked = lacksQuorum || hasFailedFence || unfenced.some(present.isFenceHeld);
  const lastStepEpochMs = found.reduce(
    (last, step) => (step.outcome === "pending" ? last : Math.max(last, endOf(step))),
    lastEpochMs,
  );
  const isBusy =
    untilEpochMs === present.epochMs && [...involved].some((resource) => present.busy.has(baseId(resource)));
  const mayContinue = isDown
    ? present.epochMs - lastStepEpochMs < NEXT_STEP_MS
    : resources.some((resource) => mayFailAgain(resource, recorded, present.epochMs));
  const isRecovering = unfenced.length > 0 || isBusy || mayContinue;
  const isOpen = isBlocked || isRecovering || isDown;

  const periods = resources.flatMap((resource) => resource.periods);
  const certain = affected.map(({ outage }) => certainPeriod(outage, present.epochMs));
  const steps = withWaits(isOpen ? found : found.map(withoutPending), certain, present.epochMs);
  const all = [...faults.map(({ epochMs }) => ({ startEpochMs: epochMs })), ...steps, ...periods];
  const startEpochMs = all.reduce((first, period) => Math.min(first, period.startEpochMs), lastEpochMs);
  const endMs = all.reduce((last, period) => Math.max(last, endOf(period)), isOpen ? present.epochMs : lastEpochMs);
  const isUnseen = faults.some(({ kind }) => kind === "node-restarted");

  return {
    id,
    title: titleOf(faults),
    state: isOpen ? "open" : "closed",
    outcome: isBlocked ? "blocked" : isRecovering ? "recovering" : worstOutcome(resources),
    startEpochMs,
    durationMs: endMs - startEpochMs,
    downtime: downtimeOf(periods, certain, isDown ? "ongoing" : isUnseen ? "at-least" : "measured"),
    affected: resources.length,
    faults,
    steps,
    phases: phasesOf(steps),
    ...given({ longestStep: longestOf(steps) }),
    resources,
    notes: [...leftBehindNotes(resources, present), ...notesOf(recorded, resources, unfenced, lacksQuorum)],
  };
}

/**
 * Whether a restarted resource is in a crash loop, and has not yet run for longer than it did before its last failure.
 */
function mayFailAgain({ id, outages }: AffectedResource, { faults }: RecordedIncident, nowEpochMs: number): boolean {
  const startEpochMs = outages.at(-2)?.endEpochMs;
  const last = outages.at(-1);
  if (startEpochMs === undefined || last?.end !== "recovered" || last.endEpochMs === undefined) return false;

  const hasFailed = faults.findLast(({ resource }) => resource === id)?.kind === "operation-failed";
  const isLoop = hasFailed && last.lastGoodEpochMs - startEpochMs < SAME_FAULT_MS;
  return isLoop && nowEpochMs - last.endEpochMs < last.downEpochMs - startEpochMs + NEXT_STEP_MS;
}

function withoutPending(step: Step): Step {
  const { durationMs: _, ...untimed } = step;
  return step.outcome === "pending" ? { ...untimed, outcome: "unknown" } : step;
}

/** The time in which the service was down for sure. */
function certainPeriod({ downEpochMs, lastDownEpochMs }: Outage, nowEpochMs: number): Period {
  return { startEpochMs: downEpochMs, durationMs: Math.max(0, (lastDownEpochMs ?? nowEpochMs) - downEpochMs) };
}

function resourceOf({ id, role }: ServiceRecord, entries: readonly Affected[], nowEpochMs: number): AffectedResource {
  const outages = entries.map(({ outage }) => outage);
  const periods = outages.map(({ lastGoodEpochMs, endEpochMs = nowEpochMs }) => ({
    startEpochMs: lastGoodEpochMs,
    durationMs: Math.max(0, endEpochMs - lastGoodEpochMs),
  }));
  const minMs = coveredMs(outages.map((outage) => certainPeriod(outage, nowEpochMs)));
  const range = { minMs, maxMs: coveredMs(periods) };

  const { end, toNode } = outages.at(-1) ?? {};
  const outcome = end === undefined ? "down" : end === "disabled" ? end : end === "found" ? "unknown" : "recovered";
  const nodes = given({ fromNode: outages[0]?.fromNode, toNode });
  return { id, role, outcome, ...nodes, periods, downtimeMs: range.maxMs, range, outages };
}

function downtimeOf(
  periods: readonly Period[],
  certain: readonly Period[],
  kind: "measured" | "ongoing" | "at-least",
): Downtime {
  if (periods.length === 0) return { kind: "none" };
  const range = { minMs: coveredMs(certain), maxMs: coveredMs(periods) };
  return { kind, durationMs: kind === "at-least" ? range.minMs : range.maxMs, range };
}

/**
 * What the agent of a service whose primary has changed reports now, such as a kept copy or the wait for its room. The former primary knows best.
 * Until it is back, its successor reports for it.
 */
function leftBehindNotes(resources: readonly AffectedResource[], { warnings, degraded }: Present): string[] {
  return resources.flatMap(({ id, role, fromNode, toNode }) => {
    if (role !== "promoted" || fromNode === toNode) return [];
    const isOn = (name: string | undefined) => (report: InstanceWarning | Degradation) =>
      baseId(report.resource) === baseId(id) && report.node === name;
    const ofFormer = [
      ...warnings.filter(isOn(fromNode)).map(warningText),
      ...degraded.filter(isOn(fromNode)).map(degradationText),
    ];
    return ofFormer.length > 0 ? ofFormer : warnings.filter(isOn(toNode)).map(warningText);
  });
}

function notesOf(
  { faults }: RecordedIncident,
  resources: readonly AffectedResource[],
  unfenced: readonly string[],
  lacksQuorum: boolean,
): string[] {
  const cause = resources.length === 0 ? undefined : faults[0]?.kind;
  const notes: [applies: boolean, text: string][] = [
    [unfenced.length > 0, `Not confirmed off: ${unfenced.join(", ")}. Resources may still run there.`],
    [lacksQuorum, "This node has no quorum. If another partition has it, the resources may run there."],
    [
      cause === "node-lost",
      "The longer downtime counts from the node's last message. If it was only cut off, its resources may have run until it stopped them or was fenced.",
    ],
    [
      cause === "operation-failed" || cause === "blocked",
      "The longer downtime counts from the last time that the resource was seen to work, the shorter from its failure.",
    ],
    [
      cause === "node-restarted",
      "No other node recorded the loss, as when all nodes are down, so nothing could fail over. The longer downtime counts from the last thing that the node recorded, which may be long before it went down.",
    ],
  ];
  return notes.filter(([applies]) => applies).map(([, text]) => text);
}

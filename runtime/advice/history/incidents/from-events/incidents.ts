// Derives incidents from the event history, for the time before the availability record began. Each comes from an
// episode: a fault and the cluster's reaction to it (episodes.ts).
//
// An incident states only what is recorded; the current status decides nothing but whether something still lasts. If
// the events of the coordinator are missing for a part of an episode, its outcome is `unknown` unless a resource is
// still down, and its downtime is a lower bound.

import { given, groupBy } from "../../../../kernel/objects.ts";
import { baseId } from "../../../../model/cib/resources.ts";
import { needsFence } from "../../../../model/status/nodes.ts";
import type { ClusterStatus, ResourceStatus } from "../../../../model/status/schema.ts";
import { withGroupOutcomes } from "../groups.ts";
import { incidentId } from "../ids.ts";
import { bySeverity, longestOf, phasesOf, titleOf, withWaits, worstOutcome } from "../parts.ts";
import { coveredMs, endOf } from "../periods.ts";
import type { AffectedResource, Downtime, Fault, HistoryEvent, Incident, Period, Step } from "../types.ts";
import { awaitsFence, type Episode, episodesOf, isReacting, type Outage } from "./episodes.ts";
import { evidenceOf } from "./evidence.ts";

export interface History {
  /** Oldest first, and complete from `sinceEpochMs` on for the nodes that answered. */
  readonly events: readonly HistoryEvent[];
  readonly sinceEpochMs: number;
  /** Read after the events. */
  readonly status: Pick<ClusterStatus, "epochMs" | "fencingHistory" | "nodes" | "quorum" | "resources">;
}

interface Present {
  readonly epochMs: number;
  readonly isQuorate: boolean;
  readonly unclean: ReadonlySet<string>;
  readonly primitives: ReadonlyMap<string, ResourceStatus>;
}

/** Newest first. */
export function incidentsOf({ events, sinceEpochMs, status }: History): Incident[] {
  const fences = status.fencingHistory.filter(({ epochMs }) => epochMs >= sinceEpochMs);
  const present = {
    epochMs: status.epochMs,
    isQuorate: status.quorum.quorate,
    unclean: new Set(status.nodes.filter(needsFence).map(({ name }) => name)),
    primitives: new Map(status.resources.flatMap(primitivesOf).map((primitive) => [primitive.id, primitive])),
  };
  const promotable = status.resources.filter(({ kind }) => kind === "promotable").flatMap(primitivesOf);
  const needPrimary = new Set(promotable.filter(({ keptUnpromoted }) => !keptUnpromoted).map(({ id }) => id));

  const episodes = episodesOf(evidenceOf(events, fences), needPrimary);
  const incidents = episodes.flatMap((episode) => incidentOf(episode, present) ?? []);
  return withGroupOutcomes(incidents, status).reverse();
}

function primitivesOf(resource: ResourceStatus): ResourceStatus[] {
  return resource.kind === "primitive" ? [resource] : resource.members.flatMap(primitivesOf);
}

function incidentOf(episode: Episode, present: Present): Incident | undefined {
  const { faults, losses } = episode;
  const [cause] = faults;
  if (cause === undefined) return undefined;

  const unfenced = losses.filter((loss) => loss.state === "lost" && present.unclean.has(loss.node));
  const lacksQuorum = episode.noQuorum !== undefined && !present.isQuorate;
  const isWorking = isReacting(episode, present.epochMs);
  const resources = [...groupBy(episode.outages, ({ resource }) => resource).values()]
    .flatMap((outages) => resourceOf(outages, present, isWorking) ?? [])
    .sort(bySeverity);

  const isComplete = episode.isRecorded && episode.hasGap !== true && losses.every(({ isAssessed }) => isAssessed);
  const isBlocked =
    lacksQuorum ||
    unfenced.some(
      (loss) => awaitsFence(loss) && faults.some(({ kind, node }) => kind === "fence-failed" && node === loss.node),
    );
  const isRecovering = isWorking || unfenced.some(awaitsFence);
  const outcome = isBlocked ? "blocked" : isRecovering ? "recovering" : outcomeOf(resources, isComplete);
  const isOpen = isBlocked || isRecovering || outcome === "down";

  const lasts = ({ kind, node }: Step): boolean =>
    kind === "no-quorum" ? lacksQuorum : kind === "fence" ? isWorking || present.unclean.has(node ?? "") : isOpen;
  const periods = resources.flatMap((resource) => resource.periods);
  const steps = withWaits(
    relatedSteps(episode, cause).map((step) => stepAt(step, lasts(step), present.epochMs)),
    periods,
  );

  const all: readonly Period[] = [{ startEpochMs: cause.epochMs }, ...steps, ...periods];
  const startEpochMs = all.reduce((first, period) => Math.min(first, period.startEpochMs), cause.epochMs);
  const endMs = all.reduce((last, period) => Math.max(last, endOf(period)), isOpen ? present.epochMs : 0);

  return {
    id: incidentId(cause),
    title: titleOf(faults),
    state: isOpen ? "open" : "closed",
    outcome,
    startEpochMs,
    durationMs: endMs - startEpochMs,
    downtime: downtimeOf(resources, isComplete, isOpen),
    affected: resources.length,
    faults,
    steps,
    phases: phasesOf(steps),
    ...given({ longestStep: longestOf(steps) }),
    resources,
    notes: notesOf(episode, { isComplete, isWorking, lacksQuorum, unfenced: unfenced.map(({ node }) => node) }),
  };
}

/** Leaves out the operations that were under way before the fault, unless the incident is about their resource. */
function relatedSteps({ steps, faults, outages }: Episode, cause: Fault): Step[] {
  const involved = new Set([...faults, ...outages].map(({ resource }) => resource));
  return steps.filter(
    ({ resource, startEpochMs }) => resource === undefined || involved.has(resource) || startEpochMs >= cause.epochMs,
  );
}

function resourceOf(outages: readonly Outage[], present: Present, isWorking: boolean): AffectedResource | undefined {
  const first = outages[0];
  const last = outages.at(-1);
  if (first === undefined || last === undefined) return undefined;
  // The status is newer than the events, so during a recovery it may show a start whose event is still to come.
  const outcome = last.end?.outcome ?? (isWorking ? "down" : presentOutcome(last, present));
  const periods = outages.map(({ since: { sinceMs }, end }): Period => {
    const endMs = end === undefined ? (outcome === "down" ? present.epochMs : undefined) : end.atMs;
    // An end before the start comes from the clocks of two coordinators.
    const isKnown = endMs !== undefined && endMs >= sinceMs && end?.outcome !== "unknown";
    return { startEpochMs: sinceMs, ...(isKnown ? { durationMs: endMs - sinceMs } : {}) };
  });
  const isMeasured = periods.every(({ durationMs }) => durationMs !== undefined) && first.isPartial !== true;
  const downtimeMs = isMeasured ? coveredMs(periods) : undefined;
  const nodes = { fromNode: first.node, toNode: last.end?.node };
  return { id: last.resource, role: last.role, outcome, periods, ...given({ ...nodes, downtimeMs }) };
}

/** For an outage whose end is not on record. */
function presentOutcome({ resource, role }: Outage, { primitives }: Present): AffectedResource["outcome"] {
  const now = primitives.get(baseId(resource));
  // The resources inside a bundle are not in the status, so absence does not prove a deletion.
  if (now === undefined) return "unknown";
  const runs = now.activities.some(
    (activity) =>
      !activity.failed &&
      activity.unclean !== true &&
      (resource === now.id || activity.instance === resource) &&
      (role === "promoted" ? activity.role === "Promoted" : activity.role !== "Stopped"),
  );
  return runs ? "unknown" : now.disabled ? "disabled" : "down";
}

function outcomeOf(resources: readonly AffectedResource[], isComplete: boolean): Incident["outcome"] {
  const worst = worstOutcome(resources);
  return isComplete || worst === "down" ? worst : "unknown";
}

function downtimeOf(resources: readonly AffectedResource[], isComplete: boolean, isOpen: boolean): Downtime {
  const periods = resources.flatMap((resource) => resource.periods);
  const durationMs = coveredMs(periods);
  if (resources.some(({ outcome }) => outcome === "down"))
    return { kind: isComplete ? "ongoing" : "at-least", durationMs };
  if (isComplete && resources.length === 0) return { kind: isOpen ? "unknown" : "none" };
  if (isComplete && !isOpen && resources.every(({ downtimeMs }) => downtimeMs !== undefined))
    return { kind: "measured", durationMs };
  return durationMs > 0 ? { kind: "at-least", durationMs } : { kind: "unknown" };
}

function stepAt(step: Step, lasts: boolean, nowEpochMs: number): Step {
  if (step.outcome !== "pending") return step;
  return lasts ? { ...step, durationMs: Math.max(0, nowEpochMs - step.startEpochMs) } : { ...step, outcome: "unknown" };
}

interface Doubts {
  readonly isComplete: boolean;
  readonly isWorking: boolean;
  readonly lacksQuorum: boolean;
  readonly unfenced: readonly string[];
}

function notesOf({ steps, outages }: Episode, { isComplete, isWorking, lacksQuorum, unfenced }: Doubts): string[] {
  const firstFailure = steps.find(({ kind, outcome }) => kind !== "fence" && outcome === "failed");
  const notes: [applies: boolean, text: string][] = [
    [
      !isComplete && !isWorking,
      "It is not known which resources were affected, or not all of them. The coordinator of that time records them; it may be down, or have run an older release.",
    ],
    [
      outages.some(({ isPartial }) => isPartial),
      "A resource was already down when the coordinator changed. Since when is not on record.",
    ],
    [unfenced.length > 0, `Not confirmed off: ${unfenced.join(", ")}. Resources may still run there.`],
    [lacksQuorum, "This node has no quorum. If another partition has it, the resources may run there."],
    [
      outages.some(({ loss }) => loss !== undefined),
      "Downtime counts from the node's last message. If it was only cut off or frozen, its resources may have run until it was fenced.",
    ],
    [
      outages.length > 0 && firstFailure?.kind === "detection",
      "Downtime counts from the monitor that failed. The resource may have failed up to one monitor interval earlier, or at any time while it was not monitored, as in maintenance.",
    ],
  ];
  return notes.filter(([applies]) => applies).map(([, text]) => text);
}

// Computes resource placement and the transition graph from a CIB and a time.
//
// It is a pure function: no clock, no I/O, no state between calls. The same document at the same second gives the same
// plan on every node, so a new coordinator continues where the last one left off.
//
// README.md defines the terms that the stages share, and follows one placement through them.

import type { Element } from "../../kernel/cib/element.ts";
import { given, NONE } from "../../kernel/objects.ts";
import type { Cluster } from "./compile/cluster.ts";
import { decideWithRollouts } from "./decide/rollouts.ts";
import { asWanted } from "./decide/rounds.ts";
import { assignmentOf, type Decisions } from "./explain/decisions.ts";
import { explainCluster } from "./explain/explanation.ts";
import { taskReason } from "./explain/reasons/tasks.ts";
import { reportViolations } from "./explain/violations.ts";
import { completionsOf } from "./graph/completions.ts";
import { graphOf } from "./graph/graph.ts";
import { ownershipsOf } from "./graph/ownerships.ts";
import type { Task } from "./order/plan.ts";
import { isPromoted } from "./place/rows.ts";
import { capacityLines, scoreLines } from "./place/tables.ts";
import { readCluster } from "./read.ts";
import type { BlockedStep, ClusterExplanation, Placement, Schedule, ScheduleOptions } from "./result.ts";
import { summaryOf } from "./steps/summary.ts";
import { unfencingProblems } from "./steps/unfencing.ts";
import { verify } from "./verify/verify.ts";

export function schedule(cib: Element, options: ScheduleOptions): Schedule {
  return scheduleCluster(readCluster(cib, options));
}

/** Plans for a cluster that `readCluster` has already read. */
export function scheduleCluster(observed: Cluster): Schedule {
  const { decided, rollouts } = decideWithRollouts(observed);
  const { cluster, placement, steps, plan } = decided;
  const decisions = asWanted(decided);
  const { options } = cluster.definitions;

  // Fences and shutdowns always carry their cause. Other actions carry one only if an explanation was requested.
  const causeOf = (task: Task) => {
    const reason = options.explain === true || task.kind === "node" ? taskReason(decisions, task) : undefined;
    return reason && { code: reason.code, text: reason.text, ...given({ resource: reason.resource }) };
  };
  const verdict = verify(cluster, graphOf(cluster, placement, steps, plan, causeOf));
  const completions = completionsOf(cluster, placement, steps, plan.tasks.length + 1);

  const { problems: violations, dropped } = reportViolations(verdict, plan.tasks);
  const explanation = options.explain === true ? explainCluster({ ...decisions, plan, dropped }) : undefined;

  return {
    graph: {
      ...verdict.graph,
      ...(completions.length > 0 && { completions }),
      ...(cluster.links.size > 0 && { ownerships: ownershipsOf(cluster, placement) }),
    },
    placements: placementsOf(decisions, explanation),
    summary: summaryOf(cluster, placement, steps, dropped),
    assignment: [
      ...(options.withScores === true ? scoreLines(cluster, placement) : []),
      ...(options.withUtilization === true ? capacityLines(cluster, placement) : []),
    ],
    problems: [
      ...cluster.problems,
      ...placement.problems,
      ...unfencingProblems(cluster, steps.nodeSteps),
      ...decided.problems,
      ...violations,
    ],
    ...(rollouts.length > 0 && { rollouts }),
    quorate: cluster.quorate,
    ...given({ explanation }),
  };
}

/** The steps that the cluster needs but cannot run. */
export function blockedSteps(cluster: Cluster): BlockedStep[] {
  const { paths, nodeSteps } = decideWithRollouts(cluster).decided.steps;
  return [...nodeSteps, ...paths.flatMap(({ steps }) => steps)]
    .filter(({ blocked }) => blocked !== undefined)
    .map((step) => ({
      key: step.kind === "role" ? `${step.instance.id}_${step.operation}_0` : step.operation,
      node: step.node.name,
    }));
}

function placementsOf(decisions: Decisions, explanation: ClusterExplanation | undefined): Placement[] {
  const reasons = new Map(explanation?.instances.map(({ resource, because }) => [resource, because]));
  return decisions.cluster.instances.map((instance) => {
    const { id, active } = instance;
    const { node, role } = assignmentOf(decisions, instance);
    return given({
      resource: id,
      node: node?.name,
      role,
      activeOn: active.map((fact) => fact.node.name),
      promotedNow: isPromoted(instance) || undefined,
      causes: reasons.get(id)?.map(({ code, text }) => ({ code, text })) ?? NONE,
    });
  });
}

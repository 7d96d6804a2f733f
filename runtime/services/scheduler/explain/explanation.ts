// The explanation of a plan: for each instance, why its node was chosen, why the others were not, and its actions.

import { append, flatMap, given } from "../../../kernel/objects.ts";
import { byPriority, instancesIn } from "../observe/queries.ts";
import type { Instance } from "../observe/state.ts";
import type { Task } from "../order/plan.ts";
import { scoreOn } from "../place/terms.ts";
import type { ClusterExplanation, InstanceExplanation, NodeExplanation } from "../result.ts";
import { explainAction, type Outcome } from "./action-explanation.ts";
import { assignmentOf, stepsOf } from "./decisions.ts";
import { scoreSteps, whyHere, whyNotHere, whyNowhere } from "./reasons/placement.ts";
import type { Question } from "./reasons/sources.ts";

/** Probes, monitors and notifications are too many to be listed. */
const LISTED_CHORES: readonly Task["kind"][] = ["cancel", "clear-failures", "delete-history", "release-lock"];

export function explainCluster(outcome: Outcome): ClusterExplanation {
  const chores = new Map<Instance, Task[]>();
  for (const task of outcome.plan.tasks) {
    if ("instance" in task && LISTED_CHORES.includes(task.kind)) append(chores, task.instance, task);
  }

  return {
    instances: flatMap(byPriority(outcome.cluster.services), instancesIn)
      .filter((instance) => !instance.removed || instance.active.length > 0 || chores.has(instance))
      .map((instance) => explainInstance(outcome, instance, chores.get(instance) ?? [])),
    nodeActions: outcome.steps.nodeSteps.map((step) => explainAction(outcome, step)),
  };
}

function explainInstance(decisions: Outcome, instance: Instance, chores: readonly Task[]): InstanceExplanation {
  const { node, role } = assignmentOf(decisions, instance);
  const isLeftFailed = instance.frozen !== undefined && instance.active.some(({ failed }) => failed !== undefined);
  return {
    resource: instance.id,
    ...given({ node: node?.name }),
    role,
    activeOn: instance.active.map((fact) => fact.node.name),
    ...(isLeftFailed ? { leftFailed: true } : {}),
    ...given({ room: roomOf(instance) }),
    because: node === undefined ? whyNowhere(decisions, instance) : whyHere({ decisions, instance, node }),
    nodes: decisions.cluster.nodes.map((other) => explainNode({ decisions, instance, node: other })),
    actions: [...stepsOf(decisions, instance), ...chores].map((task) => explainAction(decisions, task)),
  };
}

function roomOf({ service: { id, pool }, primitive }: Instance): InstanceExplanation["room"] {
  if (pool === undefined || primitive.implicit === "address" || primitive.implicit === "connection") return undefined;
  return { of: primitive.implicit === "container" ? id : primitive.id, most: pool.perNode };
}

function explainNode(question: Question): NodeExplanation {
  const { decisions, instance, node } = question;
  const assignment = assignmentOf(decisions, instance);
  return {
    node: node.name,
    score: scoreOn(assignment, node),
    steps: scoreSteps(question),
    ...(assignment.node === node ? {} : { excluded: whyNotHere(question) }),
  };
}

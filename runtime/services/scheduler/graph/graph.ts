// Converts the ordered plan into the transition graph that the controller executes.

import { given, NONE } from "../../../kernel/objects.ts";
import type { Properties } from "../../../model/cib/properties.ts";
import { parseIntervalMs } from "../../../model/values/duration.ts";
import { INFINITY, parseScore } from "../../../model/values/score.ts";
import type { GraphAction, Synapse, TransitionGraph } from "../../transition.ts";
import type { Cluster } from "../compile/cluster.ts";
import type { Edge, Plan, Task } from "../order/plan.ts";
import type { Placement } from "../place/placement.ts";
import type { Steps } from "../steps/step.ts";
import { InstanceActions } from "./instance-actions.ts";
import { keyOf } from "./names.ts";
import { maintenanceAction, nodeAction } from "./node-actions.ts";

export function graphOf(
  cluster: Cluster,
  placement: Placement,
  steps: Steps,
  plan: Plan,
  causeOf?: (task: Task) => GraphAction["cause"],
): TransitionGraph {
  const instanceActions = new InstanceActions(cluster, placement, steps);
  const actionOf = (task: Task, id: number, edges: readonly Edge[]): GraphAction => {
    if (task.kind === "node") return nodeAction(cluster, task, id);
    if (task.kind === "record-maintenance") return maintenanceAction(task, id);
    if (task.kind !== "barrier" && (task.kind !== "role" || task.implied === undefined))
      return instanceActions.of(task, id, edges);
    const { operation, operationKey } = keyOf(task);
    return { id, kind: "pseudo", operation, operationKey, attributes: {} };
  };

  const owed = owedAfterAbort(plan);
  const ids = new Map<Task, number>();
  const idOf = ({ first }: Edge) => ids.get(first) ?? 0;
  const synapses = plan.tasks.map((task, id): Synapse => {
    const edges = plan.inputs.get(task);
    const action = actionOf(task, id + 1, edges ?? NONE);
    const cause = causeOf?.(task);
    ids.set(task, action.id);
    return {
      id,
      priority: owed.has(task) ? INFINITY : priorityOf(task),
      action: cause === undefined ? action : { cause, ...action },
      inputs: edges?.map(idOf) ?? NONE,
    };
  });

  return { synapses, ...settingsOf(cluster.definitions.properties, cluster.recheckAtEpochSeconds) };
}

/**
 * The tasks that run even if the transition is aborted, because what has happened must be announced: the
 * post-notifications, and the barriers between them and their steps.
 */
function owedAfterAbort({ tasks, inputs }: Plan): ReadonlySet<Task> {
  const owed = new Set<Task>(tasks.filter((task) => task.kind === "notify" && task.phase === "post"));

  // The iteration includes what it adds.
  for (const task of owed)
    for (const { first } of inputs.get(task) ?? []) if (first.kind === "barrier") owed.add(first);
  return owed;
}

/** The resource's priority. It stays below INFINITY, by which the controller knows the tasks of `owedAfterAbort`. */
function priorityOf(task: Task): number {
  return "instance" in task ? Math.min(Math.max(task.instance.primitive.settings.priority, 0), INFINITY - 1) : 0;
}

function settingsOf(properties: Properties, recheckAtEpochSeconds?: number): Omit<TransitionGraph, "synapses"> {
  const migrationLimit = parseScore(properties.migrationLimit) ?? -1;
  return {
    clusterDelayMs: parseIntervalMs(properties.clusterDelay),
    stonithTimeoutMs: parseIntervalMs(properties.fencingTimeout),
    batchLimit: parseScore(properties.batchLimit) ?? 0,
    ...given({ migrationLimit: migrationLimit > 0 ? migrationLimit : undefined, recheckAtEpochSeconds }),
    attributes: given({
      "cluster-delay": properties.clusterDelay,
      "fencing-timeout": properties.fencingTimeout,
      "failed-stop-offset": "INFINITY",
      "failed-start-offset": properties.startFailureFatal ? "INFINITY" : "1",
      "migration-limit": migrationLimit > 0 ? properties.migrationLimit : undefined,
      "recheck-by": recheckAtEpochSeconds?.toString(),
    }),
  };
}

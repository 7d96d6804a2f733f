// The order that a node imposes on the steps that run on it: shutdown and capacity.

import { flatMap, groupBy, NONE } from "../../../kernel/objects.ts";
import type { Node } from "../observe/state.ts";
import type { RoleStep } from "../steps/step.ts";
import type { Agenda } from "./agenda.ts";
import type { Context } from "./context.ts";
import type { Task } from "./plan.ts";

function stopsByNode(agenda: Agenda): ReadonlyMap<Node, readonly RoleStep[]> {
  const stops = agenda.roleSteps.filter(({ operation }) => operation === "stop");
  return groupBy(stops, ({ node }) => node);
}

export function orderShutdowns({ agenda, draft }: Context): void {
  const shutdowns = agenda.nodeStepsOf("shutdown");
  if (shutdowns.length === 0) return;

  const stops = stopsByNode(agenda);
  for (const shutdown of shutdowns) draft.link(stops.get(shutdown.node) ?? NONE, [shutdown], "shutdown");

  const others = [...shutdowns, ...agenda.nodeStepsOf("fence")].filter(({ node }) => !node.isCoordinator);
  const coordinator = shutdowns.filter(({ node }) => node.isCoordinator);
  draft.link(others, coordinator, "coordinator-last");
}

/** Where utilization counts, a start or migration waits for the stops on its target node, which free the capacity. */
export function orderCapacity({ agenda, draft }: Context): void {
  if (agenda.cluster.definitions.properties.placement === "default") return;

  // Migrations that swap nodes wait in a cycle. They have a barrier of their own, so that only it gives way.
  const freed = new Map<Node, readonly Task[]>();
  for (const [node, stops] of stopsByNode(agenda)) {
    const kinds = groupBy(stops, ({ migration }) => (migration === undefined ? "freed" : "vacated"));
    const barriers = flatMap([...kinds], ([kind, steps]) => draft.join(`${node.name}_${kind}`, steps));
    freed.set(node, barriers);
  }

  for (const step of agenda.roleSteps) {
    if (step.operation !== "start" && step.operation !== "migrate_to") continue;
    draft.link(freed.get(step.migration?.target ?? step.node) ?? NONE, [step], "capacity");
  }
}

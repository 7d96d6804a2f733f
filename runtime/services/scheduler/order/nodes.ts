// The order that a node imposes on the steps that run on it: shutdown and capacity.

import { groupBy, NONE } from "../../../kernel/objects.ts";
import type { Node } from "../observe/state.ts";
import type { RoleStep } from "../steps/step.ts";
import type { Agenda } from "./agenda.ts";
import type { Context } from "./context.ts";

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

export function orderCapacity({ agenda, draft }: Context): void {
  if (agenda.cluster.definitions.properties.placement === "default") return;

  const freed = new Map(
    [...stopsByNode(agenda)].map(([node, stops]) => [node, draft.join(`${node.name}_freed`, stops)]),
  );

  for (const step of agenda.roleSteps) {
    if (step.operation !== "start" && step.operation !== "migrate_to") continue;
    draft.link(freed.get(step.migration?.target ?? step.node) ?? NONE, [step], "capacity");
  }
}

// The order between an orphan and the resources that may replace it.

import { flat, groupBy, NONE } from "../../../kernel/objects.ts";
import { agentOf, isNew, isUnknown, mayReplace } from "../observe/successors.ts";
import type { Context } from "./context.ts";

export function orderReplacements({ agenda, draft }: Context): void {
  const stops = agenda.roleSteps.filter(
    ({ operation, instance }) => operation === "stop" && instance.service.orphan && !instance.primitive.isFenceDevice,
  );
  if (stops.length === 0) return;

  const stopsByAgent = groupBy(stops, ({ instance }) => agentOf(instance));
  const stopped = new Map([...stopsByAgent].map(([agent, steps]) => [agent, draft.join("orphans_stopped", steps)]));
  const allStopped = draft.join("all_orphans_stopped", flat([...stopped.values()]));

  for (const instance of agenda.changing()) {
    if (!mayReplace(instance)) continue;

    // A rename may come with another agent.
    const earlier = isNew(agenda.cluster, instance) ? allStopped : (stopped.get(agentOf(instance)) ?? NONE);
    draft.link(earlier, agenda.stepsOf(instance, "start"), "replacement");
  }

  // The first probe of the new id would find the orphan's service, and take it for its own.
  for (const probe of agenda.chores) {
    if (probe.kind === "probe" && isUnknown(probe.instance))
      draft.linkOnSameNode(stopsByAgent.get(agentOf(probe.instance)) ?? NONE, [probe], "replacement");
  }
}

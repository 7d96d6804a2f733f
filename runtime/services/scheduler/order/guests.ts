// The order around guests whose contents are unknown. Any resource may be active in a guest that has not been probed.

import { NONE } from "../../../kernel/objects.ts";
import { isOwnStatus } from "../../../model/status/nodes.ts";
import type { Cluster } from "../compile/cluster.ts";
import { sharedFactOn } from "../observe/queries.ts";
import type { Instance, Node } from "../observe/state.ts";
import { unprobedOn } from "../steps/unprobed.ts";
import type { Context } from "./context.ts";

export function orderUnprobedGuests({ agenda, draft }: Context): void {
  const guests = [...agenda.cluster.links].flatMap(([node, { host }]) =>
    host === undefined || host.primitive.implicit !== undefined ? NONE : { node, machine: host },
  );
  if (guests.length === 0) return;

  const machines = new Set(guests.map(({ machine }) => machine));
  const starts = agenda.roleSteps.filter(({ operation, instance }) => {
    const { isFenceDevice, connectsTo } = instance.primitive;
    return operation === "start" && !isFenceDevice && connectsTo === undefined && !machines.has(instance);
  });

  // A guest that seems stopped may be found running.
  const probes = guests.flatMap(({ machine }) =>
    machine.active.length > 0 ? NONE : agenda.choresOf(machine, "probe"),
  );
  draft.link(draft.join("guests_probed", probes), starts, "unprobed-guest");

  // A guest that stops will not be probed, so only its stop settles the question.
  const stopping = guests.filter(({ machine }) => agenda.stepsOf(machine, "stop").length > 0);
  const stops = stopping.flatMap(({ machine }) => agenda.stepsOf(machine, "stop"));
  const doubts = stopping.map(({ node }) => doubtsIn(agenda.cluster, node));
  const unsettled = starts.filter(({ instance }) => doubts.some((mayHold) => mayHold(instance)));
  draft.link(draft.join("guests_stopped", stops), unsettled, "unprobed-guest");
}

/**
 * Whether the guest may hold an instance unnoticed. What would never be looked for there does not wait for a stop that
 * may be held up.
 */
function doubtsIn(cluster: Cluster, guest: Node): (instance: Instance) => boolean {
  const sought = isOwnStatus(cluster.definitions.cib) ? new Set(unprobedOn(cluster, guest)) : undefined;
  return (instance) => sharedFactOn(instance, guest) === undefined && sought?.has(instance) !== false;
}

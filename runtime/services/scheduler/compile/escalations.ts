// Adds the fences that a lost quorum or ticket makes urgent.
//
// A failed stop normally gets its node fenced. It only blocks the resource if that has never run, or while the fence
// has to wait (`Fact.spared`, `Fact.fence`). Once a lost quorum or ticket requires the stop, the node is fenced after
// all, because another partition or site may be about to start the resource.

import { INFINITY } from "../../../model/values/score.ts";
import { lacksQuorum } from "../observe/queries.ts";
import type { Instance, Observation, Service } from "../observe/state.ts";
import { activates, type Cluster } from "./cluster.ts";
import { isWithheld } from "./tickets.ts";

type Relations = Pick<Cluster, "orderings" | "colocations" | "ticketDependencies">;

/** The nodes that have to be fenced, including those for such a failure. */
export function withEscalations(observation: Observation, relations: Relations): Observation["distrusted"] {
  const blocked = observation.instances.filter(({ frozen }) => frozen === "failed");
  if (blocked.length === 0 || !observation.definitions.properties.fencingEnabled) return observation.distrusted;

  const distrusted = new Map(observation.distrusted);
  const ticketless = withoutTicket(relations);
  for (const instance of blocked) {
    if (!ticketless.has(instance.service) && !hasLostQuorum(observation, instance)) continue;

    for (const { node, failed, spared, fence } of instance.active)
      if (failed && (spared || fence === "waits"))
        distrusted.set(node, { kind: "failed-operation", instance, failure: failed.failure });
  }
  return distrusted;
}

/** Whether the lack of quorum requires the instance to stop. */
function hasLostQuorum(observation: Observation, { primitive }: Instance): boolean {
  const mayStay =
    observation.definitions.properties.noQuorumPolicy === "freeze" || primitive.settings.requires === "nothing";
  return lacksQuorum(observation) && !mayStay;
}

/** The services that a withheld ticket stops, and all that need them. */
function withoutTicket({ ticketDependencies, orderings, colocations }: Relations): Set<Service> {
  const stopping = ticketDependencies.filter(
    (dependency) => isWithheld(dependency) && dependency.lossPolicy !== "freeze",
  );
  const services = new Set(stopping.map(({ subject }) => subject.service));

  // The iteration reaches the services that it adds.
  for (const service of services) {
    for (const { first, then, kind } of orderings)
      if (kind === "mandatory" && activates(then.verb) && first.some(({ subject }) => subject.service === service))
        services.add(then.subject.service);
    for (const { primary, dependent, score } of colocations)
      if (score >= INFINITY && primary.service === service) services.add(dependent.service);
  }

  // A service that needs the ticket only for the promoted role need not stop if no copy is promoted.
  for (const { subject, role } of stopping) {
    const isPromoted = subject.rows.flat().some(({ active }) => active.some((fact) => fact.role === "Promoted"));
    if (role === "Promoted" && !isPromoted) services.delete(subject.service);
  }
  return services;
}

// Compares what the two cluster managers of a handover report about the services. A sighting is the state of one
// service on one node.

import { readServices, serviceId } from "../../../advice/forecast/services.ts";
import { scheduleOptionsAt } from "../../../advice/schedule-options.ts";
import type { Element } from "../../../kernel/cib/element.ts";
import { readCluster } from "../../../services/scheduler/read.ts";
import type { Sighting } from "./journal.ts";

/** The sightings in a CIB. A service that is cleanly stopped on a node has no sighting there. */
export function sightingsIn(cib: Element): Sighting[] {
  const cluster = readCluster(cib, scheduleOptionsAt(Date.now()));
  const services = readServices(cluster);

  const healthy = [...services.values()].flatMap(({ id, running, promoted }) =>
    [...running].map((node): Sighting => ({ service: id, node, state: promoted.has(node) ? "promoted" : "running" })),
  );
  const failures = cluster.instances.flatMap(({ id, facts }) =>
    facts
      .filter(({ failed, unusable, excludes }) => (failed ?? unusable ?? excludes) !== undefined)
      .map(({ node }): Sighting => ({ service: serviceId(services, id), node: node.name, state: "failed" })),
  );
  return [...healthy, ...failures.filter(({ service }) => services.has(service))];
}

/**
 * Describes each difference in a sentence. A failure that the old manager saw too, such as an agent that one node
 * lacks, is no difference.
 */
export function sightingDifferences(before: readonly Sighting[], now: readonly Sighting[]): string[] {
  const isAmong = (all: readonly Sighting[], sighting: Sighting) =>
    all.some(
      ({ service, node, state }) => service === sighting.service && node === sighting.node && state === sighting.state,
    );

  const missed = before.filter((sighting) => sighting.state !== "failed" && !isAmong(now, sighting));
  const failed = now.filter((sighting) => sighting.state === "failed" && !isAmong(before, sighting));
  return [
    ...missed.map(
      ({ service, node, state }) => `${service} was ${state} on ${node}, but is no longer reported as such.`,
    ),
    ...failed.map(({ service, node }) => `The probe of ${service} has failed on ${node}.`),
  ];
}

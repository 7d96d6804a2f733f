// What a manager sees of each service on each node, and where the new manager sees something else than the old one did.

import { readServices, serviceId } from "../../../advice/forecast/services.ts";
import { scheduleOptionsAt } from "../../../advice/schedule-options.ts";
import type { Element } from "../../../kernel/cib/element.ts";
import { readCluster } from "../../../services/scheduler/read.ts";
import type { Sighting } from "./journal.ts";

/** A service that is cleanly stopped on a node has none. */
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

/** A sentence each. A failure that the old manager had too, such as an agent that one node lacks, is no difference. */
export function sightingDifferences(before: readonly Sighting[], now: readonly Sighting[]): string[] {
  const isAmong = (all: readonly Sighting[], one: Sighting) =>
    all.some(({ service, node, state }) => service === one.service && node === one.node && state === one.state);

  const missed = before.filter((one) => one.state !== "failed" && !isAmong(now, one));
  const failed = now.filter((one) => one.state === "failed" && !isAmong(before, one));
  return [
    ...missed.map(
      ({ service, node, state }) => `${service} was ${state} on ${node}, but is no longer reported as such.`,
    ),
    ...failed.map(({ service, node }) => `The probe of ${service} has failed on ${node}.`),
  ];
}

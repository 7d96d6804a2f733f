// Places the resources and derives the steps.
//
// Without a connection, the services of a guest could only go down with its machine. So a machine that has to stop
// waits for one more plan, if its guest can be connected meanwhile.

import { INCARNATION } from "../../model/status/nodes.ts";
import type { Cluster } from "./compile/cluster.ts";
import type { Decisions } from "./explain/decisions.ts";
import type { Fact, Instance } from "./observe/state.ts";
import { place } from "./place/place.ts";
import { readCluster } from "./read.ts";
import { deriveSteps } from "./steps/steps.ts";

export function decide(cluster: Cluster): Decisions {
  const direct = decisionsFor(cluster);
  const { cib, options } = cluster.definitions;

  // Each further round has fewer guests, so the loop ends.
  for (let guests = unconnectedGuests(direct); guests.length > 0; ) {
    const delayed = decisionsFor(readCluster(cib, { ...options, connectFirst: new Set(guests) }));
    const connected = guests.filter((name) => connects(delayed, name));
    if (connected.length === guests.length) return delayed;
    guests = connected;
  }
  return direct;
}

function decisionsFor(cluster: Cluster): Decisions {
  const placement = place(cluster);
  return { cluster, placement, steps: deriveSteps(cluster, placement) };
}

/** The guests that may run services and have no connection, and whose healthy machine is to stop. */
function unconnectedGuests(decisions: Decisions): string[] {
  const { links, distrusted } = decisions.cluster;
  // A node that is leaving would take a machine that is left alone for one that may stay. A CIB of Pacemaker keeps
  // Pacemaker's plan.
  const canWait = ({ node, failed, pending }: Fact): boolean =>
    failed === undefined &&
    pending === undefined &&
    !node.leaving &&
    !distrusted.has(node) &&
    node.state?.attributes[INCARNATION] !== undefined;

  return [...links].flatMap(([guest, { host, connection, isOwnerless }]) => {
    const isUnknown = guest.state === undefined && connection.active.length === 0;
    if (host === undefined || distrusted.has(guest) || !(isOwnerless === true || isUnknown)) return [];
    if (connection.facts.some(({ failures }) => failures.some(({ operation }) => operation === "start"))) return [];
    return host.active.every(canWait) && hasStep(decisions, host, "stop") ? [guest.name] : [];
  });
}

function connects(decisions: Decisions, guest: string): boolean {
  const { links } = decisions.cluster;
  return [...links].some(([{ name }, { connection }]) => name === guest && hasStep(decisions, connection, "start"));
}

function hasStep({ steps }: Decisions, { index }: Instance, wanted: "start" | "stop"): boolean {
  return steps.paths[index]?.steps.some(({ operation, blocked }) => operation === wanted && !blocked) === true;
}

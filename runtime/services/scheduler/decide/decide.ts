// Places the resources, derives the steps and orders them. README.md in this directory explains why that is repeated.
//
// Two situations of remote and guest nodes show only in a finished plan, so the CIB is read and planned again:
// - The owner of a remote node is in maintenance, and no member can take over. The node then shares the maintenance.
// - A virtual machine has to stop, but its guest has no connection, so the services there could only go down with the
//   machine. If the guest can be connected, the stop waits for the next plan.
//
// A node's owner is the member that runs its connection.

import { deriveChores } from "../chores/chores.ts";
import { stepOf } from "../chores/outlook.ts";
import type { Cluster } from "../compile/cluster.ts";
import { reportCycle } from "../explain/cycles.ts";
import type { Decisions } from "../explain/decisions.ts";
import type { Fact } from "../observe/state.ts";
import { order } from "../order/order.ts";
import type { Plan } from "../order/plan.ts";
import { holdOn } from "../place/holds.ts";
import { readCluster } from "../read.ts";
import type { PlanRemark } from "../result.ts";
import { atRest } from "./rest.ts";
import { decideFeasible, withHolds } from "./rounds.ts";

interface Ordered extends Decisions {
  readonly plan: Plan;
  readonly problems: readonly PlanRemark[];
}

export function decide(cluster: Cluster): Ordered {
  const direct = decisionsFor(cluster);
  const { cib, options } = cluster.definitions;

  const left = options.leftWithOwner === undefined ? withoutSuccessor(direct) : [];
  if (left.length > 0) return decide(readCluster(cib, { ...options, leftWithOwner: new Set(left) }));

  // Each further round has fewer guests, so the loop ends.
  for (let guests = unconnectedGuests(direct); guests.length > 0; ) {
    const delayed = decisionsFor(readCluster(cib, { ...options, connectFirst: new Set(guests) }));
    const connected = guests.filter((name) => connects(delayed, name));
    if (connected.length === guests.length) return delayed;
    guests = connected;
  }
  return direct;
}

function decisionsFor(cluster: Cluster): Ordered {
  const decisions = ordered(atRest(decideFeasible(cluster), decideFeasible));
  const { problems } = decisions;
  if (problems.length === 0) return decisions;

  // The orderings form a cycle. The next plans will meet it too, so the projections must be ordered as well.
  return { ...ordered(atRest(decisions, (next) => ordered(decideFeasible(next)))), problems };
}

/**
 * Orders the steps. Those that wait for each other in a cycle show only then, and are held like other blocked steps.
 */
function ordered(unordered: Decisions): Ordered {
  const problems: PlanRemark[] = [];
  let holds: Decisions["holds"] = new Map();
  let decisions = unordered;

  // Each further round holds another step, so the loop ends.
  for (;;) {
    const { cluster, placement, steps } = decisions;
    const plan = order(cluster, steps, deriveChores(cluster, placement, steps));
    const cycle = reportCycle(cluster, plan.cyclic);
    if (cycle !== undefined && problems.length === 0) problems.push(cycle.problem);

    const fresh = cycle?.steps.filter(({ instance, operation }) => !holdOn(holds, instance, operation)) ?? [];
    if (fresh.length === 0) return { cluster, placement, holds: decisions.holds, steps, plan, problems };

    holds = withHolds(holds, decisions, fresh);
    decisions = decideFeasible(cluster, holds);
  }
}

/** The healthy nodes whose services would stop only because nobody can take over from an owner in maintenance. */
function withoutSuccessor({ cluster, steps }: Decisions): string[] {
  return [...cluster.links].flatMap(([node, { connection, host, isOwnerInMaintenance, isLost }]) => {
    if (!isOwnerInMaintenance || host !== undefined || isLost || cluster.distrusted.has(node)) return [];

    const stopsOnRequest = connection.active.length > 0 && (node.leaving || cluster.definitions.properties.stopAll);
    return stopsOnRequest || steps.paths[connection.index]?.node !== undefined ? [] : [node.name];
  });
}

/** The guests that may run services and have no connection, and whose healthy machine is to stop. */
function unconnectedGuests(decisions: Decisions): string[] {
  const { links, distrusted } = decisions.cluster;

  // On a node that is shutting down, the stop cannot wait: the node would leave with the machine still running.
  const canWait = ({ node, failed, pending }: Fact): boolean =>
    failed === undefined && pending === undefined && !node.leaving && !distrusted.has(node);

  return [...links].flatMap(([guest, { host, connection, isOwnerless }]) => {
    const isUnknown = guest.state === undefined && connection.active.length === 0;
    if (host === undefined || distrusted.has(guest) || !(isOwnerless === true || isUnknown)) return [];
    if (connection.facts.some(({ failures }) => failures.some(({ operation }) => operation === "start"))) return [];
    return host.active.every(canWait) && stepOf(decisions.steps, host, "stop") ? [guest.name] : [];
  });
}

function connects(decisions: Decisions, guest: string): boolean {
  const { links } = decisions.cluster;
  return [...links].some(
    ([{ name }, { connection }]) => name === guest && stepOf(decisions.steps, connection, "start"),
  );
}

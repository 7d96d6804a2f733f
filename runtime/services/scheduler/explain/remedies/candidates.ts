// The tables of the changes that might reach a goal. The search in smallest-change.ts tests which of them help.

import type { Element } from "../../../../kernel/cib/element.ts";
import { findAnyNode } from "../../../../model/edits/plan.ts";
import * as constraints from "./constraint-proposals.ts";
import { type Goal, isPromotable } from "./goal.ts";
import { type Neighbour, neighboursOf } from "./neighbours.ts";
import * as options from "./option-proposals.ts";
import type { Candidate, Proposal, RemedySubject } from "./proposal.ts";
import * as state from "./state-proposals.ts";

/**
 * The resources for which a change is proposed: the one that was asked about, its neighbours, or the node's connection.
 */
type Audience = "itself" | "others" | "promotable others" | "all" | "connection";

/** One kind of change. `weight` is its cost. Among changes of equal cost, the earlier entry wins. */
type Entry = readonly [
  weight: number,
  audience: Audience,
  propose: (subject: RemedySubject) => Proposal[],
  onlyFor?: Goal,
];

/** Changes of cluster properties. Disabling fencing is never proposed. */
const PROPERTIES: readonly Entry[] = [
  [2, "itself", options.deleteProperties("maintenance-mode", "stop-all-resources", "is-managed-default")],
  [6, "itself", options.deleteProperties("node-health-strategy", "shutdown-lock", "symmetric-cluster")],
  // Without these, nodes are overcommitted or resources run twice.
  [20, "itself", options.deleteProperties("placement-strategy", "no-quorum-policy")],
];

const ONTO_NODE: readonly Entry[] = [
  [1, "all", state.clearFailCount],
  [1, "itself", state.makeAvailable],
  [1, "itself", constraints.preferPromoted, "promoted"],
  [1, "itself", constraints.prefer],
  [1, "itself", constraints.clearMoves],
  [1, "itself", options.allowPromotion, "promoted"],
  [1, "itself", constraints.banCurrentNode, "runs"],
  [2, "promotable others", constraints.preferPromoted],
  [2, "others", constraints.prefer],
  [2, "itself", constraints.grantTickets],
  [2, "all", options.release],
  [2, "connection", options.release],
  [2, "all", state.releaseShutdownLock],
  [2, "all", state.clearHistory],
  [2, "all", state.clearFailedStops],
  [2, "promotable others", options.allowPromotion],
  [2, "itself", state.clearUnrelatedFailures],
  [2, "itself", state.join],
  [3, "itself", constraints.deleteLocations],
  [4, "itself", options.deleteDefaults],
  [4, "itself", constraints.deleteRelations],
  [6, "all", options.moreInstances],
  [8, "itself", options.firstPromoted, "promoted"],
  ...PROPERTIES,
  [14, "itself", options.moreCapacity],
];

const OFF_NODE: readonly Entry[] = [
  [1, "itself", constraints.ban],
  [3, "itself", options.stop],
  [3, "itself", state.standby],
  [4, "itself", options.release],
  [6, "itself", options.moreInstances],
  ...PROPERTIES,
];

export function candidatesFor(cib: Element, neighbours: readonly Neighbour[], name: string, goal: Goal): Candidate[] {
  const node = findAnyNode(cib, name);
  const [itself, ...others] = neighbours;
  if ("refused" in node || itself === undefined) return [];

  const audiences: Record<Audience, readonly Neighbour[]> = {
    itself: [itself],
    others,
    "promotable others": others.filter(({ id }) => isPromotable(cib, id)),
    all: neighbours,
    // A remote node is named after its connection, and is online when that runs.
    connection: neighboursOf(cib, node.name).slice(0, 1),
  };
  return (goal === "absent" ? OFF_NODE : ONTO_NODE).flatMap(([weight, audience, propose, onlyFor = goal]) => {
    if (onlyFor !== goal) return [];
    const proposals = audiences[audience].flatMap((resource) => propose({ cib, node, neighbours, ...resource }));
    return proposals.map((proposal) => ({ weight, ...proposal }));
  });
}

// The short reasons in the transition summary. Each names the nearest cause; explain/ follows the whole chain.
//
// A premise is why a step is needed or blocked, and a tie is the constraint or group that passes it on from another
// instance (step.ts).

import { covers } from "../compile/subjects.ts";
import type { Distrust, Instance, Node } from "../observe/state.ts";
import type { Assignment, Placement, Source, Term } from "../place/placement.ts";
import { scoreOn } from "../place/terms.ts";
import { isStuck } from "./goal.ts";
import type { Claim, Premise, RoleStep, Tie } from "./step.ts";

export function reasonOf({ why, blocked, node }: RoleStep, placement: Placement, isDropped: boolean): string {
  if (isDropped) return "due to an unsafe step (blocked)";
  return `due to ${causeText(blocked ?? why, placement, node)}${blocked === undefined ? "" : " (blocked)"}`;
}

function causeText(premise: Premise, placement: Placement, node: Node): string {
  switch (premise.kind) {
    case "placement":
      return placementText(placement.assignments[premise.instance.index], node);
    case "derived": {
      const { tie, instance, claim } = premise;
      if (tie === undefined) return causeText(premise.premise, placement, node);
      if (claim === "frozen") return frozenText(instance);
      if (claim.startsWith("no ") && premise.premise.kind === "placement")
        return absenceText(tie, instance, claim, node);
      return claim.startsWith("no ") ? `impossible ${claim.slice(3)} of ${instance.id}` : `${claim} of ${instance.id}`;
    }
    case "missing":
      return missingText(premise.tie, node);
    case "failure":
      return `failure of ${premise.instance.id}`;
    case "frozen":
      return frozenText(premise.instance);
    case "uncallable":
      return `the unusable agent of ${premise.instance.id}`;
    case "unknown-state":
      return `the unknown state of ${premise.instance.id} on ${premise.node.name}`;
    case "stuck-orphan":
      return `${premise.instance.frozen === "failed" ? "failed" : "impossible"} stop of ${premise.instance.id}`;
    case "distrust":
    case "connection-unplaced":
      return `fencing of ${premise.node.name}`;
    case "unfenceable":
    case "unreachable":
    case "unprobed":
    case "keyless":
    case "full":
      return `${premise.kind} node ${premise.node.name}`;
    case "unfencing":
      return `unfencing of ${premise.node.name}`;
    case "leaving":
      return `shutdown of ${premise.node.name}`;
    default:
      return PLAIN_CAUSES[premise.kind];
  }
}

function frozenText(instance: Instance): string {
  return `${isStuck(instance) ? "blocked" : "unmanaged"} ${instance.id}`;
}

const PLAIN_CAUSES = {
  cycle: "a cycle of orderings",
  changed: "changed configuration",
  pending: "a pending operation",
  "multiple-active": "copies on several nodes",
  "failed-migration": "a failed migration",
  "unfinished-migration": "an unfinished migration",
  "no-quorum": "no quorum",
  "no-fence-device": "no fence device",
  "fencing-disabled": "disabled fencing",
  "nothing-managed": "maintenance",
};

/** The prerequisite is not placed in the role that the tie needs. */
function absenceText(tie: Tie, instance: Instance, claim: Claim, node: Node): string {
  const ordering = tie.kind === "ordering" ? tie.ordering : undefined;
  if (ordering?.minimum !== undefined) return missingText(tie, node);

  const { id } = ordering?.first.find(({ subject }) => covers(subject, instance))?.subject ?? instance;
  return `${id} ${stateText(claim === "no promote")}`;
}

/** An ordering lacks the peer on the node, or enough copies. */
function missingText(tie: Tie, node: Node): string {
  if (tie.kind !== "ordering") return "a missing prerequisite";

  const { first, minimum } = tie.ordering;
  const names = first.map(({ subject }) => subject.id).join(", ");
  if (minimum !== undefined) return `too few of ${names} running`;
  return `${names} ${stateText(first[0]?.verb === "promote")} on ${node.name}`;
}

function stateText(needsPromotion: boolean): string {
  return needsPromotion ? "not being promoted" : "being stopped";
}

/**
 * Why the instance is not assigned to the node: the decision itself, or else the term that counts most against it
 * there.
 */
function placementText(assignment: Assignment | undefined, node: Node): string {
  if (assignment === undefined || assignment.node === node) return "placement";

  const scoreOf = (term: Term) => scoreOn(term, node);
  const against = assignment.terms.filter((term) => scoreOf(term) < 0).sort((a, b) => scoreOf(a) - scoreOf(b));
  const texts = [assignment, ...against].map(({ why }) => sourceText(why, node));
  return texts.find((text) => text !== undefined) ?? (assignment.node === undefined ? "no allowed node" : "placement");
}

function sourceText(source: Source, node: Node): string | undefined {
  switch (source.kind) {
    case "location":
      return `location ${source.location.origin.constraint}`;
    case "colocation":
      return `colocation ${source.colocation.origin.constraint}`;
    case "ticket":
      return `ticket ${source.dependency.ticket.id}`;
    case "group":
    case "host":
      return `placement of ${source.primary.id}`;
    case "fence-loop":
      return `the fences that ${source.instance.primitive.id} has caused`;
    case "local-data":
      return `the data of ${source.binding.id} on ${source.binding.node}`;
    case "removed":
      return source.instance.row.surplus ? "clone-max" : "removal from the configuration";
    case "unavailable":
      return `${UNAVAILABLE[source.state]} ${node.name}`;
    case "unreached":
      return `unreachable node ${source.remote.name}`;
    case "remote-leaving":
      return `${UNAVAILABLE.leaving} ${source.remote.name}`;
    default:
      return PLAIN_SOURCES[source.kind];
  }
}

const UNAVAILABLE = {
  offline: "offline node",
  pending: "joining node",
  unclean: "unclean node",
  leaving: "shutdown of",
  standby: "standby of",
  maintenance: "maintenance of",
  "host-stopped": "stopped guest",
};

const PLAIN_SOURCES: Partial<Record<Source["kind"], string>> = {
  "target-role": "target-role",
  "stop-all": "stop-all-resources",
  "no-quorum": "no quorum",
  "multiple-active": "copies on several nodes",
  failures: "failures",
  "excluding-failure": "failures",
  recovery: "failures",
  "crash-loop": "a crash loop",
  carrier: "a lost carrier",
  unfenceable: "a node that cannot be fenced",
  "shutdown-lock": "shutdown-lock",
  health: "node health",
  capacity: "lack of capacity",
  "per-node-limit": "the limit of copies on a node",
};

export function nodeReason(premise: Premise): string {
  if (premise.kind === "distrust") return distrustText(premise.distrust);
  if (premise.kind !== "unfencing") return "its connection can run nowhere";
  if (premise.occasion === "device-changed") return `${premise.instance.id} has changed`;
  return `needed to ${premise.occasion} ${premise.instance.id}`;
}

function distrustText(distrust: Distrust): string {
  switch (distrust.kind) {
    case "host-failed":
    case "failed-operation":
      return `${distrust.instance.id} failed`;
    case "still-active":
      return `${distrust.instance.id} may be active there`;
    case "ticket-lost":
      return `ticket ${distrust.ticket} was lost`;
    default:
      return PLAIN_DISTRUST[distrust.kind];
  }
}

const PLAIN_DISTRUST = {
  lost: "it stopped responding",
  "never-seen": "it has not been seen since the cluster started",
  "manager-lost": "its cluster manager is gone",
  refused: "it may not be a member",
  requested: "on request",
  "pending-too-long": "it did not finish joining in time",
  "no-quorum": "its partition has no quorum",
  "connection-lost": "its connection was lost",
};

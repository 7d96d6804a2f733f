// Stage: assigns a primitive: applies its colocations, then picks the best remaining node.

import { INFINITY } from "../../../model/values/score.ts";
import { banEverywhere } from "../state/location-scores.ts";
import { anyUsable, copyTable } from "../state/node-table.ts";
import { type Cluster, type Colocation, type Node, type Resource, Role } from "../state/state.ts";
import { currentNode, findNode } from "../state/tree.ts";
import { assign, assignBest } from "./choose-node.ts";
import { addDependentScores, thisWithColocations, withThisColocations } from "./colocation-scores.ts";
import { recordScores } from "./score-lines.ts";

function isMandatory(colocation: Colocation): boolean {
  return Math.abs(colocation.score) >= INFINITY;
}

/** Applies the primary's placement. An optional colocation that would leave no node is reverted. */
function applyThisWith(cluster: Cluster, resource: Resource, colocation: Colocation): void {
  const { primary, score } = colocation;
  const revocable = colocation.dependentRole >= Role.Promoted || (score < 0 && score > -INFINITY);
  const archive = revocable ? copyTable(resource.allowed) : undefined;
  if (primary.unassigned) primary.methods.assign(primary, undefined, true);
  resource.methods.applyColocation(resource, primary, colocation, true);
  if (archive !== undefined && !anyUsable(cluster, resource.allowed)) resource.allowed = archive;
  cluster.explain?.placedWith(resource, colocation);
}

/** A remote node counts as online as soon as its connection is assigned. */
function connectionAssigned(cluster: Cluster, connection: Resource): void {
  const node = findNode(cluster, connection.id);
  if (node === undefined) return;
  if (connection.assigned !== undefined && connection.nextRole !== Role.Stopped) {
    node.online = true;
    if (!node.seen) node.unclean = false;
  } else {
    node.shutdown = true;
  }
}

export function assignPrimitive(
  cluster: Cluster,
  resource: Resource,
  prefer: Node | undefined,
  stopIfFail: boolean,
): Node | undefined {
  const { parent } = resource;
  if (parent !== undefined && !parent.assigning) parent.methods.assign(parent, prefer, stopIfFail);
  if (!resource.unassigned) return resource.assigned;
  if (resource.assigning) return undefined;
  resource.assigning = true;
  applyColocations(cluster, resource);
  limitByRole(cluster, resource);
  recordScores(cluster, "primitive", resource);
  place(cluster, resource, prefer, stopIfFail);
  resource.assigning = false;
  if (resource.remoteConnection) connectionAssigned(cluster, resource);
  return resource.assigned;
}

/** Mandatory colocations go before optional ones. */
function applyColocations(cluster: Cluster, resource: Resource): void {
  const thisWith = thisWithColocations(resource);
  const withThis = withThisColocations(resource);
  for (const mandatory of [true, false]) {
    for (const colocation of thisWith) {
      if (isMandatory(colocation) === mandatory) applyThisWith(cluster, resource, colocation);
    }
    for (const colocation of withThis) {
      if (isMandatory(colocation) !== mandatory) continue;
      addDependentScores(colocation, resource);
      cluster.explain?.dependentScores(resource, colocation);
    }
  }
}

function limitByRole(cluster: Cluster, resource: Resource): void {
  if (resource.nextRole === Role.Stopped) {
    banEverywhere(cluster, resource);
    cluster.explain?.stopped(resource);
  } else if (resource.nextRole > resource.role && !cluster.quorate && cluster.properties.noQuorumPolicy === "freeze") {
    resource.nextRole = resource.role;
  }
}

function place(cluster: Cluster, resource: Resource, prefer: Node | undefined, stopIfFail: boolean): void {
  // With fencing enabled but no fence device, nothing may be changed.
  if (cluster.properties.fencingEnabled && !cluster.haveFencing) resource.managed = false;
  if (!resource.managed) {
    resource.nextRole = resource.role;
    assign(cluster, resource, currentNode(resource), true, stopIfFail);
    cluster.explain?.placed(resource, "unmanaged", "it is not managed, so it stays as it is");
  } else if (cluster.properties.stopAll) {
    assign(cluster, resource, undefined, true, stopIfFail);
    cluster.explain?.placed(resource, "stop-all", "stop-all-resources is true");
  } else {
    assignBest(cluster, resource, prefer, stopIfFail);
  }
}

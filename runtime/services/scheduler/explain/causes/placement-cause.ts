// Derives from the final state why a resource is banned from a node, trying the most serious reasons first.

import { given } from "../../../../kernel/objects.ts";
import { formatScore, INFINITY } from "../../../../model/values/score.ts";
import { thisWithColocations } from "../../placement/colocation-scores.ts";
import { thresholdReached } from "../../placement/thresholds.ts";
import type { Reason } from "../../result.ts";
import { ABSENT, scoreOf } from "../../state/node-table.ts";
import { type Cluster, type Node, type Resource, Role } from "../../state/state.ts";
import { contains, isBundleNode, onlyNode, outermost } from "../../state/tree.ts";
import { layers } from "../action-notes.ts";
import { idText, propertyElement } from "../option-elements.ts";
import {
  assignedNodes,
  colocationReason,
  failureReason,
  failuresReason,
  locationReason,
  nodeMaxReason,
  nodeReason,
  ticketReason,
} from "../reason.ts";
import type { Contribution, Recorder } from "../recorder.ts";
import { connectionReason, kindReason } from "./kind-cause.ts";

/** Undefined if the resource may run on the node. */
export function exclusionReason(cluster: Cluster, resource: Resource, node: Node): Reason | undefined {
  const unusable = nodeReason(cluster, node);
  if (unusable !== undefined) return unusable;
  const score = scoreOf(resource.allowed, node);
  if (score >= 0) return undefined;
  if (score === ABSENT) return insideBundle(resource, node) ?? notAllowed(cluster, resource, node);
  return (
    tooManyFailures(cluster, resource, node) ??
    forbiddingLocation(cluster, resource, node) ??
    ticketMissing(resource) ??
    colocationAgainst(cluster, resource, node) ??
    dependentAgainst(cluster, resource, node) ??
    hardFailure(cluster, resource, node) ??
    nodeMaxReached(resource, node) ??
    insideBundle(resource, node) ??
    noCapacity(cluster, resource, node) ??
    baseScore(node) ?? {
      code: score <= -INFINITY ? "banned" : "negative-score",
      text:
        score <= -INFINITY
          ? `other constraints keep it off ${node.name}`
          : `${node.name} has a score below zero for it (${score})`,
      node: node.name,
      score,
    }
  );
}

/** For a node that is not among the resource's allowed nodes. */
function notAllowed(cluster: Cluster, resource: Resource, node: Node): Reason {
  if (cluster.properties.symmetric) return kindReason(resource, node);
  const id = propertyElement(cluster, "symmetric-cluster");
  return {
    code: "not-allowed",
    text: `nothing allows it on ${node.name} (symmetric-cluster=false)${idText(id)}`,
    node: node.name,
    ...given({ element: id }),
  };
}

function baseScore({ name, baseScore: score }: Node): Reason | undefined {
  if (score >= 0) return undefined;
  return { code: "base-score", text: `the score of ${name} itself is ${formatScore(score)}`, node: name, score };
}

/** Only a bundle's own resource runs on its nodes. */
function insideBundle(resource: Resource, node: Node): Reason | undefined {
  const connection = node.remote;
  if (connection === undefined || !isBundleNode(node)) return undefined;
  const bundle = outermost(connection);
  const rest =
    outermost(resource) === bundle ? "and it belongs elsewhere in that" : "where only what belongs to that runs";
  const text = `${node.name} is inside of ${bundle.id}, ${rest}`;
  return { code: "bundle-node", text, node: node.name, resource: bundle.id };
}

function tooManyFailures(cluster: Cluster, resource: Resource, node: Node): Reason | undefined {
  for (const part of layers(resource)) {
    if (thresholdReached(cluster, part, node) !== undefined) return failuresReason(cluster, part, node);
  }
  return undefined;
}

function forbiddingLocation(cluster: Cluster, resource: Resource, node: Node): Reason | undefined {
  let worst: Reason | undefined;
  for (const location of layers(resource).flatMap((part) => part.locations)) {
    if (location.role > Role.Started) continue;
    const score = location.nodes.find((entry) => entry.node === node)?.score ?? 0;
    if (score < (worst?.score ?? 0)) worst = locationReason(cluster, location, node, score);
  }
  return worst;
}

function ticketMissing(resource: Resource): Reason | undefined {
  for (const part of layers(resource)) {
    for (const constraint of part.tickets) {
      const { ticket, role } = constraint;
      if (role !== Role.Promoted && (!ticket.granted || ticket.standby)) return ticketReason(constraint);
    }
  }
  return undefined;
}

function colocationAgainst(cluster: Cluster, resource: Resource, node: Node): Reason | undefined {
  for (const colocation of thisWithColocations(resource)) {
    const there = assignedNodes(colocation.primary, colocation.primaryRole).includes(node);
    if (colocation.score >= INFINITY ? !there : colocation.score < 0 && there)
      return colocationReason(cluster, colocation);
  }
  return undefined;
}

/** With a placement strategy, a ban without another cause is due to capacity. */
function noCapacity(cluster: Cluster, resource: Resource, node: Node): Reason | undefined {
  if (cluster.properties.placement === "default" || resource.utilization.size === 0) return undefined;
  const text = `${node.name} has too little capacity left for it`;
  return { code: "utilization", text, node: node.name };
}

function nodeMaxReached(resource: Resource, node: Node): Reason | undefined {
  for (const part of layers(resource)) {
    const { clone, allowed, id } = part;
    if (clone === undefined || clone.cloneNodeMax < 1) continue;
    if ((allowed.counts[node.index] ?? 0) >= clone.cloneNodeMax) return nodeMaxReason(id, clone.cloneNodeMax, node);
  }
  return undefined;
}

/** The recorded reason that most favours `to` over `from`. */
export function attraction(recorder: Recorder, resource: Resource, from: Node, to: Node): Reason | undefined {
  const entries = recorder.contributions.get(resource) ?? [];
  const sum = (node: Node, key: string) =>
    entries.reduce((all, entry) => (entry.node === node && keyOf(entry.reason) === key ? all + gain(entry) : all), 0);
  let best: { readonly reason: Reason; readonly more: number } | undefined;
  for (const entry of entries) {
    if (entry.node !== to && entry.node !== from) continue;
    const key = keyOf(entry.reason);
    const more = sum(to, key) - sum(from, key);
    if (more > (best?.more ?? 0)) best = { reason: entry.reason, more };
  }
  return best?.reason;
}

function keyOf({ code, constraint, resource }: Reason): string {
  return `${code.replace("-ban", "")} ${constraint ?? ""} ${resource ?? ""}`;
}

function gain({ before, after }: Contribution): number {
  return after - (before ?? 0);
}

/** A ban on any transitively colocated dependent also bans the resource. */
export function dependentAgainst(cluster: Cluster, resource: Resource, node: Node): Reason | undefined {
  for (const other of resource.methods.colocated(resource, undefined, [])) {
    if (other === resource || contains(other, resource)) continue;
    const reason =
      connectionReason(other, node) ??
      tooManyFailures(cluster, other, node) ??
      forbiddingLocation(cluster, other, node) ??
      hardFailure(cluster, other, node);
    if (reason === undefined) continue;
    const text = `${other.id} has to be with it and may not run on ${node.name}: ${reason.text.replace(/^its /, "the ")}`;
    // The remote-node code is kept, because no change can remedy it.
    const code = reason.code === "remote-node" ? reason.code : "dependent";
    return { ...reason, code, text, resource: other.id };
  }
  return undefined;
}

function hardFailure(cluster: Cluster, resource: Resource, node: Node): Reason | undefined {
  const failure = failureReason(cluster, resource, node);
  return failure === undefined ? undefined : { ...failure, code: "failed-for-good" };
}

/** A reason common to all nodes: a missing ticket or an inactive primary. */
export function missingEverywhere(cluster: Cluster, resource: Resource): Reason | undefined {
  return ticketMissing(resource) ?? missingPrimary(cluster, resource);
}

function missingPrimary(cluster: Cluster, resource: Resource): Reason | undefined {
  for (const colocation of thisWithColocations(resource)) {
    if (colocation.score < INFINITY) continue;
    const { primary } = colocation;
    const somewhere = onlyNode(primary, "assigned") ?? primary.children.find((child) => onlyNode(child, "assigned"));
    if (somewhere === undefined) return colocationReason(cluster, colocation);
  }
  return undefined;
}

// Assembles the recorded reasons: for each resource instance, why its node was chosen and why the others were not.

import { given } from "../../../kernel/objects.ts";
import { addScores, formatScore, INFINITY } from "../../../model/values/score.ts";
import { hasFlag } from "../action/action.ts";
import type { ClusterExplanation, InstanceExplanation, NodeExplanation, Reason } from "../result.ts";
import { nodeUsable } from "../state/node-table.ts";
import { roleText } from "../state/roles.ts";
import { type Cluster, Flag, type Node, type Resource, Role } from "../state/state.ts";
import { isClone, stripInstance, topResource } from "../state/tree.ts";
import { explainActions, explainNodeActions } from "./action-explanation.ts";
import { contributionsOn, scoreFor, whyNotOn, whyNowhere, whyUnmanaged } from "./causes/unassigned.ts";
import { failureReason, nodeReason } from "./reason.ts";
import type { Contribution, Recorder } from "./recorder.ts";

/** Also stores each instance's reasons in its `causes`. */
export function explainCluster(cluster: Cluster, recorder: Recorder): ClusterExplanation {
  const list: InstanceExplanation[] = [];
  const visit = (resource: Resource): void => {
    for (const child of resource.children) visit(child);
    if (resource.children.length > 0) return;
    const isGone = resource.removed && resource.activeNodes.length === 0;
    if (isGone && !resource.actions.some((action) => hasFlag(action, Flag.InGraph))) return;
    const explained = explainInstance(cluster, recorder, resource);
    resource.causes = explained.because.map(({ code, text }) => ({ code, text }));
    list.push(explained);
  };
  for (const resource of cluster.resources) visit(resource);
  return { instances: list, nodeActions: explainNodeActions(cluster, recorder) };
}

function explainInstance(cluster: Cluster, recorder: Recorder, resource: Resource): InstanceExplanation {
  const { assigned, nextRole } = resource;
  const placed = nextRole === Role.Stopped ? undefined : assigned;
  const nodes = cluster.sortedNodes
    .filter((node) => node !== placed || recorder.choices.has(resource))
    .map((node) => explainNode(cluster, recorder, resource, node));
  return {
    resource: resource.id,
    ...given({ node: placed?.name }),
    role: placed === undefined ? "Stopped" : roleText(nextRole === Role.Unknown ? Role.Started : nextRole),
    activeOn: resource.activeNodes.map((node) => node.name),
    ...(isLeftFailed(cluster, resource) ? { leftFailed: true } : {}),
    ...roomOf(resource),
    because:
      placed === undefined ? whyNowhere(cluster, recorder, resource) : whyHere(cluster, recorder, resource, placed),
    nodes,
    actions: explainActions(cluster, recorder, resource),
  };
}

/** The flag `failed` alone is also set without a failed operation, as for a resource on a lost guest node. */
function isLeftFailed(cluster: Cluster, resource: Resource): boolean {
  if (resource.managed || !resource.failed) return false;
  return resource.activeNodes.some((node) => failureReason(cluster, resource, node) !== undefined);
}

function roomOf(resource: Resource): Pick<InstanceExplanation, "room"> {
  const top = topResource(resource);
  if (resource.replicaContainer && top.bundle !== undefined)
    return { room: { of: top.id, most: top.bundle.replicasPerHost } };
  return top.clone === undefined ? {} : { room: { of: stripInstance(resource.id), most: top.clone.cloneNodeMax } };
}

/** A contribution's delta; ±INFINITY if it reached that. */
function changeOf({ before, after }: Contribution): number {
  if (after >= INFINITY || after <= -INFINITY) return after;
  return before === undefined || before <= -INFINITY ? after : addScores(after, -before);
}

function explainNode(cluster: Cluster, recorder: Recorder, resource: Resource, node: Node): NodeExplanation {
  const score = scoreFor(recorder, resource, node);
  const steps = contributionsOn(recorder, resource, node).map((entry) => ({
    change: changeOf(entry),
    score: entry.after,
    reason: entry.reason,
  }));
  const chosen = resource.nextRole !== Role.Stopped && resource.assigned === node;
  return {
    node: node.name,
    ...given({ score }),
    steps,
    ...(chosen ? {} : { excluded: whyNotHere(cluster, recorder, resource, node) }),
  };
}

function whyNotHere(cluster: Cluster, recorder: Recorder, resource: Resource, node: Node): Reason {
  const unusable = nodeReason(cluster, node);
  if (unusable !== undefined) return unusable;
  const score = scoreFor(recorder, resource, node);
  if (score === undefined || score < 0) {
    return (
      whyNotOn(cluster, recorder, resource, node) ?? {
        code: "banned",
        text: `it may not run on ${node.name}`,
        node: node.name,
      }
    );
  }
  const tie = recorder.choices.get(resource)?.tie;
  const { assigned } = resource;
  if (!resource.managed && tie !== undefined) return whyUnmanaged(cluster, resource)[0] ?? tie;
  if (assigned === undefined || resource.nextRole === Role.Stopped) {
    return whyNowhere(cluster, recorder, resource)[0] ?? { code: "stopped", text: "it is not to run" };
  }
  const best = scoreFor(recorder, resource, assigned) ?? resource.assignedScore;
  if (best > score) {
    const text = `${assigned.name} has a better score (${formatScore(best)} against ${formatScore(score)})`;
    return { code: "lower-score", text, node: node.name, score };
  }
  const breaker = /would do as well, but (.+)$/.exec(tie?.text ?? "")?.[1];
  if (tie !== undefined && breaker !== undefined) {
    return { ...tie, text: `all is equal, but ${breaker}`, node: node.name };
  }
  return { code: "other-node", text: `${assigned.name} was taken first`, node: node.name };
}

function whyHere(cluster: Cluster, recorder: Recorder, resource: Resource, node: Node): Reason[] {
  const reasons: Reason[] = [];
  const tie = recorder.choices.get(resource)?.tie;
  if (!resource.managed && tie !== undefined) return [leftAlone(tie, whyUnmanaged(cluster, resource))];
  for (const entry of contributionsOn(recorder, resource, node)) {
    if (entry.after > (entry.before ?? 0)) reasons.push(entry.reason);
  }
  reasons.push(...mandatoryPartners(recorder, resource, node));
  const promotion = promotionOf(recorder, resource);
  if (promotion !== undefined) reasons.push(promotion);
  if (tie !== undefined) reasons.push(tie);
  const others = cluster.sortedNodes.filter((other) => other !== node);
  const open = others.filter((other) => nodeUsable(other) && (scoreFor(recorder, resource, other) ?? -1) >= 0);
  const bound = reasons.some(({ code }) => code === "colocation" || code === "member" || code === "bundle");
  if (open.length === 0 && !bound) {
    const text = others.length === 0 ? "there is no other node" : "no other node may run it now";
    reasons.push({ code: "only-node", text, node: node.name });
  }
  const seen = new Set<string>();
  const unique = reasons.filter(({ text }) => !seen.has(text) && seen.add(text));
  return unique.length > 0 ? unique : [defaultReason(resource, node)];
}

/** The scheduler treats a blocked resource as unmanaged, but the operator has not made it so. */
function leftAlone(reason: Reason, because: readonly Reason[]): Reason {
  if (because[0]?.code === "failed") return { ...reason, text: "it is blocked, so it stays as it is", because };
  return because.length === 0 ? reason : { ...reason, because };
}

function defaultReason(resource: Resource, node: Node): Reason {
  if (isClone(topResource(resource))) {
    const { configId } = topResource(resource);
    return { code: "clone", text: `${configId} is to have an instance on ${node.name}`, node: node.name };
  }
  return { code: "best-score", text: `${node.name} has the best score`, node: node.name };
}

/** A mandatory colocation shows in the other nodes' scores, not in the chosen node's. */
function mandatoryPartners(recorder: Recorder, resource: Resource, node: Node): Reason[] {
  const reasons: Reason[] = [];
  for (const entry of recorder.contributions.get(resource) ?? []) {
    const { code, resource: partner } = entry.reason;
    if (entry.node === node || entry.after > -INFINITY || partner === undefined) continue;
    if (code === "colocation" || code === "member") reasons.push(entry.reason);
  }
  return reasons;
}

/** The promotion reason of the enclosing clone instance. */
function promotionOf(recorder: Recorder, resource: Resource): Reason | undefined {
  for (let part: Resource | undefined = resource; part !== undefined; part = part.parent) {
    const reason = recorder.promotions.get(part);
    if (reason !== undefined) return reason;
  }
  return undefined;
}

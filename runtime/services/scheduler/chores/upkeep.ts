// Upkeep of the status section: outdated fail counts, history and locks are removed, and the maintenance of remote
// nodes is recorded.
//
// `reachable` are the nodes that can execute operations now, and `lasting` those that can after the steps. `isKeptUp`
// is false for a node that is being emptied by standby or shutdown.

import type { Fact, Instance } from "../observe/state.ts";
import type { Chore } from "./chore.ts";
import { isKeptUp, type Outlook, stopsOn } from "./outlook.ts";

export function upkeep(outlook: Outlook): Chore[] {
  const { cluster, reachable, lasting } = outlook;
  const chores: Chore[] = [];

  for (const instance of cluster.instances) {
    for (const fact of instance.facts) {
      const { node } = fact;
      if (fact.lockEnded === true) chores.push({ kind: "release-lock", instance, node });
      if (!reachable.has(node) || !lasting.has(node)) continue;
      const isForgiven = fact.forgiven === "parameters-changed" ? isKeptUp(node) : fact.forgiven !== undefined;
      if (isForgiven) chores.push({ kind: "clear-failures", instance, node });
      if (isObsolete(outlook, instance, fact)) chores.push({ kind: "delete-history", instance, node });
    }
  }

  const nodes = cluster.nodes.filter((node) => node.kind !== "member" && node.maintenance !== node.recordedMaintenance);
  return nodes.length === 0 ? chores : [...chores, { kind: "record-maintenance", nodes }];
}

/**
 * Whether the history is to be deleted, because it is that of another agent or of a removed resource. It is the only
 * record of what runs, so it is kept until the stop.
 */
function isObsolete({ steps, reachable }: Outlook, instance: Instance, fact: Fact): boolean {
  if (!instance.removed && fact.agentChanged !== true) return false;
  if (fact.history === undefined || instance.frozen !== undefined || !isKeptUp(fact.node)) return false;

  const isStopped = ({ node, role }: Fact) => role === "Stopped" || stopsOn(steps, instance, node);
  if (fact.agentChanged === true) return isStopped(fact);

  // The record of a failure, such as the loss of its guest, is kept until its recovery has succeeded.
  const isRecovering = ({ failed, node }: Fact) =>
    failed !== undefined || (node.kind === "guest" && !reachable.has(node));
  if (instance.active.some(isRecovering)) return false;

  const isOrphan = instance.service.pool?.unique !== false;
  return isOrphan && instance.active.every((active) => isStopped(active) || !reachable.has(active.node));
}

// The effective flags of a group's, clone's or bundle's action (cached), and the pseudo-action that completes it.

import { actionUuid } from "../action/action.ts";
import { type Action, Flag, type Node, type Resource, Variant } from "../state/state.ts";
import { isBundled, isClone } from "../state/tree.ts";

export function flagsForOrdering(action: Action, node: Node | undefined): number {
  const { resource } = action;
  if (resource === undefined || resource.variant === Variant.Primitive) return action.flags;
  const flags = flagsOn(action, resource, undefined);
  if (node === undefined || resource.variant !== Variant.Clone) return flags;
  // A clone's action counts as runnable if it is runnable on any node.
  const onNode = flagsOn(action, resource, node);
  return (flags & Flag.Runnable) !== 0 ? onNode | Flag.Runnable : onNode;
}

function flagsOn(action: Action, resource: Resource, node: Node | undefined): number {
  const { cluster, cachedFlags: known } = action;
  const before = cluster.actionChanges;
  if (known !== undefined) {
    if (node === undefined) {
      if (known.at === before) return known.flags;
    } else if (known.atByNode[node.index] === before) {
      return known.flagsByNode[node.index] ?? 0;
    }
  }
  const flags = resource.methods.actionFlags(action, node);
  // Computing the flags can itself change actions; the result is then not cached.
  if (cluster.actionChanges === before) cacheFlags(action, before, node, flags);
  return flags;
}

function cacheFlags(action: Action, at: number, node: Node | undefined, flags: number): void {
  action.cachedFlags ??= { at: -1, flags: 0, atByNode: [], flagsByNode: [] };
  const known = action.cachedFlags;
  if (node === undefined) {
    known.at = at;
    known.flags = flags;
    return;
  }
  while (known.atByNode.length <= node.index) {
    known.atByNode.push(-1);
    known.flagsByNode.push(0);
  }
  known.atByNode[node.index] = at;
  known.flagsByNode[node.index] = flags;
}

const COMPLETION: Readonly<Record<string, string>> = {
  stop: "stopped",
  stopped: "stopped",
  start: "running",
  running: "running",
  notify: "notified",
  notified: "notified",
  promote: "promoted",
  promoted: "promoted",
  demote: "demoted",
  demoted: "demoted",
};

/** Maps a collective's action to its completion pseudo-action, notifications included. */
export function completionOf(action: Action): Action {
  const { resource } = action;
  if (resource === undefined || resource.variant < Variant.Group) return action;
  if (actionUuid(action).includes("notify") || action.intervalMs > 0) return action;
  const done = COMPLETION[action.key];
  if (done === undefined) return action;
  const notified = resource.notify && (isClone(resource) || isBundled(resource));
  const key = notified ? `confirmed-post_notify_${done}` : done;
  for (let i = resource.actions.length - 1; i >= 0; i -= 1) {
    const candidate = resource.actions[i];
    if (candidate !== undefined && candidate.key === key && candidate.intervalMs === 0) return candidate;
  }
  return action;
}

// The actions on whole nodes: fencing, unfencing, shutdown, and the record of maintenance.

import { given } from "../../../kernel/objects.ts";
import { millisecondsToSeconds } from "../../../model/values/duration.ts";
import type { GraphAction } from "../../transition.ts";
import type { Chore } from "../chores/chore.ts";
import type { Cluster } from "../compile/cluster.ts";
import { unfencingDigests } from "../define/changes.ts";
import type { Node } from "../observe/state.ts";
import type { NodeStep } from "../steps/step.ts";
import { fenceActionOf, keyOf } from "./names.ts";

export function nodeAction(cluster: Cluster, step: NodeStep, id: number): GraphAction {
  const { node, operation, implied } = step;
  const { fencingAction } = cluster.definitions.properties;
  const common = { id, ...keyOf(step, fencingAction), node: node.name, nodeId: node.id };
  if (operation === "shutdown") {
    return { kind: "cluster", ...common, attributes: { CRM_meta_op_no_wait: "true" }, downed: [node.id] };
  }

  const distrust = operation === "fence" ? cluster.distrusted.get(node) : undefined;
  const race = operation === "fence" ? fenceRace(cluster, node) : undefined;
  return {
    kind: implied === undefined ? "cluster" : "pseudo",
    ...common,
    attributes: given({
      CRM_meta_stonith_action: fenceActionOf(step, fencingAction),
      CRM_meta_priority_fencing_delay: race?.delaySeconds?.toString(),
      ...(implied === undefined ? deviceDigests(cluster, node) : {}),
    }),
    ...(operation === "fence" ? { downed: [node, ...guestsOn(cluster, node)].map((downed) => downed.id) } : {}),
    ...(race?.isDecided === true ? { priorityDecides: true } : {}),
    ...(distrust?.kind === "failed-operation" && distrust.mayWait ? { mayWait: true } : {}),
  };
}

export function maintenanceAction(chore: Extract<Chore, { kind: "record-maintenance" }>, id: number): GraphAction {
  const maintenance = chore.nodes.map((node) => ({
    id: node.id,
    attributes: { node_in_maintenance: node.maintenance ? "1" : "0" },
  }));
  return { id, kind: "pseudo", ...keyOf(chore), attributes: {}, maintenance };
}

/** The digests of the unfencing devices. A node records them when it is unfenced, so that a later change is noticed. */
function deviceDigests({ definitions, instances }: Cluster, node: Node): Readonly<Record<string, string>> {
  if (!definitions.usesUnfencing) return {};

  // Each copy of a cloned device has an entry under its own id.
  const devices = instances.filter(({ primitive, removed }) => primitive.unfences && !removed);
  const digests = devices.map(({ id, primitive }) => unfencingDigests(definitions, { ...primitive, id }, node));
  return {
    CRM_meta_digests_all: digests.map(({ all }) => all).join(""),
    CRM_meta_digests_secure: digests.map(({ secure }) => secure).join(""),
  };
}

function guestsOn({ links }: Cluster, node: Node): Node[] {
  return [...links].flatMap(([guest, { host }]) => (host?.active.some((fact) => fact.node === node) ? guest : []));
}

interface FenceRace {
  /** The members differ in priority. */
  readonly isDecided: boolean;
  /** Absent unless the target has left the membership, and so may be fencing this partition. */
  readonly delaySeconds: number | undefined;
}

/** priority-fencing-delay: a partition without a majority gives the member with the highest priority a head start. */
function fenceRace(cluster: Cluster, target: Node): FenceRace | undefined {
  const { priorityFencingMs } = cluster.definitions.properties;
  if (priorityFencingMs === 0) return undefined;

  const priorities = memberPriorities(cluster);
  const highest = Math.max(...priorities.values());
  const isDecided = Math.min(...priorities.values()) < highest;
  const distrust = cluster.distrusted.get(target)?.kind;
  if (distrust !== "lost" && distrust !== "never-seen") return { isDecided, delaySeconds: undefined };

  const online = [...priorities.keys()].filter(({ presence }) => presence === "online");
  const isDelayed = isDecided && priorities.get(target) === highest && 2 * online.length <= priorities.size;
  return { isDecided, delaySeconds: isDelayed ? millisecondsToSeconds(priorityFencingMs) : 0 };
}

/**
 * The total priority of what runs without failure on each member, and in its guests. A promoted instance counts one
 * more.
 */
function memberPriorities({ nodes, instances, links }: Cluster): ReadonlyMap<Node, number> {
  const totals = new Map(nodes.filter(({ kind }) => kind === "member").map((node) => [node, 0]));
  for (const { primitive, active } of instances) {
    const { priority } = primitive.settings;
    if (priority === 0) continue;

    for (const { node, role, failed } of active) {
      if (failed !== undefined) continue;
      const member = links.get(node)?.host?.active[0]?.node ?? node;
      const total = totals.get(member);
      if (total !== undefined) totals.set(member, total + priority + (role === "Promoted" ? 1 : 0));
    }
  }
  return totals;
}

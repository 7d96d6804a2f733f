// The bans that keep a service off the nodes which lack its data (model/records/data-bindings.ts). They decide only
// where it starts: a healthy instance is never banned from its node.

import { type BoundService, boundServices } from "../../../model/records/data-bindings.ts";
import { INFINITY } from "../../../model/values/score.ts";
import { groupOf } from "../compile/accidents.ts";
import type { Cluster } from "../compile/cluster.ts";
import type { Instance, Node } from "../observe/state.ts";
import type { Term } from "./placement.ts";
import { leadOf } from "./rows.ts";
import { ban } from "./terms.ts";

export function dataBans(cluster: Cluster): [Instance, Term][] {
  const { cib, nowEpochSeconds, ruleInput } = cluster.definitions;
  const bound = boundServices(cib, { nowEpochSeconds, zoneMinutes: ruleInput.zoneMinutes });

  return (bound.size === 0 ? [] : cluster.instances).flatMap((instance): [Instance, Term][] => {
    const binding = bound.get(instance.id) ?? bound.get(instance.primitive.id);
    if (binding === undefined) return [];

    const why = { kind: "local-data", binding } as const;
    const isAccepted = acceptedBy(cluster, binding);
    const lacks = (node: Node) => binding.lacking.includes(node.name) && !isAccepted(node) && !keeps(instance, node);
    const own: [Instance, Term] = [instance, ban(cluster.nodes, why, lacks)];

    // A group waits as a whole, instead of starting its first members where the rest cannot follow.
    const lead = groupOf(instance.service)?.colocated === true ? leadOf(instance.row) : undefined;
    if (lead === undefined || lead === instance || instance.primitive.settings.roleLimit === "Stopped") return [own];
    const isFree = (node: Node) => lead.active.every((fact) => fact.node !== node);
    return [own, [lead, ban(cluster.nodes, why, (node) => lacks(node) && isFree(node))]];
  });
}

/** Whether the node has the only copy, or one end of a live migration, and that has not failed. */
function keeps({ active, multiplyActive }: Instance, node: Node): boolean {
  return (
    !multiplyActive && active.some((fact) => fact.node === node && (fact.failed?.recovery ?? "ignore") === "ignore")
  );
}

/** The nodes to which a move with --accept-loss sends the service, while that move is in force. */
function acceptedBy({ locations }: Cluster, { accepted }: BoundService): (node: Node) => boolean {
  const moves = accepted ? locations.filter(({ origin }) => origin.constraint === accepted.constraint) : [];
  return (node) =>
    moves.some(({ scores }) =>
      accepted?.to === undefined ? scores.size > 0 : accepted.to === node.name && scores.get(node) === INFINITY,
    );
}

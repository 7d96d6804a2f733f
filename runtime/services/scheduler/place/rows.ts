// Questions about a row (the instances that are placed together): which of them chooses the node, and which take a
// role.

import { flat, flatMap } from "../../../kernel/objects.ts";
import { groupOf } from "../compile/accidents.ts";
import type { Subject } from "../compile/cluster.ts";
import { instancesIn } from "../observe/queries.ts";
import type { Instance, Node, Row, Service } from "../observe/state.ts";

/** What has scores: an instance, or a clone or bundle as a whole. */
export type Party = Instance | Service;

export function serviceOf(party: Party): Service {
  return "row" in party ? party.service : party;
}

export function partiesOf(service: Service): readonly Party[] {
  return service.pool === undefined ? instancesIn(service) : [service, ...instancesIn(service)];
}

/** The instance that chooses the row's node: a replica's container, or the first member. */
export function leadOf({ instances }: Row): Instance | undefined {
  return instances[0]?.primitive.implicit === "address" ? instances[1] : instances[0];
}

export function leadsOf(rows: readonly Row[]): Instance[] {
  return rows.map(leadOf).filter((lead) => lead !== undefined);
}

/** The instances that choose a node: the leads, or every member of a group with collocated=false. */
export function choosersOf(service: Service): readonly Instance[] {
  return groupOf(service)?.colocated === false ? instancesIn(service) : leadsOf(service.rows);
}

/** The instances that choose a node within a constraint's subject, unless that is a whole clone or bundle. */
export function choosersIn({ service, rows }: Subject): Instance[] {
  return groupOf(service)?.colocated === false ? flat(rows) : flatMap(rows, (row) => row.slice(0, 1));
}

/**
 * The members of a group that directly follow a frozen one. A frozen member ignores the group's bans, so it cannot pass
 * them on, and these members need the bans themselves.
 */
export function behindFrozen(service: Service): Instance[] {
  const rows = groupOf(service)?.colocated === true ? service.rows : [];
  return flatMap(rows, ({ instances }) => instances.filter((_, index) => index > 0 && instances[index - 1]?.frozen));
}

/** The configured instances, without those that a bundle implies. Only they are promoted. */
export function coreOf({ instances }: Row): readonly Instance[] {
  return instances.filter(({ primitive }) => primitive.implicit === undefined);
}

/** Whether the party is a bundle's content: the primitive that runs inside a container. */
export function isContent(party: Party): boolean {
  return "row" in party && party.service.definition.kind === "bundle" && party.primitive.implicit === undefined;
}

export function currentNodeOf(instance: Instance): Node | undefined {
  return instance.active[0]?.node;
}

/** The node on which a row runs, wholly or in part. */
export function homeOf({ instances }: Pick<Row, "instances">): Node | undefined {
  return instances.find(({ active }) => active.length > 0)?.active[0]?.node;
}

export function isInterchangeable({ definition, pool }: Service): boolean {
  return definition.kind === "clone" && pool?.unique === false;
}

/** Swaps the places of interchangeable rows, so that none leaves a node which another is to take. */
export function swapToStay<Place extends { readonly node?: Node | undefined }>(
  service: Service,
  places: Map<Instance, Place>,
): void {
  const isOn = ({ instances }: Row, node: Node | undefined) =>
    node !== undefined && instances.some((instance) => places.get(instance)?.node === node);

  for (const row of isInterchangeable(service) ? service.rows : []) {
    const home = homeOf(row);
    if (home === undefined || isOn(row, home)) continue;

    const successor = service.rows.find((other) => isOn(other, home) && !isOn(other, homeOf(other)));
    for (const [position, instance] of row.instances.entries()) {
      const peer = successor?.instances[position] ?? instance;
      const [left, taken] = [places.get(instance), places.get(peer)];
      if (left !== undefined && taken !== undefined) places.set(instance, taken).set(peer, left);
    }
  }
}

export function isPromoted({ active }: Instance): boolean {
  return active.some(({ role }) => role === "Promoted");
}

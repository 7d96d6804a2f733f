// Finds the "outsiders" of each guest node: the resources that must not run in the guest, because its virtual machine
// needs them. An example is the file system that holds the machine's disk.
//
// A copy in the guest could not be stopped: its stop waits for that of the machine, which waits for everything in the
// guest. A failed probe counts as a copy, so outsiders are not probed there either.

import { append, flat, flatMap, memoize } from "../../../kernel/objects.ts";
import { copiesOf, isActiveOn } from "../observe/queries.ts";
import type { Instance, Node } from "../observe/state.ts";
import { groupOf } from "./accidents.ts";
import { activates, type Cluster, type Event } from "./cluster.ts";

/** By guest: the instances that are neither probed nor started there, each with the machine that is the reason. */
type Outsiders = ReadonlyMap<Node, ReadonlyMap<Instance, Instance>>;

export const outsidersOf = memoize(findOutsiders);

/** The guests that belong to no bundle. */
export function machineGuests({ links }: Cluster): { readonly node: Node; readonly machine: Instance }[] {
  return [...links].flatMap(([node, { host }]) => (host && !host.primitive.implicit ? { node, machine: host } : []));
}

function findOutsiders(cluster: Cluster): Outsiders {
  const guests = machineGuests(cluster);
  if (guests.length === 0) return new Map();

  // A machine runs on a member, and so does its group.
  const grouped = guests.flatMap(({ machine }) =>
    groupOf(machine.service)?.colocated === true ? machine.row.instances.map((one) => [one, machine] as const) : [],
  );
  const predecessors = predecessorsIn(cluster);
  return new Map(
    guests.map(({ node, machine }) => {
      const needed = prerequisitesOf(machine, predecessors).map((one) => [one, machine] as const);
      const isAbsent = (instance: Instance) => !copiesOf(instance).some((copy) => isActiveOn(copy, node));
      return [node, new Map([...grouped, ...needed].filter(([instance]) => isAbsent(instance)))];
    }),
  );
}

/** By instance: what a mandatory order starts or promotes directly before it. */
function predecessorsIn({ orderings }: Cluster): ReadonlyMap<Instance, Instance[][]> {
  const activated = ({ subject, verb }: Event) => (activates(verb) ? flat(subject.rows) : []);
  const predecessors = new Map<Instance, Instance[][]>();
  for (const { kind, minimum, first, then } of orderings) {
    if (kind !== "mandatory" || minimum !== undefined) continue;
    const earlier = flatMap(first, activated);
    for (const instance of activated(then)) append(predecessors, instance, earlier);
  }
  return predecessors;
}

/** All that must start before the machine, directly or not. */
function prerequisitesOf(machine: Instance, predecessors: ReadonlyMap<Instance, Instance[][]>): Instance[] {
  // The iteration reaches the instances that are added on the way.
  const chain = new Set([machine]);
  for (const instance of chain) {
    const { instances } = instance.row;
    const inGroup = groupOf(instance.service)?.ordered === true ? instances.slice(0, instances.indexOf(instance)) : [];
    const ordered = flat(predecessors.get(instance) ?? []);
    for (const earlier of [...inGroup, ...ordered]) chain.add(earlier);
  }
  return [...chain].slice(1);
}

// What is still to be probed: each resource on each node where its state is unknown and where it could run.

import { append, groupBy, NONE } from "../../../kernel/objects.ts";
import { INFINITY } from "../../../model/values/score.ts";
import type { Cluster, Location } from "../compile/cluster.ts";
import { outsidersOf } from "../compile/guests.ts";
import { nodesNamedBy } from "../compile/locations.ts";
import { covers } from "../compile/subjects.ts";
import { instancesIn, membersAmong, needsMember } from "../observe/queries.ts";
import type { Instance, Node, Service } from "../observe/state.ts";
import { isContent, isInterchangeable } from "../place/rows.ts";

/** A resource whose state is unknown on `nodes`. One probe on each would answer for all of `copies`. */
interface Unknown {
  readonly copies: readonly Instance[];
  readonly nodes: readonly Node[];
}

/** The probes that are due on these nodes. */
export function unprobed(cluster: Cluster, nodes: readonly Node[]): Unknown[] {
  const { definitions, locations } = cluster;
  if (definitions.options.skipProbes === true || !definitions.properties.startupProbes) return [];

  const limiting = locations.filter(({ discovery }) => discovery !== "always");
  return unknownsOn(cluster, nodes, limiting);
}

/** What may run on each of the nodes unnoticed, even if the configuration spares it the probe. */
export function possiblyOn(cluster: Cluster, nodes: readonly Node[]): ReadonlyMap<Node, readonly Instance[]> {
  const excluding = cluster.locations.flatMap((location) => {
    if (location.discovery !== "never") return location.discovery === "exclusive" ? location : [];
    return { ...location, scores: new Map([...location.scores].filter(([, score]) => score === -INFINITY)) };
  });

  const possible = new Map<Node, Instance[]>();
  for (const unknown of unknownsOn(cluster, nodes, excluding))
    for (const node of unknown.nodes) for (const copy of unknown.copies) append(possible, node, copy);
  return possible;
}

/**
 * The resources whose state is unknown on some of `nodes`. `limiting` are the locations whose resource-discovery hides
 * nodes.
 */
function unknownsOn(cluster: Cluster, nodes: readonly Node[], limiting: readonly Location[]): Unknown[] {
  if (nodes.length === 0) return [];

  const limits = groupBy(limiting, ({ subject }) => subject.service);
  const asked = new Set(nodes);
  const candidatesFor = (instance: Instance, covering: readonly Location[]): readonly Node[] => {
    if (needsMember(instance)) return membersAmong(nodes);

    const exclusive = covering.filter(({ discovery }) => discovery === "exclusive");
    if (exclusive.length === 0 || isContent(instance)) return nodes;
    return nodesNamedBy(exclusive).filter((node) => asked.has(node));
  };

  const unknowns: Unknown[] = [];
  for (const service of cluster.services) {
    for (const copies of historiesOf(service)) {
      const instance = copies.find(({ removed }) => !removed);
      if (instance === undefined) continue;

      const known = knownNodes(copies);
      const covering = discoveryLocationsOf(instance, limits.get(service) ?? NONE);
      const candidates = candidatesFor(instance, covering);
      const open = candidates.filter((node) => !known.has(node.index) && couldRunOn(cluster, instance, node, covering));
      if (open.length > 0) unknowns.push({ copies, nodes: open });
    }
  }
  return unknowns;
}

export function unprobedOn(cluster: Cluster, node: Node): Instance[] {
  return unprobed(cluster, [node]).flatMap(({ copies }) => copies.filter(({ removed }) => !removed));
}

/** The instances, grouped by the history that they share: one probe answers for all copies of an anonymous clone. */
function historiesOf(service: Service): Iterable<readonly Instance[]> {
  const instances = instancesIn(service);
  if (isInterchangeable(service)) return groupBy(instances, ({ primitive }) => primitive).values();
  return instances.map((instance) => [instance]);
}

/**
 * The indexes of the nodes on which the state is known. It runs for each resource, so its cost must not grow with the
 * number of nodes.
 */
function knownNodes(copies: readonly Instance[]): ReadonlySet<number> {
  const indexes = new Set<number>();
  for (const { facts } of copies) for (const { node, known } of facts) if (known) indexes.add(node.index);
  return indexes;
}

/**
 * Whether a probe on the node could find the instance. The primitive inside a bundle can run only on its own replica's
 * node, and nothing else can run there. `limits` are the instance's locations with a resource-discovery.
 */
function couldRunOn(cluster: Cluster, instance: Instance, node: Node, limits: readonly Location[]): boolean {
  const { primitive, service, row } = instance;
  const link = node.kind === "member" ? undefined : cluster.links.get(node);
  if (service.definition.kind === "bundle" && primitive.implicit === undefined) return link?.connection.row === row;
  if (link?.connection.service.definition.kind === "bundle") return false;
  if (node.kind === "guest" && outsidersOf(cluster).get(node)?.has(instance) === true) return false;

  if (!isDiscovered(limits, node)) return false;
  if (primitive.hostedBy !== undefined && primitive.connectsTo === undefined) return false;
  return suitsKind(instance, node);
}

/** Whether the instance can run on this kind of node. What provides a guest cannot run in another guest. */
function suitsKind({ primitive, row }: Instance, { kind }: Node): boolean {
  const { implicit, meta } = primitive;
  if (kind === "member") return true;

  const holdsGuest = implicit === "container" && row.instances.some((part) => part.primitive.implicit === "connection");
  return kind === "remote" || !(holdsGuest || meta.has("remote-node"));
}

function discoveryLocationsOf(instance: Instance, limits: readonly Location[]): readonly Location[] {
  // A bundle's locations are about its containers. Its connections may need another node.
  if (limits.length === 0 || instance.primitive.implicit === "connection") return NONE;
  return limits.filter(({ subject }) => covers(subject, instance));
}

/** resource-discovery: `never` hides a node, and `exclusive` hides all nodes that no such location names. */
function isDiscovered(limits: readonly Location[], node: Node): boolean {
  // A plain loop, because this runs for each resource on each node.
  let isHidden = false;
  for (const { discovery, scores } of limits) {
    const isNamed = scores.has(node);
    if (isNamed && discovery === "exclusive") return true;
    isHidden ||= isNamed || discovery === "exclusive";
  }
  return !isHidden;
}

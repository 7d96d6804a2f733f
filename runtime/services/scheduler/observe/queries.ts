// Questions about the observed state that several stages ask.

import { flatMap, groupBy, memoize, NONE, sortInPlace } from "../../../kernel/objects.ts";
import { hasMode } from "../../../model/cib/node-attributes.ts";
import type { Role } from "../define/definitions.ts";
import type { Blindness, Distrust, Fact, Instance, Node, Observation, Row, Service } from "./state.ts";

export function factOn<Kind extends Fact>(instance: { readonly facts: readonly Kind[] }, node: Node): Kind | undefined {
  for (const fact of instance.facts) if (fact.node === node) return fact;
  return undefined;
}

export function byPriority(services: readonly Service[]): Service[] {
  return sortInPlace(services.slice(), (a, b) => b.definition.settings.priority - a.definition.settings.priority);
}

export function instancesIn({ rows }: Service): Instance[] {
  return flatMap(rows, (row) => row.instances);
}

export const membersAmong = memoize((nodes: readonly Node[]): readonly Node[] =>
  nodes.filter(({ kind }) => kind === "member"),
);

const nodesByName = memoize((nodes: readonly Node[]) => groupBy(nodes, ({ name }) => name.toLowerCase()));

/** The nodes with this name, ignoring case. */
export function nodesNamed(nodes: readonly Node[], name: string): readonly Node[] {
  return nodesByName(nodes).get(name.toLowerCase()) ?? NONE;
}

/** The node that an instance connects to, if it is a connection. */
export function remoteNodeOf(nodes: readonly Node[], { primitive: { connectsTo } }: Instance): Node | undefined {
  return connectsTo === undefined ? undefined : nodesNamed(nodes, connectsTo).find(({ name }) => name === connectsTo);
}

export function containerOf({ instances }: Row): Instance | undefined {
  return instances.find(({ primitive }) => primitive.implicit === "container");
}

/** For each replica that has an address: its container, and that address. */
export function addressesOf({ instances }: Observation): [container: Instance, address: Instance][] {
  const addresses = instances.filter(({ primitive }) => primitive.implicit === "address");
  return flatMap(addresses, (address) => {
    const container = containerOf(address.row);
    return container === undefined ? NONE : [[container, address]];
  });
}

/** For each instance with `hostedBy`, the instance of that primitive. */
export function hostsOf({ instances }: Observation): Map<Instance, Instance> {
  const hosted = instances.filter(({ primitive }) => primitive.hostedBy !== undefined);
  const byId = new Map(hosted.length === 0 ? [] : instances.map((instance) => [instance.id, instance]));
  const hosts = new Map<Instance, Instance>();
  for (const instance of hosted) {
    const host = byId.get(instance.primitive.hostedBy ?? "");
    if (host !== undefined && host !== instance) hosts.set(instance, host);
  }
  return hosts;
}

export function isActiveOn({ active }: Instance, node: Node): boolean {
  return active.some((fact) => fact.node === node);
}

/** The maintenance of the node keeps the cluster from acting on the instance there. */
export function isOffLimits({ ignoresMaintenance }: Instance, node: Node): boolean {
  return node.maintenance && ignoresMaintenance !== true;
}

export function hasFailed({ facts }: Instance): boolean {
  return facts.some(({ failed }) => failed !== undefined);
}

/**
 * Whether the instance may run, in any role, on a node where both its probe and its stop have failed, and that is not
 * fenced for it.
 */
export function isUnreadable({ facts }: Instance): boolean {
  return facts.some(({ spared }) => spared === "probe");
}

/** Fence devices and connections cannot run on a remote or guest node. */
export function needsMember({ primitive }: Instance): boolean {
  return primitive.isFenceDevice || primitive.connectsTo !== undefined;
}

/** Its highest role on any node. */
export function roleOf({ active }: Instance): Role {
  return active.some((fact) => fact.role === "Promoted") ? "Promoted" : (active[0]?.role ?? "Stopped");
}

/** Its role after a start or a demotion. */
export function runningRoleOf({ service, primitive }: Instance): Role {
  return service.pool?.promotable === true && primitive.implicit === undefined ? "Unpromoted" : "Started";
}

export function isAnonymous({ service, primitive }: Pick<Instance, "service" | "primitive">): boolean {
  return service.pool?.unique === false && primitive.implicit === undefined;
}

export function requiresFencing({ primitive: { settings } }: Pick<Instance, "primitive">): boolean {
  return settings.requires === "fencing" || settings.requires === "unfencing";
}

/** The instances that share this one's history: all copies in an anonymous clone or bundle, or else itself alone. */
export function copiesOf(instance: Instance): readonly Instance[] {
  const { service, primitive } = instance;
  if (!isAnonymous(instance)) return [instance];
  return instancesIn(service).filter((copy) => copy.primitive === primitive);
}

/** Its own fact on a node, or that of a copy. Without one, it has not been probed there. */
export function sharedFactOn(instance: Instance, node: Node): Fact | undefined {
  let fact = factOn(instance, node);
  if (fact === undefined) for (const copy of copiesOf(instance)) fact ??= factOn(copy, node);
  return fact;
}

export function lacksQuorum({ quorate, definitions }: Observation): boolean {
  return !quorate && definitions.properties.noQuorumPolicy !== "ignore";
}

/** Without quorum, a partition may fence only its own members. */
export function isFenceable(observation: Observation, { presence }: Node): boolean {
  return observation.canFence && (!lacksQuorum(observation) || presence !== "offline");
}

/**
 * Whether the node is a member that is to be fenced, but works until then. Its guests work too, so their resources can
 * still be stopped.
 */
export function stillResponds(distrusted: ReadonlyMap<Node, Distrust>, node: Node): boolean {
  const reason = distrusted.get(node)?.kind;
  const isFencedWhileWorking = reason === "failed-operation" || reason === "ticket-lost" || reason === "requested";
  return isFencedWhileWorking && node.kind === "member" && node.presence === "online";
}

/** Whether the node has the attribute standby, even if that has no effect on it. */
export function hasStandbyAttribute({ state, attributes }: Node): boolean {
  return state !== undefined && hasMode(attributes, "standby");
}

/** Where fencing is enabled but impossible, no resource could be recovered safely, so none is touched. */
export function isHalted({ definitions, canFence }: Observation): boolean {
  return definitions.properties.fencingEnabled && !canFence;
}

/** no-quorum-policy=freeze is in force: what runs is kept and recovered, and nothing else starts or is promoted. */
export function isFrozenPartition({ quorate, definitions }: Observation): boolean {
  return !quorate && definitions.properties.noQuorumPolicy === "freeze";
}

/** The primitives of a service whose probe cannot tell on some node. */
const undeterminedIn = memoize((service: Service) => {
  const undetermined = instancesIn(service).filter(({ facts }) => facts.some(isUnknown));
  return new Set(undetermined.map(({ primitive }) => primitive));
});

/** Whether the probe on this node could not tell if the resource runs. */
export function isUnknown({ isAssumed, role }: Fact): boolean {
  return isAssumed === true && role === "Stopped";
}

/**
 * Why an active instance could not be brought back if it were stopped now: its agent cannot be called, or a monitor
 * cannot tell its state, here or on another node. Undefined if nothing is in the way.
 */
export function blindnessOf({ service, primitive }: Instance, fact: Fact | undefined): Blindness | undefined {
  if (fact?.uncallable) return "uncallable";
  if (fact === undefined || fact.role === "Stopped") return undefined;
  return fact.isAssumed || undeterminedIn(service).has(primitive) ? "unknown-state" : undefined;
}

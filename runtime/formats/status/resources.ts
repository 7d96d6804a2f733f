// The resources of a cluster as the tree that Pacemaker's tools show, and the lookups in it.

import type { Element } from "../../kernel/cib/element.ts";
import { memoize } from "../../kernel/objects.ts";
import { baseId } from "../../model/cib/resources.ts";
import { nodeStates } from "../../model/cib/status-section.ts";
import { historiesOf } from "../../model/history/entries.ts";
import type { Definition, Fact, Instance, Node, Observation, Row, Service } from "../../services/scheduler/mod.ts";
import { factOn, isFenceable } from "../../services/scheduler/read.ts";
import { listedRows } from "./copies.ts";

/** A service, one copy of a cloned group, or an instance. */
export interface Resource {
  /** With `:N` inside a clone. */
  readonly id: string;
  readonly definition: Definition;
  readonly service: Service;
  /** Set for a primitive. */
  readonly instance?: Instance;
  /** All instances in this resource and its descendants. */
  readonly instances: readonly Instance[];
  /** A group's members, a clone's copies, or the parts of all replicas of a bundle. */
  readonly children: readonly Resource[];
}

/** What a node's history of a resource is about. */
interface Subject {
  readonly resource: Resource;
  readonly fact: Fact;
}

interface Tree {
  /** By priority, then in configuration order. */
  readonly roots: readonly Resource[];
  /** Parents first. */
  readonly all: readonly Resource[];
  readonly parents: ReadonlyMap<Resource, Resource>;
  /** By lrm_resource element. */
  readonly subjects: ReadonlyMap<Element, Subject>;
  /** The active primitives, in the order of the node's history. */
  readonly running: ReadonlyMap<Node, readonly Resource[]>;
}

export const treeOf = memoize(buildTree);

const priorityOf = ({ definition }: Resource): number => definition.settings.priority;

function buildTree(cluster: Observation): Tree {
  const { definitions, services, nodes } = cluster;
  const roots = services
    .map((service) => serviceResource(cluster, service))
    .sort((a, b) => priorityOf(b) - priorityOf(a));
  const all = roots.flatMap(withDescendants);
  const parents = new Map(all.flatMap((parent) => parent.children.map((child) => [child, parent] as const)));

  const subjects = new Map<Element, Subject>();
  const running = new Map<Node, Resource[]>(nodes.map((node) => [node, []]));
  const states = nodeStates(definitions.cib);
  const positions = new Map<Element | undefined, number>(
    states.flatMap(historiesOf).map((history, at) => [history, at]),
  );
  const positionOf = (subject: Subject): number => positions.get(evidenceOf(subject)) ?? -1;
  const facts = all.flatMap((resource) => resource.instance?.facts.map((fact) => ({ resource, fact })) ?? []);
  for (const subject of facts.sort((a, b) => positionOf(a) - positionOf(b))) {
    const { resource, fact } = subject;
    if (fact.history !== undefined) subjects.set(fact.history, subject);
    if (fact.role !== "Stopped") running.get(fact.node)?.push(resource);
  }
  return { roots, all, parents, subjects, running };
}

/**
 * The history that shows the resource on the node. For the target of an unfinished migration, it is that of the source.
 */
function evidenceOf({ resource: { instance }, fact }: Subject): Element | undefined {
  const migration = instance?.migrations.find(
    ({ kind, target }) => target === fact.node && (kind === "half-done" || kind === "unconfirmed"),
  );
  return (instance && migration ? factOn(instance, migration.source) : fact)?.history;
}

function serviceResource(cluster: Observation, service: Service): Resource {
  const { id, definition } = service;
  const rows = listedRows(cluster, service);
  const instances = rows.flatMap((row) => row.instances);
  const [first] = instances;
  if (definition.kind === "primitive" && first !== undefined) return instanceResource(first);

  if (definition.kind === "clone" && definition.content.kind === "group") {
    const copies = rows.map((row) => groupCopy(service, definition.content, row));
    return { id, definition, service, instances, children: copies };
  }

  // A bundle's content follows all its implicit resources.
  const rank = ({ primitive }: Instance): number => Number(primitive.implicit === undefined);
  const children = instances.toSorted((a, b) => rank(a) - rank(b)).map(instanceResource);
  return { id, definition, service, instances, children };
}

function groupCopy(service: Service, definition: Definition, { index, instances }: Row): Resource {
  return { id: `${definition.id}:${index}`, definition, service, instances, children: instances.map(instanceResource) };
}

function instanceResource(instance: Instance): Resource {
  const { id, primitive, service } = instance;
  return { id, definition: primitive, service, instance, instances: [instance], children: [] };
}

export function withDescendants(resource: Resource): Resource[] {
  return [resource, ...resource.children.flatMap(withDescendants)];
}

/** The top-level resource that contains this resource, or the resource itself. */
export function rootOf(cluster: Observation, resource: Resource): Resource {
  const parent = treeOf(cluster).parents.get(resource);
  return parent === undefined ? resource : rootOf(cluster, parent);
}

/** An id without an instance number stands for the first instance. */
export function findResource(cluster: Observation, id: string): Resource | undefined {
  const { all } = treeOf(cluster);
  return all.find((resource) => resource.id === id) ?? all.find((resource) => baseId(resource.id) === id);
}

export function runningOn(cluster: Observation, node: Node): readonly Resource[] {
  return treeOf(cluster).running.get(node) ?? [];
}

/** Only the copies of an anonymous clone or bundle are interchangeable. */
export function isUnique({ service, instance }: Resource): boolean {
  return service.pool?.unique !== false || instance?.primitive.implicit !== undefined;
}

/** The copies of an anonymous clone are shown without their number. */
export function shownId(resource: Resource): string {
  return isUnique(resource) ? resource.id : resource.definition.id;
}

export function countInstances(cluster: Observation): { total: number; disabled: number; blocked: number } {
  const configured = cluster.instances.filter(({ removed, active }) => !removed || active.length > 0);
  return {
    total: configured.length,
    disabled: configured.filter(({ primitive, service }) => isLimited(primitive, service)).length,
    blocked: configured.filter((instance) => isBlocked(cluster, instance)).length,
  };
}

/** True if target-role keeps the resource below the highest role that it could have. */
export function isLimited({ settings }: Definition, { pool }: Service): boolean {
  return settings.roleLimit === "Stopped" || (settings.roleLimit === "Unpromoted" && pool?.promotable === true);
}

export function isBlocked(cluster: Observation, instance: Instance): boolean {
  const { frozen, facts } = instance;
  const awaitsOperator = facts.some(({ failed }) => failed?.recovery === "block");
  return frozen === "multiple-active" || awaitsOperator || isStranded(cluster, instance);
}

/** True if the instance's stop has failed for good, on a lost node that cannot be fenced. */
export function isStranded(cluster: Observation, { active }: Instance): boolean {
  return active.some(
    ({ node, excludes }) =>
      excludes?.failure.operation === "stop" && node.presence === "offline" && !isFenceable(cluster, node),
  );
}

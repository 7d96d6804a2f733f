// The display options of a status, and the filters by node and by resource.

import type { Cluster, Instance, Node, Row, Values } from "../../services/scheduler/mod.ts";
import { isActive, isRemoved, isUncertain, nodesOf } from "./conditions.ts";
import { isBlocked, type Resource, rootOf, shownId, treeOf } from "./resources.ts";
import type { Release } from "./results.ts";

export interface View {
  readonly cluster: Cluster;
  readonly release: Release;
  /** Also show stopped resources. */
  readonly inactive: boolean;
  /** "Starting" instead of "Started" while the operation runs. */
  readonly pending: boolean;
  /** Node ids, every instance of a clone, and implicit resources. */
  readonly detail: boolean;
  /** Count the primitives by agent instead of listing them. */
  readonly brief: boolean;
  /** List the active resources under their nodes. */
  readonly byNode: boolean;
  /** A primitive's line names its nodes. */
  readonly withNode: boolean;
  /** Show the effects of lost tickets: unclean nodes and blocked resources. */
  readonly lostTickets: boolean;
  /** The nodes to show, by name in lower case. Undefined shows all. */
  readonly nodes: ReadonlySet<string> | undefined;
  /** The resources to show, by id. Undefined shows all. */
  readonly resources: ReadonlySet<string> | undefined;
  /** The attributes that the reader may see. */
  readonly visibleAttributes: (node: Node) => Values;
}

const DEFAULTS: Omit<View, "cluster"> = {
  release: "2.1",
  inactive: true,
  pending: true,
  detail: false,
  brief: false,
  byNode: false,
  withNode: true,
  lostTickets: false,
  nodes: undefined,
  resources: undefined,
  visibleAttributes: ({ attributes }) => attributes,
};

/** The defaults are those of `crm_mon --inactive`. */
export function viewOf(cluster: Cluster, options: Partial<Omit<View, "cluster">> = {}): View {
  return { cluster, ...DEFAULTS, ...options };
}

export function showsNode({ nodes }: View, node: Pick<Node, "name">): boolean {
  return nodes?.has(node.name.toLowerCase()) ?? true;
}

export function isUnclean({ cluster, lostTickets }: View, node: Node): boolean {
  return isUncertain(cluster, node) && (lostTickets || cluster.distrusted.get(node)?.kind !== "ticket-lost");
}

/** True if the instance is blocked by a failure, by running twice, or by a lost ticket with loss-policy=freeze. */
export function isShownBlocked({ cluster, lostTickets }: View, instance: Instance): boolean {
  return isBlocked(cluster, instance) || (lostTickets && instance.frozen === "ticket");
}

/** Active, but on none of the shown nodes. */
function runsElsewhere(view: View, resource: Resource): boolean {
  if (view.nodes === undefined) return false;
  return isActive(view.cluster, resource, "partly") && !nodesOf(resource).some((node) => showsNode(view, node));
}

export function isNamed({ resources }: View, resource: Resource): boolean {
  return resources === undefined || resources.has(shownId(resource)) || resources.has(resource.id);
}

/** The filter names the resource or a part of it. */
function containsNamed(view: View, resource: Resource): boolean {
  return isNamed(view, resource) || resource.children.some((part) => containsNamed(view, part));
}

/** The filter names the resource, or something that it belongs with. */
export function showsResource(view: View, resource: Resource): boolean {
  if (containsNamed(view, resource)) return true;
  const root = rootOf(view.cluster, resource);
  return resource.instance === undefined ? isNamed(view, root) : containsNamed(view, root);
}

/** A filter that names a member of a group leaves out the history of the other members. */
export function showsHistory(view: View, resource: Resource): boolean {
  const root = rootOf(view.cluster, resource);
  if (root.definition.kind !== "group") return showsResource(view, resource);
  return isNamed(view, resource) || isNamed(view, root);
}

/** The top-level resources of a resource list. */
export function listedResources(view: View): Resource[] {
  const { cluster } = view;
  return treeOf(cluster).roots.filter((resource) => {
    const isFull = isActive(cluster, resource, "fully");
    if (isRemoved(resource) && !isFull) return false;
    if (view.byNode) return !isFull;
    return (view.inactive || isActive(cluster, resource, "partly")) && !runsElsewhere(view, resource);
  });
}

export function shownMembers(view: View, group: Resource): Resource[] {
  return group.children.filter((member) => {
    if (view.resources !== undefined && isNamed(view, member)) return true;
    return isNamed(view, group) && (view.inactive || isActive(view.cluster, member, "partly"));
  });
}

export function shownCopies(view: View, clone: Resource): Resource[] {
  const matches = isNamed(view, clone) ? showsResource : containsNamed;
  return clone.children.filter((copy) => !runsElsewhere(view, copy) && matches(view, copy));
}

export interface ShownReplica {
  readonly index: number;
  readonly address: Resource | undefined;
  readonly content: Resource | undefined;
  readonly container: Resource;
  readonly connection: Resource | undefined;
  /** Those of the four that the filter shows. */
  readonly parts: readonly Resource[];
}

export function shownReplicas(view: View, bundle: Resource): ShownReplica[] {
  const matches = isNamed(view, bundle) ? showsResource : containsNamed;
  const byInstance = new Map(bundle.children.map((part) => [part.instance, part]));
  const partOf = ({ instances }: Row, implicit: string | undefined): Resource | undefined =>
    byInstance.get(instances.find(({ primitive }) => primitive.implicit === implicit));

  return bundle.service.rows.flatMap((row) => {
    const all = ["address", undefined, "container", "connection"].map((implicit) => partOf(row, implicit));
    const [address, content, container, connection] = all;
    const parts = all.filter((part) => part !== undefined).filter((part) => matches(view, part));
    if (container === undefined || runsElsewhere(view, container) || parts.length === 0) return [];
    return [{ index: row.index, address, content, container, connection, parts }];
  });
}

/** The bundle's docker, podman or rkt element. */
export function containerOf({ definition }: Resource) {
  return definition.element.children.find(({ name }) => ["docker", "podman", "rkt"].includes(name));
}

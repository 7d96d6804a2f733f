// The display options of a status, and the filters by node and by resource.

import { type Cluster, type Node, type Resource, Variant } from "../../services/scheduler/state/state.ts";
import { isBundle, outermost, topResource } from "../../services/scheduler/state/tree.ts";

export interface View {
  /** Unpacked, but not scheduled. */
  readonly cluster: Cluster;
  /** The release whose wording is used: the tools emulate 2.1, `systole simulate` 3.0. */
  readonly release: "2.1" | "3.0";
  readonly inactive: boolean;
  /** "Starting" instead of "Started" while the operation runs. */
  readonly pending: boolean;
  /** Node ids, every instance of a clone, and implicit resources. */
  readonly detail: boolean;
  readonly brief: boolean;
  readonly byNode: boolean;
  /** A primitive's line names its nodes. */
  readonly withNode: boolean;
  /** Names in lower case; undefined: all. */
  readonly nodes: ReadonlySet<string> | undefined;
  /** Ids; undefined: all. */
  readonly resources: ReadonlySet<string> | undefined;
}

/** The defaults are those of `crm_mon --inactive`. */
export function viewOf(cluster: Cluster, options: Partial<Omit<View, "cluster">> = {}): View {
  const flags = { inactive: true, pending: true, detail: false, brief: false, byNode: false, withNode: true };
  return { cluster, release: "2.1", ...flags, nodes: undefined, resources: undefined, ...options };
}

export function showsNode({ nodes }: View, node: Pick<Node, "name">): boolean {
  return nodes?.has(node.name.toLowerCase()) ?? true;
}

/** Instances of an anonymous clone are shown without their number. */
export function shownId(resource: Resource): string {
  return resource.unique ? resource.id : resource.configId;
}

export function isActive(resource: Resource, extent: "partly" | "fully"): boolean {
  return resource.methods.active(resource, extent === "fully");
}

/** Active, but on none of the shown nodes. */
export function runsElsewhere(view: View, resource: Resource): boolean {
  return isActive(resource, "partly") && !resource.activeNodes.some((node) => showsNode(view, node));
}

export function isNamed({ resources }: View, resource: Resource): boolean {
  return resources === undefined || resources.has(shownId(resource)) || resources.has(resource.id);
}

/** The filter names the resource or a part of it. */
export function containsNamed(view: View, resource: Resource): boolean {
  if (isNamed(view, resource)) return true;
  const replicas = resource.bundle?.replicas.flatMap(({ ip, child, container, remote }) => [
    ip,
    child,
    container,
    remote,
  ]);
  return (replicas ?? resource.children).some((part) => part !== undefined && containsNamed(view, part));
}

/** The filter names the resource, or something that it belongs with. */
export function showsResource(view: View, resource: Resource): boolean {
  if (containsNamed(view, resource)) return true;
  if (resource.variant === Variant.Group) return isNamed(view, topResource(resource));
  if (resource.children.length > 0 || resource.parent === undefined) return false;
  const root = outermost(resource);
  return containsNamed(view, isBundle(root) ? root : topResource(resource));
}

/** The top-level resources of a resource list. */
export function listedResources(view: View): Resource[] {
  return view.cluster.resources.filter((resource) => {
    const isFull = isActive(resource, "fully");
    if (resource.removed && !isFull) return false;
    if (view.byNode) return !isFull;
    return (view.inactive || isActive(resource, "partly")) && !runsElsewhere(view, resource);
  });
}

export function shownMembers(view: View, group: Resource): Resource[] {
  return group.children.filter((member) => {
    if (view.resources !== undefined && isNamed(view, member)) return true;
    return isNamed(view, group) && (view.inactive || isActive(member, "partly"));
  });
}

export function shownInstances(view: View, clone: Resource): Resource[] {
  const matches = isNamed(view, clone) ? showsResource : containsNamed;
  return clone.children.filter((child) => !runsElsewhere(view, child) && matches(view, child));
}

export interface ShownReplica {
  readonly offset: number;
  readonly parts: readonly Resource[];
}

export function shownReplicas(view: View, bundle: Resource): ShownReplica[] {
  const matches = isNamed(view, bundle) ? showsResource : containsNamed;
  return (bundle.bundle?.replicas ?? []).flatMap(({ offset, ip, child, container, remote }) => {
    const parts = [ip, child, container, remote].filter((part) => part !== undefined);
    const shown = parts.filter((part) => matches(view, part));
    return runsElsewhere(view, container) || shown.length === 0 ? [] : [{ offset, parts: shown }];
  });
}

// Reads where each service runs from the scheduler's state. A service is a primitive, with all its instances if it is an anonymous clone.

import { baseId } from "../../model/cib/resources.ts";
import { sameText } from "../../model/values/text.ts";
import { parametersOf } from "../../services/scheduler/state/attributes.ts";
import { type Cluster, type Resource, Role } from "../../services/scheduler/state/state.ts";
import { topResource } from "../../services/scheduler/state/tree.ts";

export interface Service {
  readonly id: string;
  /** The nodes with a healthy instance, promoted or not. */
  readonly running: Set<string>;
  readonly promoted: Set<string>;
  /** The role that its target-role asks for. */
  readonly wanted: "stopped" | "running" | "promoted";
  readonly parameters: () => ReadonlyMap<string, string>;
}

export type Services = ReadonlyMap<string, Service>;

/** Call before planning, which changes the roles. Fence devices are no services: they are used wherever they run. */
export function readServices(cluster: Cluster): Services {
  const services = new Map<string, Service>();
  const visit = (resource: Resource): void => {
    for (const child of resource.children) visit(child);
    if (resource.children.length > 0 || resource.fenceDevice || resource.removed) return;
    const id = resource.unique ? resource.id : baseId(resource.id);
    const service = services.get(id) ?? {
      id,
      running: new Set(),
      promoted: new Set(),
      wanted: wantedRole(resource),
      parameters: () => parametersOf(cluster, resource, undefined),
    };
    services.set(id, service);
    for (const node of resource.failed ? [] : resource.activeNodes) {
      // A node that has left its services running is unclean only to the scheduler.
      if (node.unclean && !node.maintenance) continue;
      service.running.add(node.name);
      if (resource.role === Role.Promoted) service.promoted.add(node.name);
    }
  };
  for (const resource of cluster.resources) visit(resource);
  return services;
}

function wantedRole(resource: Resource): Service["wanted"] {
  const target = resource.meta.get("target-role");
  if (sameText(target, "Stopped")) return "stopped";
  const isLimited = sameText(target, "Unpromoted") || sameText(target, "Slave");
  return topResource(resource).promotable && !isLimited ? "promoted" : "running";
}

/** The id of the service that an instance belongs to. */
export function serviceId(services: Services, instance: string): string {
  return services.has(instance) ? instance : baseId(instance);
}

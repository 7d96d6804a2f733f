// Reads where each service runs from the scheduler's state. A service is a primitive, with all its instances if it is
// an anonymous clone.

import { baseId } from "../../model/cib/resources.ts";
import type { Cluster, Instance } from "../../services/scheduler/mod.ts";
import { isWithheld } from "../../services/scheduler/read.ts";

export interface Service {
  readonly id: string;
  /** The nodes with a healthy instance, promoted or not. */
  readonly running: Set<string>;
  readonly promoted: Set<string>;
  /** A node on which the service is only assumed to run, because its monitor cannot tell. */
  unknownOn?: string;
  /** The role that its target-role asks for. */
  readonly wanted: "stopped" | "running" | "promoted";
}

export type Services = ReadonlyMap<string, Service>;

/**
 * Reads all services, by id. Fence devices are left out, because they are used wherever they run. So are the
 * connections to remote nodes: only what runs on those nodes counts.
 */
export function readServices({ instances, distrusted }: Cluster): Services {
  const services = new Map<string, Service>();
  for (const instance of instances) {
    const { primitive, active } = instance;
    if (primitive.isFenceDevice || primitive.connectsTo !== undefined || instance.removed) continue;

    // A pool is the set of instances of a clone. Each instance of a unique clone is a service of its own.
    const id = instance.service.pool?.unique === true ? instance.id : primitive.id;
    const service: Service = services.get(id) ?? {
      id,
      running: new Set(),
      promoted: new Set(),
      wanted: wantedRole(instance),
    };
    services.set(id, service);

    for (const { node, role, failed, isAssumed } of active) {
      // Nothing counts as running on a node that has to be fenced (`distrusted`). The exception is a node in
      // maintenance: it may have stopped and left its services running, and is then unclean only to the scheduler.
      if (distrusted.has(node) && !node.maintenance) continue;
      if (failed !== undefined && failed.recovery !== "ignore") continue;
      service.running.add(node.name);
      if (isAssumed) service.unknownOn = node.name;
      if (role === "Promoted") service.promoted.add(node.name);
    }
  }
  return services;
}

function wantedRole({ service, primitive }: Instance): Service["wanted"] {
  const { roleLimit } = primitive.settings;
  if (roleLimit === "Stopped") return "stopped";
  const isPromotable = service.pool?.promotable === true && primitive.implicit === undefined;
  return isPromotable && roleLimit === undefined ? "promoted" : "running";
}

/** The services that lack a primary, although no target-role, promoted-max or ticket says so. */
export function servicesWithoutPrimary(services: Services, { instances, ticketDependencies }: Cluster): string[] {
  const withheld = new Set(ticketDependencies.filter(isWithheld).map(({ subject }) => subject.service));
  const promotable = instances.filter(({ service }) => (service.pool?.promotedMax ?? 0) > 0 && !withheld.has(service));
  const wanting = promotable.flatMap(({ id }) => {
    const service = services.get(serviceId(services, id));
    return service?.wanted === "promoted" ? [service] : [];
  });

  // One promoted instance of a unique clone stands for the others.
  const served = new Set(wanting.filter(({ promoted }) => promoted.size > 0).map(({ id }) => baseId(id)));
  return [...new Set(wanting.map(({ id }) => baseId(id)))].filter((id) => !served.has(id));
}

/** The id of the service that an instance belongs to. */
export function serviceId(services: Services, instance: string): string {
  return services.has(instance) ? instance : baseId(instance);
}

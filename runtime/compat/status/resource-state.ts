// The state of a resource as a status shows it, in text and in XML.

import type { Element } from "../../kernel/cib/element.ts";
import { parseOperationKey } from "../../services/scheduler/state/operation-key.ts";
import { parseRole, roleText } from "../../services/scheduler/state/roles.ts";
import { type Cluster, type Resource, Role } from "../../services/scheduler/state/state.ts";
import { isClone, topResource } from "../../services/scheduler/state/tree.ts";
import { maskedProbe } from "../../services/scheduler/unpack/history-result.ts";
import type { View } from "./view.ts";

const PENDING_STATES = new Map([
  ["start", "Starting"],
  ["stop", "Stopping"],
  ["migrate_to", "Migrating"],
  ["migrate_from", "Migrating"],
  ["promote", "Promoting"],
  ["demote", "Demoting"],
]);

export function shownRole(resource: Resource): Role {
  return resource.role === Role.Started && topResource(resource).promotable ? Role.Unpromoted : resource.role;
}

/** The role, or the pending operation that changes it. */
export function stateText({ pending }: View, resource: Resource): string {
  return (pending ? PENDING_STATES.get(resource.pendingAction ?? "") : undefined) ?? roleText(shownRole(resource));
}

/** A pending operation that leaves the role as it is. */
export function pendingText(resource: Resource): string | undefined {
  return resource.pendingAction === "monitor" ? "Monitoring" : undefined;
}

export function agentOf(resource: Resource): string {
  const { resourceClass = "", provider, type = "" } = resource;
  const withProvider = resourceClass.toLowerCase() === "ocf" && provider !== undefined;
  return withProvider ? `${resourceClass}:${provider}:${type}` : `${resourceClass}:${type}`;
}

export function isDisabled(resource: Resource): boolean {
  const role = parseRole(resource.meta.get("target-role"));
  return role === Role.Stopped || (role === Role.Unpromoted && topResource(resource).promotable);
}

export function cloneTargetRole(clone: Resource): string | undefined {
  return clone.meta.get("target-role") ?? clone.children[0]?.meta.get("target-role");
}

/** The <docker> or <podman> element. */
export function containerOf(bundle: Resource): Element | undefined {
  return bundle.config.children.find(({ name }) => name === "docker" || name === "podman");
}

/** The result of a probe that found the agent unusable. */
export function failedProbe(resource: Resource, nodeName: string | undefined): number | undefined {
  const top = topResource(resource);
  const id = isClone(top) ? top.clone?.template.attributes["id"] : resource.id;
  for (const { key, operation } of resource.cluster.failed) {
    if (!maskedProbe(operation)) continue;
    const ranOn = operation.element.attributes["on_node"];
    if (ranOn === undefined || (nodeName !== undefined && ranOn !== nodeName)) continue;
    if (parseOperationKey(key)?.resource === id) return operation.result ?? 0;
  }
  return undefined;
}

export function countInstances(cluster: Cluster): { total: number; disabled: number; blocked: number } {
  const sum = { total: 0, disabled: 0, blocked: 0 };
  const count = (resource: Resource): void => {
    if (resource.children.length > 0) {
      resource.children.forEach(count);
    } else if (!resource.removed || resource.role > Role.Stopped) {
      sum.total += 1;
      if (isDisabled(resource)) sum.disabled += 1;
      if (resource.blocked) sum.blocked += 1;
    }
  };
  for (const resource of cluster.resources) {
    if (resource.bundle === undefined) {
      count(resource);
      continue;
    }
    for (const { ip, child, container, remote } of resource.bundle.replicas) {
      for (const part of [ip, child, container, remote]) if (part !== undefined) count(part);
    }
  }
  return sum;
}

// Formats the resource tree as XML, as crm_mon and crm_resource do.

import { type Element, element } from "../../kernel/cib/element.ts";
import { type Resource, Variant } from "../../services/scheduler/state/state.ts";
import { agentOf, cloneTargetRole, containerOf, isDisabled, pendingText, stateText } from "./resource-state.ts";
import {
  isActive,
  listedResources,
  shownId,
  shownInstances,
  shownMembers,
  shownReplicas,
  showsResource,
  type View,
} from "./view.ts";

/** The children of <resources>. */
export function resourceListElements(view: View): Element[] {
  return listedResources(view).flatMap((resource) => resourceElements(view, resource));
}

/** One resource with its parts; nothing if the view hides it. */
export function resourceElements(view: View, resource: Resource): Element[] {
  if (!showsResource(view, resource)) return [];
  const { id, managed, unique, failed } = resource;
  const disabled = `${isDisabled(resource)}`;
  switch (resource.variant) {
    case Variant.Group: {
      const attributes = { id, number_resources: `${resource.children.length}`, managed: `${managed}`, disabled };
      return parentOf(
        "group",
        attributes,
        shownMembers(view, resource).flatMap((one) => resourceElements(view, one)),
      );
    }
    case Variant.Clone: {
      const whole = { ...view, resources: undefined };
      const attributes = {
        id,
        multi_state: `${resource.promotable}`,
        unique: `${unique}`,
        managed: `${managed}`,
        disabled,
        failed: `${failed}`,
        failure_ignored: `${resource.ignoreFailure}`,
        target_role: cloneTargetRole(resource),
      };
      return parentOf(
        "clone",
        attributes,
        shownInstances(view, resource).flatMap((one) => resourceElements(whole, one)),
      );
    }
    case Variant.Bundle: {
      const container = containerOf(resource);
      const image = container?.attributes["image"] ?? "";
      const replicas = shownReplicas(view, resource).map(({ offset, parts }) =>
        element(
          "replica",
          { id: `${offset}` },
          parts.map((part) => primitiveElement(view, part)),
        ),
      );
      const state = { unique: `${unique}`, managed: `${managed}`, failed: `${failed}` };
      return parentOf("bundle", { id, type: container?.name, image, ...state }, replicas);
    }
    default:
      return [primitiveElement(view, resource)];
  }
}

/** An element, unless it has no children. */
export function parentOf(name: string, attributes: Record<string, string | undefined>, children: Element[]): Element[] {
  return children.length === 0 ? [] : [element(name, attributes, children)];
}

function primitiveElement(view: View, resource: Resource): Element {
  // Agents search this line for the attributes in this order.
  const attributes = {
    id: shownId(resource),
    resource_agent: agentOf(resource),
    role: stateText(view, resource),
    target_role: resource.meta.get("target-role"),
    active: `${isActive(resource, "fully")}`,
    orphaned: `${resource.removed}`,
    blocked: `${resource.blocked}`,
    managed: `${resource.managed}`,
    failed: `${resource.failed}`,
    failure_ignored: `${resource.ignoreFailure}`,
    nodes_running_on: `${resource.activeNodes.length}`,
    pending: view.pending ? pendingText(resource) : undefined,
    locked_to: resource.lockNode?.name,
  };
  const nodes = resource.activeNodes.map(({ name, id, online }) => element("node", { name, id, cached: `${online}` }));
  return element("resource", attributes, nodes);
}

// Formats the resource tree as XML, as crm_mon and crm_resource do.

import { type Element, element } from "../../kernel/cib/element.ts";
import {
  agentText,
  hasFailed,
  hasIgnoredFailure,
  isActive,
  isDisabled,
  isManaged,
  isOnline,
  lockNodeOf,
  nodesOf,
  pendingText,
  stateText,
  targetRoleOf,
} from "./conditions.ts";
import { isUnique, type Resource, shownId } from "./resources.ts";
import {
  containerOf,
  isShownBlocked,
  listedResources,
  shownCopies,
  shownMembers,
  shownReplicas,
  showsResource,
  type View,
} from "./view.ts";

/** The children of <resources>. */
export function resourceListElements(view: View): Element[] {
  return listedResources(view).flatMap((resource) => resourceElements(view, resource));
}

const FORMATS = { primitive: primitiveElements, group: groupElements, clone: cloneElements, bundle: bundleElements };

/** One resource with its parts; nothing if the view hides it. */
export function resourceElements(view: View, resource: Resource): Element[] {
  return showsResource(view, resource) ? FORMATS[resource.definition.kind](view, resource) : [];
}

/** An element, unless it has no children. */
export function parentOf(name: string, attributes: Record<string, string | undefined>, children: Element[]): Element[] {
  return children.length === 0 ? [] : [element(name, attributes, children)];
}

function groupElements(view: View, group: Resource): Element[] {
  const attributes = {
    id: group.id,
    number_resources: `${group.children.length}`,
    managed: `${isManaged(group)}`,
    disabled: `${isDisabled(group)}`,
  };
  const members = shownMembers(view, group).flatMap((member) => resourceElements(view, member));
  return parentOf("group", attributes, members);
}

/** Only the instances of a clone or bundle are marked as failed, never the whole. */
function cloneElements(view: View, clone: Resource): Element[] {
  const attributes = {
    id: clone.id,
    multi_state: `${clone.service.pool?.promotable === true}`,
    unique: `${isUnique(clone)}`,
    managed: `${isManaged(clone)}`,
    disabled: `${isDisabled(clone)}`,
    failed: "false",
    failure_ignored: "false",
    target_role: targetRoleOf(clone),
  };
  const whole = { ...view, resources: undefined };
  const copies = shownCopies(view, clone).flatMap((copy) => resourceElements(whole, copy));
  return parentOf("clone", attributes, copies);
}

function bundleElements(view: View, bundle: Resource): Element[] {
  const container = containerOf(bundle);
  const attributes = {
    id: bundle.id,
    type: container?.name,
    image: container?.attributes["image"] ?? "",
    unique: `${isUnique(bundle)}`,
    managed: `${isManaged(bundle)}`,
    failed: "false",
  };
  const replicas = shownReplicas(view, bundle).map(({ index, parts }) => {
    const children = parts.flatMap((part) => primitiveElements(view, part));
    return element("replica", { id: `${index}` }, children);
  });
  return parentOf("bundle", attributes, replicas);
}

function primitiveElements(view: View, resource: Resource): Element[] {
  const { instance } = resource;
  if (instance === undefined) return [];

  const nodes = nodesOf(resource);
  const isBlocked = isShownBlocked(view, instance);
  // Agents search this line for the attributes in this order.
  const attributes = {
    id: shownId(resource),
    resource_agent: agentText(instance.primitive),
    role: stateText(instance, view.pending),
    target_role: targetRoleOf(resource),
    active: `${isActive(view.cluster, resource, "fully")}`,
    orphaned: `${instance.removed}`,
    blocked: `${isBlocked}`,
    managed: `${isManaged(resource) && !isBlocked}`,
    failed: `${hasFailed(view.cluster, instance)}`,
    failure_ignored: `${hasIgnoredFailure(instance)}`,
    nodes_running_on: `${nodes.length}`,
    pending: view.pending ? pendingText(instance) : undefined,
    locked_to: lockNodeOf(resource)?.name,
  };
  const places = nodes.map((node) => element("node", { name: node.name, id: node.id, cached: `${isOnline(node)}` }));
  return [element("resource", attributes, places)];
}

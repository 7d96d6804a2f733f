// Formats the line of a primitive, and the remarks that groups and clones share with it.

import type { Instance, Node } from "../../services/scheduler/mod.ts";
import { copiesOf, roleOf } from "../../services/scheduler/read.ts";
import {
  agentText,
  hasFailed,
  hasIgnoredFailure,
  isDisabled,
  isInMaintenance,
  isManaged,
  isOnline,
  lockNodeOf,
  nodesOf,
  pendingFact,
  pendingText,
  stateText,
  targetRoleOf,
  unusableResult,
} from "./conditions.ts";
import { remarks } from "./outline.ts";
import { type Resource, shownId } from "./resources.ts";
import { resultName } from "./results.ts";
import { isShownBlocked, isUnclean, type View } from "./view.ts";

/** Replaces the node and the name that the line would show. */
interface Place {
  readonly node: Node | undefined;
  readonly name?: string;
}

/** Empty for a resource that is not a primitive. */
export function primitiveText(view: View, resource: Resource, place?: Place): string {
  const { instance } = resource;
  if (instance === undefined) return "";

  const nodes = nodesOf(resource);
  const isSingle = nodes.length <= 1 && view.withNode;
  const { name = shownId(resource), node: placed } = place ?? { node: nodes[0] ?? pendingFact(instance)?.node };
  const node = isSingle ? (placed ?? lockNodeOf(resource)) : undefined;
  const words = [instance.removed ? "ORPHANED" : undefined, conditionText(view, instance), node?.name];
  const probe = nodes.length === 0 ? probeText(view, copiesOf(instance), node) : undefined;
  const description = isSingle ? undefined : instance.primitive.element.attributes["description"];
  return [
    `${name}\t(${agentText(instance.primitive)}):\t ${words.filter((word) => word !== undefined).join(" ")}`,
    probe === undefined ? "" : ` (${probe}) `,
    primitiveRemarks(view, resource, instance, node),
    description === undefined ? "" : view.release === "3.0" ? ` (${description})` : ` ${description}`,
    nodes.length > 1 && view.withNode ? ` [ ${nodes.map((other) => other.name).join(" ")} ]` : "",
  ].join("");
}

function conditionText(view: View, instance: Instance): string {
  if (!hasFailed(view.cluster, instance)) return stateText(instance, view.pending);
  return roleOf(instance) === "Promoted" ? "FAILED Promoted" : "FAILED";
}

export function probeText(view: View, instances: readonly Instance[], node: Node | undefined): string | undefined {
  const result = unusableResult(instances, node);
  return result === undefined ? undefined : resultName(result, view.release);
}

function primitiveRemarks(view: View, resource: Resource, instance: Instance, node: Node | undefined): string {
  const isStopped = instance.primitive.settings.roleLimit === "Stopped";
  return remarks(
    node !== undefined && !isOnline(node) && isUnclean(view, node) && "UNCLEAN",
    node !== undefined && node === lockNodeOf(resource) && "LOCKED",
    view.pending && pendingText(instance),
    isDisabled(resource) && (isStopped ? "disabled" : `target-role:${targetRoleOf(resource)}`),
    isShownBlocked(view, instance) ? "blocked" : managementText(view, resource),
    hasIgnoredFailure(instance) && "failure ignored",
  );
}

export function managementText({ release }: View, resource: Resource): string | undefined {
  if (isInMaintenance(resource) && release === "3.0") return "maintenance";
  return isManaged(resource) ? undefined : "unmanaged";
}

export function headerRemarks(view: View, resource: Resource): (string | false | undefined)[] {
  const both = [isDisabled(resource) && "disabled", managementText(view, resource)];
  return view.release === "3.0" ? both : both.reverse();
}

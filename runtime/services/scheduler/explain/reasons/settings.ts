// Reasons that lie in a cluster property or a meta attribute.

import { isUnmanagedBy } from "../../../../model/cib/resource-settings.ts";
import { commandLine } from "../../../../model/command-line.ts";
import type { Cluster } from "../../compile/cluster.ts";
import { copiesOf, hasFailed, isHalted, isUnreadable } from "../../observe/queries.ts";
import type { Instance } from "../../observe/state.ts";
import type { Reason } from "../../result.ts";
import { cause } from "./cause.ts";
import { metaOrigin, propertyElement, withElement } from "./elements.ts";
import { openFailure } from "./failures.ts";
import { unavailableReason } from "./nodes.ts";
import { phrase, phraseOf, worded } from "./phrase.ts";
import { ticketReason } from "./relations.ts";

export function propertyReason(cluster: Cluster, code: string, option: string, text: string): Reason {
  return withElement(cause(code, text, { option }), propertyElement(cluster, option));
}

export function noQuorumReason(cluster: Cluster): Reason {
  const text = `this partition has no quorum (no-quorum-policy ${cluster.definitions.properties.noQuorumPolicy})`;
  return propertyReason(cluster, "no-quorum", "no-quorum-policy", text);
}

export function metaReason(cluster: Cluster, instance: Instance, name: string): Reason {
  const { owner, element } = metaOrigin(cluster, instance, name);
  const text = `${name} of ${owner} is ${instance.primitive.meta.get(name)}`;
  return withElement(cause(name, text, { option: name, resource: owner }), element);
}

export function removedReason({ id, service }: Instance): Reason {
  if (service.orphan || service.pool === undefined)
    return cause("removed", "it is no longer configured", { resource: id });
  const text = `${service.id} has all of its ${service.pool.size} instances already (clone-max)`;
  return cause("clone-max", text, { resource: service.id, option: "clone-max" });
}

export function multipleActiveReason(cluster: Cluster, instance: Instance): Reason {
  const { id, active, primitive } = instance;
  const policy = primitive.settings.multipleActive;
  const names = active.map(({ node }) => node.name).join(", ");
  if (policy === "stop_start" || policy === "stop_unexpected")
    return cause("multiple-active", `it is active on several nodes at once (${names})`, { resource: id });

  const text = `it is active on several nodes at once (${names}; multiple-active=${policy})`;
  const { element } = metaOrigin(cluster, instance, "multiple-active");
  return withElement(cause("multiple-active", text, { option: "multiple-active", resource: id }), element);
}

/** Why the cluster leaves an instance alone. There is at least one reason. */
export function frozenReasons(cluster: Cluster, instance: Instance): Reason[] {
  const { maintenance } = cluster.definitions.properties;
  if (isHalted(cluster)) {
    const enabled = propertyReason(cluster, "no-fence-device", "fencing-enabled", "fencing is enabled");
    return [{ ...enabled, text: `${enabled.text} and there is no fence device, so nothing is changed` }];
  }
  if (maintenance) return [propertyReason(cluster, "maintenance-mode", "maintenance-mode", "maintenance-mode is true")];

  // A machine or container is left alone while its guest runs a service that the cluster must not stop.
  const { guest, service } = instance.heldFor ?? {};
  if (service !== undefined) return [cause("unmanaged", `${service} runs in ${guest}, and is not managed`)];

  const node =
    instance.active.find((fact) => fact.node.maintenance)?.node ?? cluster.nodes.find(({ name }) => name === guest);
  if (node !== undefined) {
    const reason = unavailableReason(cluster, node, "maintenance");
    return [worded({ ...reason, option: "maintenance" }, phraseOf(reason))];
  }

  const reasons = [...blockedReasons(cluster, instance), ...optionReasons(cluster, instance)];
  if (reasons.length > 0) return reasons;
  if (!instance.removed) return [cause("unmanaged", "its parent, container or host is not managed")];
  const option = "stop-orphan-resources";
  const text = `it is no longer configured, and ${option} is false`;
  return [{ ...propertyReason(cluster, "removed", option, text), resource: instance.id }];
}

/**
 * Why an instance is frozen although no option asks for it: a lost ticket, multiple-active=block, or a failure. Empty
 * if none applies.
 */
function blockedReasons(cluster: Cluster, instance: Instance): Reason[] {
  const dependency = cluster.ticketDependencies.find(
    ({ lossPolicy, ticket, subject }) =>
      lossPolicy === "freeze" && (!ticket.granted || ticket.standby) && subject.rows.flat().includes(instance),
  );
  if (dependency !== undefined) {
    const reason = ticketReason(dependency);
    return [{ ...reason, text: `${reason.text}, so it is frozen (loss-policy=freeze)` }];
  }

  if (instance.frozen === "multiple-active") {
    // In a group or bundle, one such member blocks all.
    const culprit = [instance, ...instance.row.instances].find(({ active }) => active.length > 1) ?? instance;
    const reason = multipleActiveReason(cluster, culprit);
    return [culprit === instance ? reason : { ...reason, text: `it is blocked by ${culprit.id}: ${reason.text}` }];
  }

  const holder = hasFailed(instance) ? instance : (copiesOf(instance).find(isUnreadable) ?? instance);
  const failure = instance.frozen === "failed" ? openFailure(holder) : undefined;
  if (failure === undefined) return [];
  const waiting = holder.facts.find(({ fence }) => fence === "waits")?.node;
  if (waiting !== undefined)
    return [worded(failure, phrase`${phraseOf(failure)}, and it is blocked while the fence of ${waiting.name} waits`)];

  const cleanup = commandLine("resource", "cleanup", instance.primitive.id);
  const rule = holder.facts.some(({ spared }) => spared)
    ? "it has never run as configured, so no node is fenced"
    : "on-fail=block";
  const text = phrase`${phraseOf(failure)}, and it is blocked until a cleanup (${rule}; ${cleanup})`;
  return [worded(failure, text)];
}

function optionReasons(cluster: Cluster, instance: Instance): Reason[] {
  const { meta } = instance.primitive;
  if (isUnmanagedBy(meta, "maintenance")) return [metaReason(cluster, instance, "maintenance")];
  return isUnmanagedBy(meta, "is-managed") ? [metaReason(cluster, instance, "is-managed")] : [];
}

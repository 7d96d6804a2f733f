// The notify_* lists, which tell an agent the state of its pool before the transition, and the changes in it.
// Source of the names: Pacemaker Explained, "Clone Notifications".

import { flatMap } from "../../../kernel/objects.ts";
import { compareText } from "../../../model/values/text.ts";
import { announcedSteps, audienceOf } from "../chores/notifications.ts";
import type { Cluster } from "../compile/cluster.ts";
import type { Role, Values } from "../define/definitions.ts";
import type { Instance, Node, Service } from "../observe/state.ts";
import type { Placement } from "../place/placement.ts";
import type { Steps } from "../steps/step.ts";

interface Entry {
  readonly instance: Instance;
  readonly node: Node;
}

export function notifyLists(cluster: Cluster, { cutOff }: Placement, steps: Steps, service: Service): Values {
  const audience = audienceOf(service);
  const changes = announcedSteps(steps, audience);
  const active = flatMap(audience, (instance) =>
    instance.active.slice(0, 1).map(({ node, role }) => ({ instance, node, role })),
  );
  const inRole = (wanted: Role) => active.filter(({ role }) => role === wanted);
  const doing = (verb: string) => changes.filter(({ operation }) => operation === verb);

  const lists = new Map<string, string>();
  // The Nth instance is on the Nth node.
  const add = (name: string, entries: readonly Entry[]): void => {
    const sorted = entries.toSorted((left, right) => compareText(left.instance.id, right.instance.id));
    lists.set(`CRM_meta_notify_${name}_resource`, listText(sorted.map(({ instance }) => instance.id)));
    lists.set(`CRM_meta_notify_${name}_uname`, listText(sorted.map(({ node }) => node.name)));
  };

  add("active", active);
  add("promoted", inRole("Promoted"));
  add("unpromoted", inRole("Unpromoted"));
  // Agents from before OCF 1.1 read these two.
  add("master", inRole("Promoted"));
  add("slave", inRole("Unpromoted"));
  add("demote", doing("demote"));
  add("stop", doing("stop"));
  add("start", doing("start"));
  add("promote", doing("promote"));
  // The primaries that are demoted because their link to the clients is down. Pacemaker has no such list.
  const cutOffSteps = doing("demote").filter(({ instance }) => cutOff.includes(instance));
  if (cutOffSteps.length > 0) add("cut_off", cutOffSteps);

  const inactive = audience.filter((instance) => instance.active.length === 0);
  const hosts = cluster.nodes.map((node) => cluster.links.get(node)?.host?.active[0]?.node ?? node);
  const usesHosts = audience[0]?.primitive.meta.get("container-attribute-target") === "host";
  lists.set("CRM_meta_notify_inactive_resource", listText(inactive.map(({ id }) => id).sort(compareText)));
  lists.set("CRM_meta_notify_all_uname", nodeList(cluster.nodes));
  if (usesHosts) lists.set("CRM_meta_notify_all_hosts", nodeList(hosts));
  return lists.set("CRM_meta_notify_available_uname", nodeList(availableNodes(cluster, service)));
}

/**
 * The nodes that the configuration considers for a service, whatever their scores. In general these are all nodes, but
 * in an opt-in cluster or with exclusive discovery only those that a location names. The node of a bundle or of a
 * deleted connection is reserved for that service, unless a location of a resource other than a bundle names it.
 */
function availableNodes({ definitions, nodes, links, locations }: Cluster, service: Service): readonly Node[] {
  const preferences = locations.filter(({ subject }) => subject.service === service);
  const exclusive = preferences.filter(({ discovery }) => discovery === "exclusive");
  const isOptIn = exclusive.length > 0 || !definitions.properties.symmetric;

  return nodes.filter((node) => {
    const owner = links.get(node)?.connection.service;
    const isReserved = owner?.orphan === true || owner?.definition.kind === "bundle";
    if (isReserved && service.definition.kind === "bundle") return owner === service;
    if (isReserved) return owner === service || preferences.some(({ scores }) => scores.has(node));
    if (service.definition.kind === "bundle" && definitions.properties.symmetric) return true;
    if (exclusive.length > 0 && node.kind !== "guest" && node.presence !== "online") return true;
    return !isOptIn || (exclusive.length > 0 ? exclusive : preferences).some(({ scores }) => scores.has(node));
  });
}

function nodeList(nodes: readonly Node[]): string {
  return listText(nodes.map(({ name }) => name));
}

/** Agents expect a space for an empty list. */
function listText(words: readonly string[]): string {
  return words.length === 0 ? " " : words.join(" ");
}

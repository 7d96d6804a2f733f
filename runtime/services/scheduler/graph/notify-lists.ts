// The notify_* lists, which tell an agent the state of its pool before the transition, and the changes in it.
// Source of the names: Pacemaker Explained, "Clone Notifications".

import { compareText } from "../../../model/values/text.ts";
import { announcedSteps, audienceOf } from "../chores/notifications.ts";
import type { Cluster } from "../compile/cluster.ts";
import type { Role } from "../define/definitions.ts";
import type { Instance, Node, Service } from "../observe/state.ts";
import type { RoleStep, Steps } from "../steps/step.ts";
import type { Meta } from "./meta.ts";

interface Entry {
  readonly instance: Instance;
  readonly node: Node;
}

export function notifyLists(cluster: Cluster, steps: Steps, service: Service): readonly Meta[] {
  const audience = audienceOf(service);
  const changes = announcedSteps(steps, audience);
  const active = audience.flatMap((instance) => instance.active.slice(0, 1).map((fact) => ({ instance, ...fact })));
  const inRole = (wanted: Role) => active.filter(({ role }) => role === wanted);
  const doing = (verb: string) => changes.filter(({ operation }) => operation === verb);

  const lists: Readonly<Record<string, readonly Entry[]>> = {
    active,
    promoted: inRole("Promoted"),
    unpromoted: inRole("Unpromoted"),
    // Agents from before OCF 1.1 read these two.
    master: inRole("Promoted"),
    slave: inRole("Unpromoted"),
    demote: doing("demote"),
    // An instance on a lost node counts as stopping even while its node cannot be fenced.
    stop: audience.flatMap(({ index }) => steps.paths[index]?.steps.filter(isListedStop) ?? []),
    start: doing("start"),
    promote: doing("promote"),
  };

  const inactive = audience.filter((instance) => instance.active.length === 0);
  const hosts = cluster.nodes.map((node) => cluster.links.get(node)?.host?.active[0]?.node ?? node);
  const usesHosts = audience[0]?.primitive.meta.get("container-attribute-target") === "host";
  return [
    ...Object.entries(lists).flatMap(([name, entries]) => parallelLists(name, entries)),
    ["notify_inactive_resource", listText(inactive.map(({ id }) => id).sort(compareText))],
    ["notify_all_uname", nodeList(cluster.nodes)],
    ["notify_all_hosts", usesHosts ? nodeList(hosts) : undefined],
    ["notify_available_uname", nodeList(availableNodes(cluster, service))],
  ];
}

function isListedStop({ operation, implied, blocked, node }: RoleStep): boolean {
  const isLost = node.kind !== "guest" && node.presence !== "online";
  return operation === "stop" && implied !== "expected" && (blocked === undefined || isLost);
}

/** The nodes that the configuration considers for a service, whatever their scores. */
function availableNodes({ definitions, nodes, links, locations }: Cluster, service: Service): readonly Node[] {
  const preferences = locations.filter(({ subject }) => subject.service === service);
  const exclusive = preferences.filter(({ discovery }) => discovery === "exclusive");
  const isOptIn = exclusive.length > 0 || !definitions.properties.symmetric;

  return nodes.filter((node) => {
    const owner = links.get(node)?.connection.service;
    const isReserved = owner?.orphan === true || owner?.definition.kind === "bundle";
    if (isReserved) return owner === service || preferences.some(({ scores }) => scores.has(node));
    if (service.definition.kind === "bundle" && definitions.properties.symmetric) return true;
    if (exclusive.length > 0 && node.kind !== "guest" && node.presence !== "online") return true;
    return !isOptIn || (exclusive.length > 0 ? exclusive : preferences).some(({ scores }) => scores.has(node));
  });
}

function nodeList(nodes: readonly Node[]): string {
  return listText(nodes.map(({ name }) => name));
}

/** The Nth instance is on the Nth node. */
function parallelLists(name: string, entries: readonly Entry[]): Meta[] {
  const sorted = entries.toSorted((left, right) => compareText(left.instance.id, right.instance.id));
  return [
    [`notify_${name}_resource`, listText(sorted.map(({ instance }) => instance.id))],
    [`notify_${name}_uname`, listText(sorted.map(({ node }) => node.name))],
  ];
}

/** Agents expect a space for an empty list. */
function listText(words: readonly string[]): string {
  return words.length === 0 ? " " : words.join(" ");
}

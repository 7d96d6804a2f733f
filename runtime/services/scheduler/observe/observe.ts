// The observe stage: the state of nodes and resources, from the definitions and the status section.

import type { Element } from "../../../kernel/cib/element.ts";
import { ticketStates } from "../../../model/cib/status-section.ts";
import { standsStillWithoutQuorum } from "../../../model/standstill.ts";
import { isTrue } from "../../../model/values/text.ts";
import type { Definition, Definitions } from "../define/definitions.ts";
import { distrust, type NodeDraft, type ObservationDraft } from "./drafts.ts";
import { chargeHosts } from "./fail-counts.ts";
import { type Reader, readBareFailCounts, readHistories } from "./histories.ts";
import { completeInstances } from "./instances.ts";
import { guestsOf, takeInventory, unlistedGuests } from "./inventory.ts";
import { observeMembership } from "./membership.ts";
import { lastingAttributes, listNodes, sortNodes } from "./nodes.ts";
import { observeReplicas } from "./outdated-replicas.ts";
import { problemsOf } from "./problems.ts";
import { findRemovedConnections, freezeHosts, isConnected, type LinkDraft, linksOf, observeLink } from "./remotes.ts";
import type { Observation, Ticket } from "./state.ts";

/** Reads the status. `frozenByTicket` are the ids of the instances that have lost a ticket with loss-policy=freeze. */
export function observe(definitions: Definitions, frozenByTicket: ReadonlySet<string> = new Set()): Observation {
  const { cib, resources, primitives, properties } = definitions;
  const draft: ObservationDraft = {
    definitions,
    distrusted: new Map(),
    failures: [],
    recheckAtEpochSeconds: undefined,
  };
  const removedConnections = findRemovedConnections(definitions);

  const nodes = listNodes(definitions, [...primitives, ...removedConnections]);
  const members = nodes.filter(({ kind }) => kind === "member");
  for (const node of members) observeMembership(draft, node);

  const unlisted = unlistedGuests(definitions);
  const inventory = takeInventory(resources, nodes.length - unlisted.size - removedConnections.length, unlisted);

  const byName = new Map(nodes.map((node) => [node.name, node]));
  const links = new Map<NodeDraft, LinkDraft>();
  const reader: Reader = { draft, inventory, nodes: byName, links, takenRows: new Map() };
  readHistories(reader, members);

  // The state of a remote or guest node follows from resources that run on the nodes read before it.
  for (const tier of tiersOf(nodes, resources)) {
    for (const [node, link] of linksOf(inventory, tier)) {
      links.set(node, link);
      observeLink(draft, node, link);
      // No fence has erased what it reported before it went away, such as a promotion score.
      if (!properties.fencingEnabled && !isConnected(link)) node.attributes = lastingAttributes(definitions, node);
    }
    readHistories(reader, tier);
  }
  readBareFailCounts(reader);
  chargeHosts(inventory);

  const quorate = isTrue(cib.attributes["have-quorum"]);

  // no-quorum-policy=fence applies only once quorum was lost. A partition that never had it has started nothing.
  if (!quorate && properties.noQuorumPolicy === "fence" && isTrue(cib.attributes["no-quorum-panic"])) {
    for (const node of nodes) if (node.presence !== "offline") distrust(draft, node, { kind: "no-quorum" });
  }

  const instances = completeInstances(draft, inventory.services, frozenByTicket);
  observeReplicas(inventory.services, definitions.options.keptInstances);
  freezeHosts(draft, links, instances);
  const hasFenceMethod =
    properties.haveWatchdog || properties.watchdogsFence || primitives.some(({ isFenceDevice }) => isFenceDevice);
  const problems = [...definitions.problems];
  const observation: Observation = {
    definitions,
    quorate,
    standstill: !quorate && standsStillWithoutQuorum(cib, properties),
    distrusted: draft.distrusted,
    failures: draft.failures,
    recheckAtEpochSeconds: draft.recheckAtEpochSeconds,
    canFence: properties.fencingEnabled && hasFenceMethod,
    nodes: sortNodes(nodes),
    services: inventory.services,
    instances,
    links,
    tickets: ticketsOf(cib),
    problems,
  };
  problems.push(...problemsOf(observation));
  return observation;
}

/**
 * The nodes that are not members, in the order in which they can be read: remote nodes, the guests of virtual machines,
 * and the guests of bundles. Each tier depends only on resources that run on members or in earlier tiers.
 */
function tiersOf(nodes: readonly NodeDraft[], resources: readonly Definition[]): NodeDraft[][] {
  if (nodes.every(({ kind }) => kind === "member")) return [];

  const replicas = new Set(resources.flatMap(guestsOf));
  const guests = nodes.filter(({ kind }) => kind === "guest");
  return [
    nodes.filter(({ kind }) => kind === "remote"),
    guests.filter(({ name }) => !replicas.has(name)),
    guests.filter(({ name }) => replicas.has(name)),
  ].filter((tier) => tier.length > 0);
}

/** The state of tickets, from the status section. */
function ticketsOf(cib: Element): Map<string, Ticket> {
  const tickets = new Map<string, Ticket>();
  for (const element of ticketStates(cib)) {
    const { id, granted, standby, "last-granted": lastGranted } = element.attributes;
    if (id === undefined) continue;

    const epochSeconds = Number.parseInt(lastGranted ?? "", 10);
    const lastGrantedEpochSeconds = epochSeconds >= 0 ? epochSeconds : undefined;
    tickets.set(id, { id, granted: isTrue(granted), standby: isTrue(standby), lastGrantedEpochSeconds, element });
  }
  return tickets;
}

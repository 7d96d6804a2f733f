// Fixed terms: the scores that do not depend on where other resources are placed. They come from locations, tickets,
// node health, stickiness, failures, locks and data. Each party's sheet starts with them.

import { append, flatMap, groupBy } from "../../../kernel/objects.ts";
import { isProbe } from "../../../model/history/entries.ts";
import { type BoundService, boundServices } from "../../../model/records/data-bindings.ts";
import { fenceSeries, isLoop } from "../../../model/records/fence-loops.ts";
import { strayCopyNode } from "../../../model/records/patch-turn.ts";
import { INFINITY } from "../../../model/values/score.ts";
import { groupOf, splitRows } from "../compile/accidents.ts";
import type { Cluster, Subject, TicketDependency } from "../compile/cluster.ts";
import { machineGuests, outsidersOf } from "../compile/guests.ts";
import { nodesNamedBy } from "../compile/locations.ts";
import { covers } from "../compile/subjects.ts";
import { isWithheld } from "../compile/tickets.ts";
import { blindnessOf, copiesOf, membersAmong, needsMember } from "../observe/queries.ts";
import type { Fact, Instance, Node, Service } from "../observe/state.ts";
import { baseScoreOf, healthOf, isBundleNode } from "./nodes.ts";
import type { Limit, Source, Term } from "./placement.ts";
import {
  behindFrozen,
  choosersIn,
  choosersOf,
  currentNodeOf,
  isContent,
  isInterchangeable,
  isPromoted,
  leadOf,
  leadsOf,
  type Party,
  partiesOf,
} from "./rows.ts";
import { isNeutral } from "./scores.ts";
import { ban, banOthers, scoreOn, termOf, termOn } from "./terms.ts";

type Terms = Map<Party, Term[]>;

export interface FixedTerms {
  /** For each instance, and for each clone or bundle as a whole. */
  readonly terms: ReadonlyMap<Party, readonly Term[]>;
  /** The terms that concern only the promoted role, by the lead of a row. */
  readonly promotionTerms: ReadonlyMap<Party, readonly Term[]>;
}

/**
 * The bans that keep a service off the nodes which lack its data (model/records/data-bindings.ts). They decide only
 * where it starts: a healthy instance is never banned from its node.
 */
function dataBans(cluster: Cluster): [Instance, Term][] {
  const { cib, nowEpochSeconds, ruleInput } = cluster.definitions;
  const bound = boundServices(cib, { nowEpochSeconds, zoneMinutes: ruleInput.zoneMinutes });

  return (bound.size === 0 ? [] : cluster.instances).flatMap((instance): [Instance, Term][] => {
    const binding = bound.get(instance.id) ?? bound.get(instance.primitive.id);
    if (binding === undefined) return [];

    const why = { kind: "local-data", binding } as const;
    const isAccepted = acceptedBy(cluster, binding);
    const lacks = (node: Node) => binding.lacking.includes(node.name) && !isAccepted(node) && !keeps(instance, node);
    const own: [Instance, Term] = [instance, ban(cluster.nodes, why, lacks)];

    // A group waits as a whole, instead of starting its first members where the rest cannot follow.
    const lead = groupOf(instance.service)?.colocated === true ? leadOf(instance.row) : undefined;
    if (lead === undefined || lead === instance || instance.primitive.settings.roleLimit === "Stopped") return [own];
    const isFree = (node: Node) => lead.active.every((fact) => fact.node !== node);
    return [own, [lead, ban(cluster.nodes, why, (node) => lacks(node) && isFree(node))]];
  });
}

/** Whether the node has the only copy, or one end of a live migration, and that has not failed. */
function keeps({ active, multiplyActive }: Instance, node: Node): boolean {
  return (
    !multiplyActive && active.some((fact) => fact.node === node && (fact.failed?.recovery ?? "ignore") === "ignore")
  );
}

/** The nodes to which a move with --accept-loss sends the service, while that move is in force. */
function acceptedBy({ locations }: Cluster, { accepted }: BoundService): (node: Node) => boolean {
  const moves = accepted ? locations.filter(({ origin }) => origin.constraint === accepted.constraint) : [];
  return (node) =>
    moves.some(({ scores }) =>
      accepted?.to === undefined ? scores.size > 0 : accepted.to === node.name && scores.get(node) === INFINITY,
    );
}

/**
 * The bans that keep a resource off a node which it has got fenced twice in a row (model/records/fence-loops.ts). They
 * decide only where it starts: a copy that is found there is not stopped for them.
 */
function fenceLoopBans({ definitions, instances, nodes }: Cluster): [Instance, Term][] {
  return fenceSeries(definitions.cib)
    .filter(isLoop)
    .flatMap((loop) => {
      const node = nodes.find(({ name }) => name === loop.node);
      if (node === undefined) return [];

      return instances
        .filter(({ primitive }) => primitive.id === loop.resource)
        .filter(({ active }) => !active.some((fact) => fact.node === node && fact.failed === undefined))
        .map((instance): [Instance, Term] => [instance, ban([node], { kind: "fence-loop", instance, node })]);
    });
}

/** Collects the fixed terms of all parties. `limits` are those that holds and aversions add. */
export function fixedTermsOf(cluster: Cluster, limits: readonly Limit[]): FixedTerms {
  const terms: Terms = new Map();
  const promotionTerms: Terms = new Map();

  addAdmission(cluster, terms);
  for (const location of cluster.locations) {
    const term = termOf(
      [...location.scores.keys()],
      { kind: "location", location },
      (node) => location.scores.get(node) ?? 0,
    );
    if (location.role === "Promoted") addForPromotion(promotionTerms, location.subject, term);
    else addLocation(cluster, terms, location.subject, term);
  }

  for (const dependency of cluster.ticketDependencies.filter(isWithheld)) {
    const term = ban(cluster.nodes, { kind: "ticket", dependency });
    if (barsOnlyPromotion(dependency)) addForPromotion(promotionTerms, dependency.subject, term);
    else addTo(terms, ticketHolders(dependency), term);
  }

  addSplitGroups(cluster, terms);
  addBaseScores(cluster, terms);
  addHealth(cluster, terms);
  addNodeBans(cluster, terms);
  if (cluster.standstill) addStandstill(cluster, terms, promotionTerms);
  for (const instance of cluster.instances) addHistory(cluster, terms, instance);
  for (const [instance, term] of [...dataBans(cluster), ...fenceLoopBans(cluster)]) append(terms, instance, term);
  for (const { instance, isForPromotion, term } of limits)
    append(isForPromotion ? promotionTerms : terms, instance, term);
  return { terms, promotionTerms };
}

function addTo(terms: Terms, parties: readonly Party[], term: Term): void {
  for (const party of parties) append(terms, party, term);
}

/** In a colocated group, the scores go to the first member, which the others follow. */
function addLocation({ nodes }: Cluster, terms: Terms, subject: Subject, term: Term): void {
  const { whole, service } = subject;
  addTo(terms, whole ? locatedIn(service) : choosersIn(subject), term);

  const isBanned = (node: Node) => scoreOn(term, node) <= -INFINITY;
  for (const member of whole ? behindFrozen(service) : []) append(terms, member, ban(nodes, term.why, isBanned));
}

function locatedIn(service: Service): readonly Party[] {
  return service.pool === undefined ? choosersOf(service) : [service, ...choosersOf(service)];
}

function addForPromotion(terms: Terms, { rows }: Subject, term: Term): void {
  addTo(terms, leadsOf(rows.flatMap(([first]) => first?.row ?? [])), term);
}

/** The parties that a withheld ticket bans. loss-policy=freeze leaves the active instances alone. */
function ticketHolders(dependency: TicketDependency): readonly Party[] {
  const { ticket, lossPolicy, subject } = dependency;
  const instances = subject.rows.flat();
  if (lossPolicy === "freeze" && !ticket.granted) return instances.filter(({ active }) => active.length === 0);
  return subject.whole && subject.service.pool !== undefined ? [subject.service, ...instances] : instances;
}

function barsOnlyPromotion({ role, lossPolicy }: TicketDependency): boolean {
  return role === "Promoted" && lossPolicy !== "stop";
}

/** Bans the nodes that no location names, in an opt-in cluster and under exclusive discovery. */
function addAdmission(cluster: Cluster, terms: Terms): void {
  const { nodes, definitions } = cluster;
  if (definitions.properties.symmetric && cluster.locations.every(({ discovery }) => discovery !== "exclusive")) return;

  const byService = groupBy(cluster.locations, ({ subject }) => subject.service);
  for (const service of cluster.services) {
    const locations = byService.get(service) ?? [];
    const exclusive = locations.filter(({ discovery, subject }) => discovery === "exclusive" && subject.whole);
    if (definitions.properties.symmetric && exclusive.length === 0) continue;

    const naming = exclusive.length > 0 ? exclusive : locations.filter(({ role }) => role !== "Promoted");
    const why: Source = { kind: exclusive.length > 0 ? "exclusive-discovery" : "opt-in" };
    for (const party of partiesOf(service).filter((party) => !isImplied(party))) {
      const relevant = naming.filter(({ subject }) => !("row" in party) || covers(subject, party));
      append(terms, party, banOthers(nodes, why, nodesNamedBy(relevant)));
    }
  }
}

/** Its node follows from that of its machine or container, so it needs no location. */
function isImplied(party: Party): boolean {
  return "row" in party && (party.primitive.implicit === "connection" || isContent(party));
}

/**
 * Keeps each member of a group that already runs on several nodes where it is (`splitRows` in ../compile/accidents.ts).
 */
function addSplitGroups({ colocations }: Cluster, terms: Terms): void {
  for (const member of [...splitRows(colocations)].flatMap(({ instances }) => instances)) {
    const node = currentNodeOf(member);
    if (node !== undefined) append(terms, member, termOn({ kind: "split-group" }, node, INFINITY));
  }
}

function addBaseScores(cluster: Cluster, terms: Terms): void {
  const term = termOf(cluster.nodes, { kind: "base-score" }, (node) => baseScoreOf(cluster, node));
  if (isNeutral(term.scores)) return;
  addTo(terms, cluster.services.flatMap(partiesOf), term);
}

function addHealth(cluster: Cluster, terms: Terms): void {
  if (cluster.definitions.properties.healthStrategy === "none") return;
  const health = termOf(cluster.nodes, { kind: "health" }, (node) => healthOf(cluster, node));
  const lenient = termOf(cluster.nodes, health.why, (node) => Math.max(scoreOn(health, node), 0));

  for (const service of cluster.services) {
    const term = service.definition.settings.allowUnhealthyNodes ? lenient : health;
    addTo(terms, locatedIn(service), term);
  }
}

/** Bans the remote and guest nodes that are of the wrong kind for a resource. */
function addNodeBans(cluster: Cluster, terms: Terms): void {
  const { nodes, links, services } = cluster;
  if (links.size === 0) return;

  const bundleNodes = ban(nodes, { kind: "bundle-node" }, (node) => isBundleNode(cluster, node));
  const membersOnly = banOthers(nodes, { kind: "members-only" }, membersAmong(nodes));
  // A machine must run where its connection can, whereas a bundle's container may be reached through another node.
  const machines = new Set<Party>(machineGuests(cluster).map(({ machine }) => machine));

  for (const party of flatMap(services, partiesOf).filter((party) => !isContent(party))) {
    append(terms, party, ("row" in party && needsMember(party)) || machines.has(party) ? membersOnly : bundleNodes);
  }

  for (const [guest, outsiders] of outsidersOf(cluster)) {
    for (const [instance, machine] of outsiders)
      append(terms, instance, termOn({ kind: "outside-guest", machine }, guest, -INFINITY));
  }
}

/** For a partition that can start nothing: each instance can only keep its node and its role, or give them up. */
function addStandstill({ nodes, instances }: Cluster, terms: Terms, promotionTerms: Terms): void {
  const why = { kind: "no-quorum" } as const;
  for (const instance of instances) {
    const isElsewhere = (node: Node) => instance.active.every((fact) => fact.node !== node);
    append(terms, instance, ban(nodes, why, isElsewhere));
    if (!isPromoted(instance)) append(promotionTerms, instance, ban(nodes, why));
  }
}

/** Stickiness, failures and locks. */
function addHistory({ nodes, definitions }: Cluster, terms: Terms, instance: Instance): void {
  const { stickiness, migrationThreshold } = instance.primitive.settings;
  const current = instance.active[0];
  if (current !== undefined && instance.active.length === 1 && stickiness > 0 && instance.frozen === undefined) {
    append(terms, instance, termOn({ kind: "stickiness", instance }, current.node, stickiness));
  }

  // While a node is patched, a package may start a second copy there. That must not cost the working copy its place.
  const stray = instance.multiplyActive ? strayCopyNode(definitions.properties.values) : undefined;
  const working = stray === undefined ? undefined : instance.active.find(({ node }) => node.name !== stray);
  if (working !== undefined && instance.frozen === undefined)
    append(terms, instance, termOn({ kind: "stickiness", instance }, working.node, Math.max(stickiness, 1)));

  if (current !== undefined && instance.frozen !== undefined) {
    append(terms, instance, termOn({ kind: "frozen", instance }, current.node, INFINITY));
  }

  // An instance whose state cannot be seen stays. A mere preference is not worth the fence that a move would take.
  const blindness = blindnessOf(instance, current);
  if (current !== undefined && blindness !== undefined)
    append(terms, instance, termOn({ kind: blindness, instance }, current.node, INFINITY));

  // A resource that has never run and is blocked starts nowhere. Its failures add no bans, which would drive its
  // primaries away.
  const isSpared = instance.frozen === "failed" && instance.facts.some(({ spared }) => spared);
  if (isSpared && copiesOf(instance).every(({ frozen }) => frozen)) return;

  for (const fact of instance.facts) {
    if (hasReachedThreshold(fact, migrationThreshold)) {
      addTo(terms, sharersOf(instance), termOn({ kind: "failures", instance, fact }, fact.node, -INFINITY));
    }
    if (fact.excludes !== undefined && !recoversInPlace(instance, fact)) {
      const { scope, shared } = fact.excludes;
      const why: Source = { kind: "excluding-failure", instance, fact };
      const term = ban(nodes, why, (node) => scope === "cluster" || node === fact.node);
      addTo(terms, shared ? sharersOf(instance) : [instance], term);
    }
    if (fact.lockedAtEpochSeconds !== undefined) {
      const isElsewhere = (node: Node) => node !== fact.node;
      append(terms, instance, ban(nodes, { kind: "shutdown-lock", instance, fact }, isElsewhere));
    }
  }
}

/**
 * Whether a bundle's content is recovered on its guest node despite a failure that would exclude the node. It has no
 * other node to go to, so the ban would gain nothing.
 */
function recoversInPlace(instance: Instance, fact: Fact): boolean {
  const isUntried = fact.excludes !== undefined && isProbe(fact.excludes.failure);
  return isContent(instance) && fact.failed?.recovery !== "stop" && (isUntried || instance.active.includes(fact));
}

function hasReachedThreshold({ failCount, ignored, retried }: Fact, threshold: number): boolean {
  return failCount >= threshold && ignored === undefined && retried !== true;
}

/** The parties that a ban of the instance applies to. A node that is unfit for one anonymous copy is unfit for all. */
function sharersOf(instance: Instance): readonly Party[] {
  return isInterchangeable(instance.service) ? partiesOf(instance.service) : [instance];
}

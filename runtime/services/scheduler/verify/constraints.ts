// Checks that a plan breaks no mandatory constraint, and no node's capacity.

import { flatMap } from "../../../kernel/objects.ts";
import { INFINITY } from "../../../model/values/score.ts";
import { activates, type Colocation, type Event, type Ordering } from "../compile/cluster.ts";
import type { Role } from "../define/definitions.ts";
import { isActiveOn } from "../observe/queries.ts";
import type { Node } from "../observe/state.ts";
import { type Change, type Course, isArrival, type Objection, type Unit } from "./course.ts";
import { ticketless } from "./permissions.ts";

/** The changes by which units take a role on a node. A start in flight is only awaited, wherever it is. */
function entries(units: readonly Unit[], role: Role | undefined): Change[] {
  const isAwaited = ({ unit, node }: Change) =>
    unit.instances.some(({ active }) => active.some((fact) => fact.node === node && fact.pending === "start"));
  const enters = (change: Change) =>
    role === "Promoted" ? change.operation === "promote" : isArrival(change) && !isAwaited(change);
  return flatMap(units, ({ changes }) => changes.filter(enters));
}

function hasRole(actual: Role, wanted: Role | undefined): boolean {
  return wanted === "Promoted" || wanted === "Unpromoted" ? (actual === "Promoted") === (wanted === "Promoted") : true;
}

export function* bannedNodes(course: Course): Iterable<Objection> {
  for (const { subject, role, scores, origin } of course.cluster.locations) {
    for (const change of entries(course.unitsIn(subject, role === "Promoted"), role)) {
      const node = machineOf(course, change.unit, change.node);
      if ((scores.get(node) ?? 0) <= -INFINITY)
        yield { change, text: `location ${origin.constraint} forbids ${node.name}` };
    }
  }
}

/** Constraints see a bundle's content where its container is. */
function machineOf(course: Course, { service }: Unit, node: Node): Node {
  if (node.kind === "member") return node;

  const host = course.cluster.links.get(node)?.host;
  const [container] = host?.service === service ? course.unitsOf([host]) : [];
  return container?.after.keys().next().value ?? container?.before.keys().next().value ?? node;
}

export function* brokenColocations(course: Course): Iterable<Objection> {
  for (const colocation of course.cluster.colocations) {
    const { dependent, dependentRole, primary, primaryRole, score, origin } = colocation;
    if (Math.abs(score) < INFINITY || dependentRole === "Unpromoted") continue;
    // A role that the primary cannot have gives the colocation no meaning.
    if (!hasRole("Started", primaryRole) && primary.service.pool?.promotable !== true) continue;

    const changes = entries(course.unitsIn(dependent, dependentRole === "Promoted"), dependentRole);
    const partners =
      changes.length === 0 ? [] : course.unitsIn(primary, primaryRole === "Promoted" || primaryRole === "Unpromoted");
    for (const change of changes) {
      const isTogether = partners.some((partner) => isBeside(course, colocation, partner, change));
      if (score > 0 ? isTogether : !isTogether) continue;

      const verb = score > 0 ? "must" : "must not";
      yield { change, text: `it ${verb} be with ${primary.id} (colocation ${origin.constraint})` };
    }
  }
}

/**
 * Without an ordering, a primary may follow its dependent later, so only where it ends counts. A primary that must be
 * avoided also counts where it may still be when the change begins.
 */
function isBeside(course: Course, colocation: Colocation, partner: Unit, change: Change): boolean {
  const { attribute, primaryRole, score } = colocation;
  const siteOf = (unit: Unit, node: Node) => machineOf(course, unit, node).attributes.get(attribute)?.toLowerCase();
  const site = siteOf(change.unit, change.node);
  const isThere = ([node, role]: [Node, Role]) => siteOf(partner, node) === site && hasRole(role, primaryRole);
  const endsThere = [...partner.after].some(isThere);
  if (score > 0) return endsThere;

  const ends = primaryRole === "Promoted" ? ["demote", "stop"] : ["stop", "promote"];
  const lingers = ([node]: [Node, Role]) => !course.hasEndedBefore(partner, node, change, ends);
  return partner !== change.unit && (endsThere || [...partner.before].filter(isThere).some(lingers));
}

function changesIn(course: Course, { subject, verb }: Event): Change[] {
  const found: Change[] = [];
  for (const { changes } of course.unitsIn(subject, verb === "promote" || verb === "demote")) {
    if (changes.length === 0 || changes.some(({ operation }) => operation === "migrate_from")) continue;
    for (const change of changes) if (change.operation === verb) found.push(change);
  }
  return found;
}

export function* brokenOrderings(course: Course): Iterable<Objection> {
  for (const ordering of course.cluster.orderings) {
    const { kind, first, then, minimum, origin } = ordering;
    if (kind !== "mandatory") continue;

    const changes = changesIn(course, then);
    if (changes.length === 0) continue;

    const tests = first.map((event) => ({ event, isMet: testOf(course, ordering, event) }));
    for (const change of changes) {
      const event = tests.find(({ isMet }) => !isMet(change))?.event;
      if (event === undefined || (minimum !== undefined && tests.some(({ isMet }) => isMet(change)))) continue;

      const text = `it does not follow the ${event.verb} of ${event.subject.id} (order ${origin.constraint})`;
      yield { change, text };
    }
  }
}

/** Tests that the event's operations precede a change, and leave its subject in the role that the change needs. */
function testOf(course: Course, { minimum, then, direction }: Ordering, event: Event): (change: Change) => boolean {
  const { subject, verb } = event;
  const pools = [subject.service.pool, then.subject.service.pool];
  const isLocal = !pools.includes(undefined) && pools.some((pool) => pool?.interleave);
  // A member cannot wait for its own group.
  const isOwnGroup = subject.whole && !then.subject.whole && subject.service === then.subject.service;
  const awaited = minimum === undefined && !isOwnGroup ? changesIn(course, event) : [];
  const isAwaited = (first: Change, change: Change) =>
    first !== change &&
    (!isLocal || machineOf(course, first.unit, first.node) === machineOf(course, change.unit, change.node));

  // An order of stops also orders the starts, but does not make one need the other.
  const needsRole = direction !== "inverse" && [verb, then.verb].every(activates);
  const holdsRole = ({ after }: Unit) => [...after.values()].some((role) => verb === "start" || role === "Promoted");
  if (needsRole && !course.unitsIn(subject, verb === "promote").some(holdsRole)) return () => false;
  return (change) =>
    awaited.every((first) => !isAwaited(first, change) || course.precedence.precedes(first.id, change.id));
}

/**
 * Nothing stops for good beneath a dependent that keeps running on its node. An unmanaged one counts only in an
 * interleaved clone.
 */
export function* strandedDependents(course: Course): Iterable<Objection> {
  const { orderings } = course.cluster;
  // What the stop or demotion for a lost ticket waits for, goes down too.
  const retreats = ticketless(course).flatMap(({ changes }) => changes);
  const withAlternatives = new Set(orderings.map(({ minimum, origin }) => minimum !== undefined && origin.constraint));

  for (const { kind, direction, first, then, origin } of orderings) {
    const event = first[0];
    if (kind !== "mandatory" || direction !== "inverse" || withAlternatives.has(origin.constraint)) continue;
    if (event?.verb !== "stop" || then.verb !== "stop") continue;

    const isLocal = event.subject.service.pool?.interleave === true && then.subject.service.pool?.unique === false;
    const users = course.unitsIn(event.subject, false).filter((user) => isLocal || isManaged(user));
    for (const change of changesIn(course, then)) {
      const { unit, node } = change;
      const user = users.find((candidate) => keepsRunning(candidate, node));
      if (user === undefined || retreats.some(({ id }) => course.precedence.precedes(change.id, id))) continue;

      const remains = ({ after }: Unit) => (isLocal ? after.has(node) : after.size > 0);
      // A node may have several histories of one anonymous clone. The stop of a surplus one leaves the other running.
      const copies = unit.instances.filter((instance) => isActiveOn(instance, node));
      if (copies.length !== 1 || course.unitsIn(then.subject, false).some(remains)) continue;

      yield { change, text: `${user.id} keeps running on it (order ${origin.constraint})` };
    }
  }
}

function keepsRunning({ before, after, changes }: Unit, node: Node): boolean {
  return before.has(node) && after.has(node) && changes.every((change) => change.node !== node);
}

function isManaged({ instances }: Unit): boolean {
  return instances.every(({ frozen }) => frozen === undefined || frozen === "failed");
}

/** Only the end counts: two machines that swap their nodes by live migration share one for a moment. */
export function* overcommitments(course: Course): Iterable<Objection> {
  if (course.cluster.definitions.properties.placement === "default") return;

  const used = new Map<string, number>();
  const use = ({ primitive }: Unit, node: Node): string[] =>
    [...primitive.utilization].flatMap(([name, amount]) => {
      const total = (used.get(`${node.index} ${name}`) ?? 0) + amount;
      used.set(`${node.index} ${name}`, total);
      return amount > 0 && total > (node.capacity.get(name) ?? 0) ? name : [];
    });

  // A bundle's content uses the capacity of its container.
  const counts = ({ service, primitive }: Unit) =>
    service.definition.kind !== "bundle" || primitive.implicit !== undefined;
  for (const unit of course.unitsOf(course.cluster.instances).filter(counts)) {
    for (const node of unit.after.keys()) if (unit.before.has(node)) use(unit, node);
  }
  for (const change of course.changes) {
    const { unit, node } = change;
    const [exceeded] = isArrival(change) && counts(unit) && !unit.before.has(node) ? use(unit, node) : [];
    if (exceeded !== undefined) yield { change, text: `${node.name} has too little ${exceeded} left for it` };
  }
}

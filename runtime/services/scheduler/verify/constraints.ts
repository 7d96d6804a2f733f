// Checks that a plan breaks no mandatory constraint, and no node's capacity.
//
// Each check yields an objection for each operation that breaks its rule.

import { flatMap } from "../../../kernel/objects.ts";
import { INFINITY } from "../../../model/values/score.ts";
import { activates, type Colocation, type Event, type Ordering } from "../compile/cluster.ts";
import type { Role } from "../define/definitions.ts";
import { isActiveOn } from "../observe/queries.ts";
import type { Node } from "../observe/state.ts";
import { type Change, type Course, isArrival, type Objection, type Unit } from "./course.ts";
import { ticketless } from "./permissions.ts";

/** The changes by which the units take the role on a node: their promotions, or else their starts and migrations. */
function entries(units: readonly Unit[], role: Role | undefined): Change[] {
  const enters = (change: Change) =>
    role === "Promoted" ? change.operation === "promote" : isArrival(change) && !isInFlight(change);
  return flatMap(units, ({ changes }) => changes.filter(enters));
}

/** Whether an earlier plan has already begun this start. This plan only awaits it, and has not chosen its node. */
function isInFlight({ unit, node }: Change): boolean {
  return unit.instances.some(({ active }) => active.some((fact) => fact.node === node && fact.pending === "start"));
}

/** Whether a constraint names one role of a promotable resource, instead of any running instance. */
function isSpecific(role: Role | undefined): boolean {
  return role === "Promoted" || role === "Unpromoted";
}

function hasRole(actual: Role, wanted: Role | undefined): boolean {
  return !isSpecific(wanted) || (actual === "Promoted") === (wanted === "Promoted");
}

/** Nothing starts, or is promoted, on a node that a location bans for that role. */
export function* bannedNodes(course: Course): Iterable<Objection> {
  for (const { subject, role, scores, origin } of course.cluster.locations) {
    for (const change of entries(course.unitsIn(subject, role === "Promoted"), role)) {
      const node = machineOf(course, change.unit, change.node);
      if ((scores.get(node) ?? 0) <= -INFINITY)
        yield { change, text: `location ${origin.constraint} forbids ${node.name}` };
    }
  }
}

/** The node on which constraints see the unit: for a bundle's content that of its container, or else `node` itself. */
function machineOf(course: Course, { service }: Unit, node: Node): Node {
  if (node.kind === "member") return node;

  const host = course.cluster.links.get(node)?.host;
  const [container] = host?.service === service ? course.unitsOf([host]) : [];
  return container?.after.keys().next().value ?? container?.before.keys().next().value ?? node;
}

/** A dependent starts, or is promoted, only beside its primary. With a score of -INFINITY, only apart from it. */
export function* brokenColocations(course: Course): Iterable<Objection> {
  for (const colocation of course.cluster.colocations) {
    const { dependent, dependentRole, primary, primaryRole, score, origin } = colocation;
    const isAdvisory = Math.abs(score) < INFINITY;
    if (isAdvisory || bindsOnlyUnpromoted(colocation) || namesImpossibleRole(colocation)) continue;

    const changes = entries(course.unitsIn(dependent, dependentRole === "Promoted"), dependentRole);
    const partners = changes.length === 0 ? [] : course.unitsIn(primary, isSpecific(primaryRole));
    for (const change of changes) {
      const isTogether = partners.some((partner) => isBeside(course, colocation, partner, change));
      if (score > 0 ? isTogether : !isTogether) continue;

      const verb = score > 0 ? "must" : "must not";
      yield { change, text: `it ${verb} be with ${primary.id} (colocation ${origin.constraint})` };
    }
  }
}

/** "The unpromoted db runs with web." This is not checked: even the future primary starts unpromoted. */
function bindsOnlyUnpromoted({ dependentRole }: Colocation): boolean {
  return dependentRole === "Unpromoted";
}

/** "web runs with the promoted db", where db is not promotable. Such a colocation has no meaning. */
function namesImpossibleRole({ primary, primaryRole }: Colocation): boolean {
  return primaryRole === "Promoted" && primary.service.pool?.promotable !== true;
}

/**
 * Whether `partner`, a unit of the primary, counts as being where the dependent's change runs.
 *
 * If web must be with db, only the node where db ends counts: without an ordering, web may start first. If web must
 * avoid db, a node that db leaves counts too, unless db has certainly left when the change begins.
 */
function isBeside(course: Course, colocation: Colocation, partner: Unit, change: Change): boolean {
  const { attribute, primaryRole, score } = colocation;
  const siteOf = (unit: Unit, node: Node) => machineOf(course, unit, node).attributes.get(attribute)?.toLowerCase();
  const site = siteOf(change.unit, change.node);
  const isThere = ([node, role]: [Node, Role]) => siteOf(partner, node) === site && hasRole(role, primaryRole);
  const endsThere = [...partner.after].some(isThere);
  if (score > 0) return endsThere;

  const endingRole = primaryRole === "Promoted" ? ["demote", "stop"] : ["stop", "promote"];
  const lingers = ([node]: [Node, Role]) => !course.hasEndedBefore(partner, node, change, endingRole);
  const isItself = partner === change.unit;
  return !isItself && (endsThere || [...partner.before].filter(isThere).some(lingers));
}

/** Whether these changes of a unit are a live migration. The stop on its source interrupts nothing. */
function migratesLive(changes: readonly Change[]): boolean {
  return changes.some(({ operation }) => operation === "migrate_from");
}

/** The changes that make up one side of an ordering, such as the starts of a clone. Live migrations are exempt. */
function changesIn(course: Course, { subject, verb }: Event): Change[] {
  const found: Change[] = [];
  for (const { changes } of course.unitsIn(subject, verb === "promote" || verb === "demote")) {
    if (changes.length === 0 || migratesLive(changes)) continue;
    for (const change of changes) if (change.operation === verb) found.push(change);
  }
  return found;
}

/** For "db then web": the start of web waits for that of db, and the stop of db for that of web. */
export function* brokenOrderings(course: Course): Iterable<Objection> {
  for (const ordering of course.cluster.orderings) {
    const { kind, first, then, minimum, origin } = ordering;
    if (kind !== "mandatory") continue;

    const changes = changesIn(course, then);
    if (changes.length === 0) continue;

    const tests = first.map((event) => ({ event, isMet: testOf(course, ordering, event) }));
    for (const change of changes) {
      const event = tests.find(({ isMet }) => !isMet(change))?.event;
      if (event === undefined) continue;

      // "a or b, then c" (require-all=false) is met by either.
      const hasAlternative = minimum !== undefined && tests.some(({ isMet }) => isMet(change));
      if (hasAlternative) continue;

      const text = `it does not follow the ${event.verb} of ${event.subject.id} (order ${origin.constraint})`;
      yield { change, text };
    }
  }
}

/**
 * Returns the test whether a change of the ordering's `then` meets one of its `first` events: the operations of that
 * event precede the change, and its subject ends in the role that the change needs.
 */
function testOf(course: Course, { minimum, then, direction }: Ordering, event: Event): (change: Change) => boolean {
  const { subject, verb } = event;

  // Between interleaved clones, the copy of web on n1 waits only for the copy of db on n1.
  const pools = [subject.service.pool, then.subject.service.pool];
  const isInterleaved = !pools.includes(undefined) && pools.some((pool) => pool?.interleave);
  const isAwaited = (first: Change, change: Change) =>
    first !== change &&
    (!isInterleaved || machineOf(course, first.unit, first.node) === machineOf(course, change.unit, change.node));

  // In "g then a", where a is a member of the group g, a cannot wait for g.
  const isOwnGroup = subject.whole && !then.subject.whole && subject.service === then.subject.service;
  // With clone-min or require-all=false, no particular operation has to come first.
  const needsAll = minimum === undefined;
  const awaited = needsAll && !isOwnGroup ? changesIn(course, event) : [];

  // "Start db, then start web" also needs db to run in the end. "Stop web, then stop db" implies the same order of
  // starts as its inverse, but does not make web need db.
  const needsRole = direction !== "inverse" && [verb, then.verb].every(activates);
  const endsInRole = ({ after }: Unit) => [...after.values()].some((role) => verb === "start" || role === "Promoted");
  if (needsRole && !course.unitsIn(subject, verb === "promote").some(endsInRole)) return () => false;

  return (change) =>
    awaited.every((first) => !isAwaited(first, change) || course.precedence.precedes(first.id, change.id));
}

/** For "db then web": db does not stop for good on a node where its user, web, keeps running. */
export function* strandedDependents(course: Course): Iterable<Objection> {
  const { orderings } = course.cluster;

  // A resource that has lost its ticket must go down, and so must all that its stop or demotion waits for.
  const retreats = ticketless(course).flatMap(({ changes }) => changes);
  const isForLostTicket = (change: Change) => retreats.some(({ id }) => course.precedence.precedes(change.id, id));

  // With "a or b, then web", or with clone-min, web may outlive one of its prerequisites.
  const withAlternatives = new Set(orderings.map(({ minimum, origin }) => minimum !== undefined && origin.constraint));

  for (const ordering of orderings) {
    const { first, then, origin } = ordering;
    const event = first[0];
    if (event === undefined || !isImpliedStopOrder(ordering) || withAlternatives.has(origin.constraint)) continue;

    // An interleaved user needs the copy on its own node. An unmanaged user counts only if it is interleaved.
    const isInterleaved =
      event.subject.service.pool?.interleave === true && then.subject.service.pool?.unique === false;
    const users = course.unitsIn(event.subject, false).filter((user) => isInterleaved || isManaged(user));

    for (const change of changesIn(course, then)) {
      const { node } = change;
      const user = users.find((candidate) => keepsRunning(candidate, node));
      if (user === undefined || isForLostTicket(change) || !stopsOnlyCopy(change)) continue;

      // The stop is not for good if db restarts, moves, or has another copy that serves the user.
      const stillServes = ({ after }: Unit) => (isInterleaved ? after.has(node) : after.size > 0);
      if (course.unitsIn(then.subject, false).some(stillServes)) continue;

      yield { change, text: `${user.id} keeps running on it (order ${origin.constraint})` };
    }
  }
}

/** Whether this is the "stop web, then stop db" that a mandatory, symmetrical "start db, then start web" implies. */
function isImpliedStopOrder({ kind, direction, first, then }: Ordering): boolean {
  return kind === "mandatory" && direction === "inverse" && first[0]?.verb === "stop" && then.verb === "stop";
}

/** A node may have two histories of one anonymous clone, such as db and db:5. The stop of one leaves the other. */
function stopsOnlyCopy({ unit, node }: Change): boolean {
  return unit.instances.filter((instance) => isActiveOn(instance, node)).length === 1;
}

function keepsRunning({ before, after, changes }: Unit, node: Node): boolean {
  return before.has(node) && after.has(node) && changes.every((change) => change.node !== node);
}

/** A unit that a failure has blocked still counts as managed. */
function isManaged({ instances }: Unit): boolean {
  return instances.every(({ frozen }) => frozen === undefined || frozen === "failed");
}

/**
 * Nothing arrives on a node that then has too little capacity. Only the end of the plan counts: two machines that swap
 * their nodes by live migration share one for a moment.
 */
export function* overcommitments(course: Course): Iterable<Objection> {
  if (course.cluster.definitions.properties.placement === "default") return;

  // `use` charges a unit to a node, and returns the names of the capacities that this exceeds.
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

  // What stays on its node is charged first, without objection: the plan has not put it there.
  for (const unit of course.unitsOf(course.cluster.instances).filter(counts)) {
    for (const node of unit.after.keys()) if (unit.before.has(node)) use(unit, node);
  }

  for (const change of course.changes) {
    const { unit, node } = change;
    const [exceeded] = isArrival(change) && counts(unit) && !unit.before.has(node) ? use(unit, node) : [];
    if (exceeded !== undefined) yield { change, text: `${node.name} has too little ${exceeded} left for it` };
  }
}

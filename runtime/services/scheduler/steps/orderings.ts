// Lowers a mandatory ordering to dependencies between the instances that it concerns. For "order db then web", db is
// the base, which lies beneath, and web is its user.
//
// dependency.ts explains the kinds of dependency, such as "required" and "repeated".

import { flat, flatMap, groupBy } from "../../../kernel/objects.ts";
import { INFINITY } from "../../../model/values/score.ts";
import type { Colocation, Event, Ordering } from "../compile/cluster.ts";
import type { Instance, Node } from "../observe/state.ts";
import { currentNodeOf } from "../place/rows.ts";
import { between, type Dependency, type Rows, restrict } from "./dependency.ts";
import { unreachable } from "./fencing.ts";
import { outlivesFences, type Situation } from "./situation.ts";

/**
 * The dependencies of one ordering. `mayStay`: some instance may be unable to stop or be demoted. Otherwise the
 * dependencies that only pass such an obstacle on are left out.
 */
export function ordered(situation: Situation, ordering: Ordering, mayStay: boolean): Dependency[] {
  const { first, kind, direction, minimum } = ordering;
  if (kind !== "mandatory" || (direction === "inverse" && minimum === undefined && !mayStay)) return [];

  // "Stop A, then stop B" makes A start after B, but does not make it need B.
  if (direction === "inverse" && !first.every(goesDown)) return [];

  // What follows a bundle outlives its content, but does not start without it.
  const startsBundle = ({ subject, verb }: Event) => verb === "start" && subject.service.definition.kind === "bundle";
  const found = lowered(situation, ordering, flatMap(first, awaitedRows), direction);
  if (first.some(startsBundle)) found.push(...lowered(situation, ordering, flatMap(first, rowsOf), "one-way"));
  return mayStay ? flat([beneath(situation, ordering), found]) : found;
}

/**
 * Keeps a base from starting beneath a running user that cannot stop, and so could not restart after it. Of a clone or
 * bundle, only the copy on the user's own node lies beneath it.
 */
function beneath(situation: Situation, ordering: Ordering): Dependency[] {
  const { first, then, direction, minimum } = ordering;
  const event = first[0];
  if (event?.verb !== "start" || then.verb !== "start" || direction !== "as-written" || minimum !== undefined)
    return [];

  const users = flat(then.subject.rows).filter(({ active }) => active.length > 0);
  const isUp = !isPool(event) && flat(event.subject.rows).every((base) => outlivesFences(situation, base));
  if (users.length === 0 || isUp) return [];

  // While a node is down, the start of the base may be a failover that other users wait for: a fence erases the history
  // that would tell. It is then held back only if the two are colocated.
  const { nodes, colocations } = situation.cluster;
  const ends = [event.subject.service, then.subject.service];
  const joins = ({ score, dependent, primary }: Colocation) =>
    score >= INFINITY && ends.includes(dependent.service) && ends.includes(primary.service);
  const mayFailOver = !isPool(event) && nodes.some(({ presence }) => presence === "offline");
  if (mayFailOver && !colocations.some(joins)) return [];

  const byNode = isPool(event) ? groupBy(users, currentNodeOf) : undefined;
  return flatMap(event.subject.rows, (row) => {
    const above = byNode === undefined ? users : byNode.get(machineOf(situation, row));
    return above === undefined ? [] : [between("beneath", { kind: "ordering", ordering }, row, above)];
  });
}

/**
 * The dependencies of an ordering on `rows`, which are the instances that take part in its first event. In general, the
 * second step needs the first (`whole`). The special cases are, in order:
 * - With clone-min or require-all=false, that is all, and `minimum` rows suffice.
 * - Between interleaved clones, each copy depends only on its peer.
 * - In the implied "stop web, then stop db", each row of web can hold up db by itself.
 * - In a symmetrical ordering as written, web also repeats its step when db takes its own, and does not migrate live
 *   while db restarts beneath it.
 */
function lowered(situation: Situation, ordering: Ordering, rows: Rows, direction: Ordering["direction"]): Dependency[] {
  const { first, then, minimum } = ordering;
  const event = first[0];
  if (event === undefined) return [];

  const whole: Dependency = {
    kind: direction === "one-way" ? "one-way" : "required",
    tie: { kind: "ordering", ordering },
    first: rows,
    minimum: minimum ?? 1,
    firstVerb: event.verb,
    dependents: flat(rowsOf(then)),
    thenVerb: then.verb,
  };
  if (minimum !== undefined) return [whole];
  if (goesDown(event) && whole.first.length === 0) return [];

  const later = direction === "inverse" ? event : then;
  if (isPool(event) && isPool(then) && later.subject.service.pool?.interleave === true)
    return goesDown(event)
      ? stacked(whole, direction)
      : interleaved(situation, whole, then, direction === "as-written");

  // One user that cannot go down is enough.
  if (goesDown(event) && goesDown(then) && direction === "inverse")
    return whole.first.map((users) => {
      const dependents = isPool(then) ? copiesBeneath(situation, users, rowsOf(then)) : whole.dependents;
      return { ...whole, first: [users], dependents: dependents.filter((base) => outlivesFences(situation, base)) };
    });
  if (direction !== "as-written") return [whole];

  // A clone's copy that starts on another node is of no concern to a resource that is not cloned. A bundle counts as a
  // whole.
  const machine = machineOf(situation, whole.dependents);
  const isLocal = isPool(event) && event.subject.definition.kind === "clone" && !isPool(then);
  const triggers = flat(whole.first.filter((row) => !isLocal || machineOf(situation, row) === machine));
  const repeated: Dependency = { ...whole, kind: "repeated", first: [triggers] };
  if (then.verb !== "start") return [whole, repeated];

  const base = event.verb === "promote" ? "underlying-role" : "underlying";
  const targets = whole.dependents.map((instance) => situation.goals(instance).migration?.target).filter(Boolean);
  const onTargets = flat(isLocal ? whole.first : []).filter((copy) => targets.includes(currentNodeOf(copy)));
  const vacating = onTargets.map((copy) => between("vacating", whole.tie, [copy], whole.dependents));
  return [whole, repeated, between(base, whole.tie, flat(whole.first), whole.dependents), ...vacating];
}

/**
 * For interleaved clones: each copy depends only on its peers on the same machine. Only a symmetrical ordering insists
 * that there is one.
 */
function interleaved(situation: Situation, whole: Dependency, then: Event, isSymmetrical: boolean): Dependency[] {
  const peers = groupBy(whole.first, (row) => machineOf(situation, row));
  return flatMap(rowsOf(then), (row): Dependency[] => {
    const first = peers.get(machineOf(situation, row)) ?? [];
    const local = { ...whole, first, dependents: row };
    if (!isSymmetrical) return [first.length === 0 ? { ...whole, dependents: row } : local];

    // A copy that lacks the peer for its promotion does not run at all, so no primary outlasts its peer.
    if (first.length === 0 && then.verb === "promote") return [{ ...local, thenVerb: "start" }];

    // Here even the start of a bundle's content is repeated.
    const triggers = flatMap(first, ([peer]) => peer?.row.instances ?? []);
    return [local, { ...local, kind: "repeated", first: [triggers] }];
  });
}

/** For the stops of interleaved clones: each copy waits for its users on the node where it runs now. */
function stacked(whole: Dependency, direction: Ordering["direction"]): Dependency[] {
  if (direction !== "inverse") return [];

  const users = groupBy(flat(whole.first), ({ active }) => active[0]?.node);
  return flatMap(whole.dependents, (copy) => {
    const above = users.get(copy.active[0]?.node);
    return above === undefined ? [] : [{ ...whole, kind: "stacked", first: [above], dependents: [copy] }];
  });
}

/** The copies that wait for users that cannot stop: those on their nodes, or all if a lone user is out of reach. */
function copiesBeneath({ fences }: Situation, users: readonly Instance[], copies: Rows): Instance[] {
  const nodes = flatMap(users, ({ active }) => active).map((fact) => fact.node);
  if (users[0]?.service.pool === undefined && nodes.some((node) => unreachable(node, fences))) return flat(copies);
  return flat(copies.filter((row) => row.some(({ active }) => active.some(({ node }) => nodes.includes(node)))));
}

/**
 * The instances that take part in an event, by row. Of a bundle, only the content has roles, and the addresses are not
 * ordered.
 */
function rowsOf({ subject, verb }: Event): Rows {
  if (subject.service.definition.kind !== "bundle") return subject.rows;

  const takesPart = ({ primitive: { implicit } }: Instance) =>
    verb === "start" || verb === "stop" ? implicit !== "address" : implicit === undefined;
  return subject.rows.map((row) => row.filter(takesPart));
}

/**
 * The instances whose step is waited for. Only active ones can go down. A replica has started once its container has.
 */
function awaitedRows(event: Event): Rows {
  const rows = rowsOf(event);
  if (goesDown(event)) return restrict(rows, ({ active }) => active.length > 0);

  if (event.subject.service.definition.kind !== "bundle") return rows;

  return rows.map((row) => {
    const container = row.find(({ primitive }) => primitive.implicit === "container");
    return container === undefined ? row : [container];
  });
}

function goesDown({ verb }: Event): boolean {
  return verb === "stop" || verb === "demote";
}

function isPool({ subject }: Event): boolean {
  return subject.service.pool !== undefined && subject.whole;
}

/** The node to which a row is assigned; for a bundle's content, that of its container. */
function machineOf({ cluster, goals }: Situation, [instance]: readonly Instance[]): Node | undefined {
  const node = instance && goals(instance).node;
  const host = node && cluster.links.get(node)?.host;
  return host !== undefined && host.service === instance?.service ? goals(host).node : node;
}

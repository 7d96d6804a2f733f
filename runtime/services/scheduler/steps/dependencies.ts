// Collects the dependencies from constraints and from the structure of resources.

import { flat, flatMap, groupBy } from "../../../kernel/objects.ts";
import { INFINITY } from "../../../model/values/score.ts";
import { groupOf } from "../compile/accidents.ts";
import type { Cluster, Colocation } from "../compile/cluster.ts";
import { neighbours } from "../compile/reading.ts";
import { addressesOf, hostsOf, instancesIn, isActiveOn } from "../observe/queries.ts";
import type { Instance, Node, Service } from "../observe/state.ts";
import { between, type Dependency, type DependencyKind, restrict } from "./dependency.ts";
import { type Fences, unreachable } from "./fencing.ts";
import type { Goals } from "./goal.ts";
import { ordered } from "./orderings.ts";
import type { Situation } from "./situation.ts";
import type { Tie } from "./step.ts";

/**
 * All dependencies between instances. `mayStay`: some instance may be unable to stop or be demoted. Without that, the
 * dependencies that only pass such an obstacle on are left out, which saves time.
 */
export function dependenciesOf(situation: Situation, mayStay: boolean): Dependency[] {
  const { cluster, goals } = situation;
  return flatMap(cluster.services, sequences).concat(
    // A container needs its address, but outlives a restart of it.
    addressesOf(cluster).map(([container, ip]) => between("addressed", { kind: "replica" }, [ip], [container])),
    hosting(situation),
    flatMap(cluster.orderings, (ordering) => ordered(situation, ordering, mayStay)),
    flatMap(cluster.colocations, (colocation) => colocated(colocation, goals)),
    flatMap(cluster.services, (service) => succession(service, goals)),
  );
}

function sequences(service: Service): Dependency[] {
  const pairs = groupOf(service)?.ordered === true ? flatMap(service.rows, (row) => neighbours(row.instances)) : [];
  return pairs.map(({ first, next }) => between("sequence", { kind: "group" }, [first], [next]));
}

/** The dependencies on machines, containers, and the connections to remote and guest nodes. */
function hosting({ cluster, goals, fences }: Situation): Dependency[] {
  const found: Dependency[] = [];
  const add = (kind: DependencyKind, tie: "host" | "connection", first: Instance | undefined, then: Instance) => {
    if (first !== undefined && first !== then) found.push(between(kind, { kind: tie }, [first], [then]));
  };

  const hosts = hostsOf(cluster);
  for (const instance of cluster.instances) {
    add("hosted", "host", hosts.get(instance), instance);

    const { node, migration } = goals(instance);
    const link = node === undefined ? undefined : cluster.links.get(node);
    // What has yet to migrate into a guest is not disturbed by its start.
    add(migration?.halfDone === false ? "connected" : "hosted", "host", link?.host, instance);
    add("connected", "connection", link?.connection, instance);

    for (const fact of instance.active) {
      const { connection, lacksKey } = cluster.links.get(fact.node) ?? {};
      const isDown = connection?.active.every(({ failed }) => failed !== undefined) === true;
      if (isDown && !fences.has(fact.node) && needsConnection(cluster, instance, fact.node))
        add("cut-off", "connection", connection, instance);
      else if (connection !== undefined && !lacksKey && !isStuckElsewhere(instance, fact.node, fences))
        add("reached", "connection", connection, instance);
    }
  }
  return found;
}

/**
 * Whether the node must be reconnected for the instance. One that a failure has blocked is no reason to reconnect,
 * unless another instance on the node needs that.
 */
function needsConnection({ instances }: Cluster, instance: Instance, node: Node): boolean {
  const isRecoverable = (other: Instance) => other.frozen !== "failed" && isActiveOn(other, node);
  return isRecoverable(instance) || instances.some(isRecoverable);
}

/** Whether only a copy on another node cannot be stopped. That is no reason to keep this node connected. */
function isStuckElsewhere({ active }: Instance, node: Node, fences: Fences): boolean {
  return unreachable(node, fences) === undefined && active.some((fact) => unreachable(fact.node, fences) !== undefined);
}

/**
 * The dependencies of a mandatory colocation. Placement has dealt with a primary that has no node. What remains is a
 * primary that has a node, but cannot start there.
 */
function colocated(colocation: Colocation, goals: Goals): Dependency[] {
  if (colocation.score < INFINITY) return [];

  const thenVerb = colocation.dependentRole === "Promoted" ? "promote" : "start";
  // A set gives its role to members that have none. A promotion then follows their start.
  const lacksRoles = thenVerb === "promote" && colocation.primary.service.pool?.promotable !== true;
  const firstVerb = colocation.primaryRole === "Promoted" && !lacksRoles ? "promote" : "start";
  const isExpected = (instance: Instance) =>
    instance.frozen === undefined &&
    (firstVerb === "start" ? goals(instance).node !== undefined : goals(instance).role === "Promoted");
  const expected = restrict(colocation.primary.rows, isExpected);

  // Nothing new joins a primary that runs on without its ticket.
  const first = expected.length > 0 ? expected : restrict(colocation.primary.rows, ({ frozen }) => frozen === "ticket");
  if (first.length === 0) return [];

  const kind = first === expected ? "colocated" : "one-way";
  const tie: Tie = { kind: "colocation", colocation };
  const dependents = flat(colocation.dependent.rows);
  const whole: Dependency = { kind, tie, first, minimum: 1, firstVerb, dependents, thenVerb };
  return first.length > 1 && colocation.attribute === "#uname" ? [whole, ...perNode(whole, goals)] : [whole];
}

/** A dependent joins the copy on its own node, whatever becomes of the others. */
function perNode(whole: Dependency, goals: Goals): Dependency[] {
  const rowsByNode = groupBy(whole.first, ([lead]) => lead && goals(lead).node);
  return flatMap([...groupBy(whole.dependents, (instance) => goals(instance).node)], ([node, dependents]) => {
    const first = node && rowsByNode.get(node);
    return first === undefined ? [] : [{ ...whole, kind: "one-way", first, dependents }];
  });
}

/** A new primary depends on the demotion of the old ones. */
function succession(service: Service, goals: Goals): Dependency[] {
  if (service.pool?.promotable !== true) return [];

  const instances = instancesIn(service);
  const leaving = instances.filter((instance) => {
    const { role, node } = goals(instance);
    return instance.active.some((fact) => fact.role === "Promoted" && (role !== "Promoted" || fact.node !== node));
  });
  const promoted = instances.filter((instance) => goals(instance).role === "Promoted");
  return [between("succession", { kind: "promotion" }, leaving, promoted)];
}

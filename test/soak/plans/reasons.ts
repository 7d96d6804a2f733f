// Whether a copy may run where it is, by the configuration alone. It uses nothing of the planner.

import { INFINITY } from "../../../runtime/model/values/score.ts";
import type { Subject } from "../../../runtime/services/scheduler/compile/cluster.ts";
import type { Node, Role, Service } from "../../../runtime/services/scheduler/mod.ts";
import type { Change, Course, Unit } from "../../../runtime/services/scheduler/verify/course.ts";

/** Before the plan, or after it. */
type Moment = "before" | "after";

export function isHealthy({ instances }: Unit, node: Node): boolean {
  const facts = instances.flatMap(({ active }) => active).filter((fact) => fact.node === node);
  if (instances.some(({ migrations }) => migrations.length > 0)) return false;
  return facts.length === 1 && facts.every(({ failed, changed }) => failed === undefined && changed === undefined);
}

export function covers({ rows }: Subject, { primitive }: Unit): boolean {
  return rows.flat().some((instance) => instance.primitive === primitive);
}

export function earlierMembers(course: Course, { instances: [instance] }: Unit): Unit[] {
  const members = instance?.row.instances ?? [];
  return course.unitsOf(members.filter(({ index }) => index < (instance?.index ?? 0)));
}

/** The nodes on which it works in the role. A copy that stays failed, or is on a lost node, does not. */
function hostsOf({ cluster }: Course, unit: Unit, moment: Moment, role?: Role): Node[] {
  const hasFailed = (node: Node) =>
    unit.instances.some(({ active }) => active.some((fact) => fact.node === node && fact.failed !== undefined));
  const isRecovered = (node: Node) =>
    moment === "after" && unit.changes.some((change) => change.node === node && change.operation === "start");
  const works = (node: Node) => !cluster.distrusted.has(node) && (!hasFailed(node) || isRecovered(node));

  return [...unit[moment].keys()].filter(
    (node) => works(node) && (role !== "Promoted" || unit[moment].get(node) === role),
  );
}

/** The copy lacks its ticket or quorum, or breaks a mandatory constraint or its group. */
export function breaksConstraint(course: Course, { unit, node }: Change, moment: Moment): boolean {
  const { quorate, ticketDependencies, locations, colocations, orderings } = course.cluster;
  const isWhole = (subject: Subject, nodes: readonly Node[], role?: Role) =>
    nodes.some((host) =>
      course.unitsIn(subject, role === "Promoted").every((part) => hostsOf(course, part, moment, role).includes(host)),
    );
  const isThere = (subject: Subject, role?: Role) =>
    course
      .unitsIn(subject, false)
      .some((part) => part[moment].has(node) && (role !== "Promoted" || part[moment].get(node) === role));

  const lacksPartner = colocations.some(({ dependent, primary, primaryRole, score }) => {
    if (score >= INFINITY) return covers(dependent, unit) && !isWhole(primary, [node], primaryRole);
    if (score <= -INFINITY && moment === "before" && covers(primary, unit) && isThere(dependent)) return true;
    return score <= -INFINITY && covers(dependent, unit) && isThere(primary, primaryRole);
  });
  const lacksPrerequisite = orderings.some(({ kind, direction, first, then }) => {
    if (kind !== "mandatory" || direction !== "as-written" || !covers(then.subject, unit)) return false;
    return first.some(({ subject, verb }) => {
      const nodes = unit.service.pool?.interleave && subject.service.pool ? [node] : course.cluster.nodes;
      return !isWhole(subject, nodes, verb === "promote" ? "Promoted" : undefined);
    });
  });

  return (
    !quorate ||
    lacksPartner ||
    lacksPrerequisite ||
    ticketDependencies.some(({ subject, ticket }) => covers(subject, unit) && (!ticket.granted || ticket.standby)) ||
    locations.some(({ subject, scores }) => covers(subject, unit) && (scores.get(node) ?? 0) <= -INFINITY) ||
    earlierMembers(course, unit).some((member) => !hostsOf(course, member, moment).includes(node))
  );
}

/** After the plan, the copy could not have stayed. */
export function hasToLeave(course: Course, change: Change): boolean {
  const { unit, node } = change;
  const { definitions, instances } = course.cluster;

  const residents = course.unitsOf(instances).filter((other) => other === unit || other.after.has(node));
  const cpu = residents.reduce((sum, { primitive }) => sum + (primitive.utilization.get("cpu") ?? 0), 0);
  const isFull = definitions.properties.placement !== "default" && cpu > (node.capacity.get("cpu") ?? 0);

  const isDisabled = unit.primitive.settings.roleLimit === "Stopped";
  const isSurplus = unit.service.rows.some(
    (row) => row.surplus && row.instances.some(({ active }) => active.length > 0),
  );
  return isFull || isDisabled || isSurplus || node.standby !== undefined || breaksConstraint(course, change, "after");
}

/** It depends, directly or not, on a ticket that is withheld, or on itself. Such constraints may leave it no node. */
export function isUndermined({ cluster }: Course, { service }: Unit): boolean {
  const needs = [
    ...cluster.colocations.map(({ dependent, primary }) => ({ user: dependent, base: primary })),
    ...cluster.orderings
      .filter(({ direction }) => direction !== "inverse")
      .flatMap(({ first, then }) => first.map(({ subject }) => ({ user: then.subject, base: subject }))),
  ];
  const basesOf = (dependent: Service) =>
    needs.flatMap(({ user, base }) => (user.service === dependent ? base.service : []));

  // The iteration reaches what it adds.
  const bases = new Set(basesOf(service));
  for (const base of bases) for (const next of basesOf(base)) bases.add(next);
  return (
    bases.has(service) ||
    cluster.ticketDependencies.some(({ subject, ticket }) => !ticket.granted && bases.has(subject.service))
  );
}

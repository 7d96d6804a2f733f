// Settings that have no effect in Pacemaker, or only half of it. Honouring them would disturb clusters that have been
// running with them, so they work the same here, with a warning.

import type { EventCode } from "../../../kernel/event-codes.ts";
import { flatMap } from "../../../kernel/objects.ts";
import { INFINITY } from "../../../model/values/score.ts";
import type { Group } from "../define/definitions.ts";
import { warningIn } from "../define/problems.ts";
import type { Row, Service } from "../observe/state.ts";
import type { Problem } from "../result.ts";
import type { Cluster, Colocation, Location, Origin, TicketDependency } from "./cluster.ts";

type Relations = Pick<Cluster, "services" | "locations" | "colocations" | "ticketDependencies">;

export function groupOf({ definition }: Service): Group | undefined {
  const content = definition.kind === "clone" ? definition.content : definition;
  return content.kind === "group" ? content : undefined;
}

/** Both ends are members of one group, which run together anyway. */
export function isWithinGroup({ dependent, primary }: Colocation): boolean {
  return dependent.service === primary.service && groupOf(primary.service)?.colocated === true;
}

/**
 * Pacemaker may split a group whose members are colocated with each other. These rows run on several nodes, and stay
 * so.
 */
export function splitRows(colocations: readonly Colocation[]): Set<Row> {
  const services = new Set(colocations.filter(isWithinGroup).map(({ primary }) => primary.service));
  const isSplit = ({ instances }: Row) => new Set(instances.flatMap(({ active }) => active[0]?.node ?? [])).size > 1;
  return new Set([...services].flatMap(({ rows }) => rows.filter(isSplit)));
}

/** It binds the promoted role to any instance of a clone, without interleave. An instance that is promoted stays so. */
export function neverDemotes({ dependent, dependentRole, primary, primaryRole, score }: Colocation): boolean {
  const { pool } = dependent.service;
  const namesRole = primary.service.pool?.promotable === true && primaryRole !== undefined;
  const isForPromoted = dependentRole === "Promoted" && pool?.promotable === true && !pool.interleave;
  return isForPromoted && score >= INFINITY && primary.service.definition.kind === "clone" && !namesRole;
}

export function neverFences({ role, lossPolicy }: TicketDependency): boolean {
  return lossPolicy === "fence" && role === "Unpromoted";
}

/** The ticket prevents the promotion of a bundle's replica, but its loss does not demote one. */
export function sparesReplica({ subject, role, lossPolicy }: TicketDependency): boolean {
  const namesBundle = subject.service.definition.kind === "bundle" && subject.alias === undefined;
  return namesBundle && role === "Promoted" && lossPolicy !== "stop";
}

/** What is left of a dependency that names a bundle's primitive: it stops nothing. */
export function withoutContainers(dependency: TicketDependency): TicketDependency[] {
  const { subject, role, ticket, lossPolicy } = dependency;
  const freezesOrFences = !ticket.granted && (lossPolicy === "freeze" || lossPolicy === "fence");
  if (subject.alias === undefined || freezesOrFences) return [dependency];
  return role === "Promoted" ? [{ ...dependency, lossPolicy: "demote" }] : [];
}

function isExclusiveForPart({ discovery, subject }: Location): boolean {
  return discovery === "exclusive" && !subject.whole;
}

/** One warning for each constraint. A text completes 'Constraint "ID" '. */
function warnings<Relation extends { readonly origin: Origin }>(
  code: EventCode,
  relations: readonly Relation[],
  textOf: (relation: Relation) => string,
): Problem[] {
  if (relations.length === 0) return [];

  const byId = new Map(relations.map((relation) => [relation.origin.constraint, relation]));
  return [...byId].map(([id, relation]) => warningIn(id, code, `Constraint "${id}" ${textOf(relation)}`));
}

export function accidentsIn(relations: Relations): Problem[] {
  const finders = [namedContents, idleLocations, idleColocations, idleTickets, negativeStickiness];
  return flatMap(finders, (find) => find(relations));
}

function namedContents({ locations, colocations, ticketDependencies }: Relations): Problem[] {
  const isAliased = ({ subject }: Pick<Location, "subject">) => subject.alias !== undefined;
  const dependents = colocations.map(({ dependent, origin }) => ({ subject: dependent, origin }));
  return warnings(
    "bundle-primitive-named",
    [...locations.filter(isAliased), ...dependents.filter(isAliased), ...ticketDependencies.filter(isAliased)],
    ({ subject: { id, alias } }) =>
      `names "${alias}", which is inside a bundle, so it has no effect on the containers. Name "${id}" instead.`,
  );
}

function idleLocations({ locations }: Relations): Problem[] {
  return warnings(
    "exclusive-discovery-ignored",
    locations.filter(isExclusiveForPart),
    ({ subject: { id, service } }) =>
      `has resource-discovery=exclusive for "${id}", which is a part of "${service.id}", so it is not kept off the other nodes. Name "${service.id}" instead.`,
  );
}

function idleColocations({ colocations }: Relations): Problem[] {
  return [
    ...warnings(
      "colocation-within-group",
      colocations.filter(isWithinGroup),
      ({ primary }) =>
        `colocates members of "${primary.service.id}" with each other, which cannot decide where they run. While it exists, members that run apart stay apart. Remove it, or take the member out of the group.`,
    ),
    ...warnings(
      "colocation-never-demotes",
      colocations.filter(neverDemotes),
      ({ dependent, primary }) =>
        `does not demote "${dependent.id}" on a node without "${primary.id}"; it only prevents a new promotion there. Set interleave=true on "${dependent.id}".`,
    ),
  ];
}

function idleTickets({ ticketDependencies }: Relations): Problem[] {
  return warnings(
    "loss-policy-ineffective",
    ticketDependencies.filter(
      (dependency) => neverFences(dependency) || (sparesReplica(dependency) && dependency.lossPolicy === "demote"),
    ),
    (dependency) =>
      neverFences(dependency)
        ? "has loss-policy=fence for the Unpromoted role, which fences nothing: running instances outlast the loss of the ticket. Remove the role, or use loss-policy=stop."
        : "has loss-policy=demote for a bundle, which demotes nothing: a promoted replica outlasts the loss of the ticket, so two sites can have one. Use loss-policy=stop.",
  );
}

function negativeStickiness({ services }: Relations): Problem[] {
  return services
    .filter(({ rows }) => rows[0]?.instances.some(({ primitive }) => primitive.settings.stickiness < 0))
    .map(({ id }) => {
      const text = `A negative resource-stickiness has no effect on "${id}", and counts as 0. Write 0, or use a location constraint to move it.`;
      return warningIn(id, "stickiness-negative", text);
    });
}

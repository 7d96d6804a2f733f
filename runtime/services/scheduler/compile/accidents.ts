// Warns of constraints and settings that, by an accident of Pacemaker's implementation, have no effect there or only a
// partial one. Where that is unsafe, Systole enforces them. The others behave as in Pacemaker, because honouring them
// would move services that have been running with them.

import type { EventCode } from "../../../kernel/event-codes.ts";
import { INFINITY } from "../../../model/values/score.ts";
import type { Group } from "../define/definitions.ts";
import { warningIn } from "../define/problems.ts";
import type { Row, Service } from "../observe/state.ts";
import type { PlanRemark } from "../result.ts";
import type { Cluster, Colocation, Location, Origin, Subject, TicketDependency } from "./cluster.ts";

type Relations = Pick<Cluster, "services" | "locations" | "colocations" | "ticketDependencies">;

/** The group that the service is, or that it clones. */
export function groupOf({ definition }: Service): Group | undefined {
  const content = definition.kind === "clone" ? definition.content : definition;
  return content.kind === "group" ? content : undefined;
}

/** Both ends are members of one group, which run together anyway. */
export function isWithinGroup({ dependent, primary }: Colocation): boolean {
  return dependent.service === primary.service && groupOf(primary.service)?.colocated === true;
}

/**
 * The groups that currently run on several nodes and have a colocation between two of their own members. Pacemaker may
 * split such a group, and Systole leaves its members where they are.
 */
export function splitRows(colocations: readonly Colocation[]): Set<Row> {
  const services = new Set(colocations.filter(isWithinGroup).map(({ primary }) => primary.service));
  const isSplit = ({ instances }: Row) => new Set(instances.flatMap(({ active }) => active[0]?.node ?? [])).size > 1;
  return new Set([...services].flatMap(({ rows }) => rows.filter(isSplit)));
}

/** One warning for each constraint for which `textOf` returns a text. The text completes 'Constraint "ID" '. */
function warnings<Relation extends { readonly origin: Origin }>(
  code: EventCode,
  relations: readonly Relation[],
  textOf: (relation: Relation) => string | undefined,
  ending = "",
): PlanRemark[] {
  const affected = relations.filter((relation) => textOf(relation) !== undefined);
  if (affected.length === 0) return [];

  const texts = new Map(affected.map((relation) => [relation.origin.constraint, textOf(relation)]));
  return [...texts].map(([id, text]) => warningIn(id, code, `Constraint "${id}" ${text}${ending}`));
}

const ENFORCED = ". Pacemaker does not always do that. Before a migration, remove it if that is not wanted.";

export function accidentsIn({ services, locations, colocations, ticketDependencies }: Relations): PlanRemark[] {
  return [
    ...warnings("bundle-primitive-named", locations, ({ subject }) => namedContent(subject)),
    ...warnings("bundle-primitive-named", colocations, ({ dependent }) => namedContent(dependent)),
    ...warnings("exclusive-discovery-ignored", locations, idleDiscovery),
    ...warnings("colocation-within-group", colocations, idleColocation),
    ...warnings("constraint-enforced", ticketDependencies, ticketEffect, ENFORCED),
    ...warnings("constraint-enforced", colocations, colocationEffect, ENFORCED),
    ...negativeStickiness(services),
  ];
}

function namedContent({ id, alias }: Subject) {
  if (alias === undefined) return undefined;
  return `names "${alias}", which is inside a bundle, so it has no effect on the containers. Name "${id}" instead.`;
}

function idleDiscovery({ discovery, subject: { id, service, whole } }: Location) {
  if (discovery !== "exclusive" || whole) return undefined;
  return `has resource-discovery=exclusive for "${id}", which is a part of "${service.id}", so it is not kept off the other nodes. Name "${service.id}" instead.`;
}

function idleColocation(colocation: Colocation) {
  if (!isWithinGroup(colocation)) return undefined;
  return `colocates members of "${colocation.primary.service.id}" with each other, which cannot decide where they run. While it exists, members that run apart stay apart. Remove it, or take the member out of the group.`;
}

function ticketEffect({ subject: { id, alias, definition }, role, lossPolicy, ticket }: TicketDependency) {
  const loss = `when the site lacks the ticket "${ticket.id}"`;
  if (lossPolicy === "fence" && role === "Unpromoted") return `fences the nodes where "${id}" is unpromoted ${loss}`;
  if (definition.kind !== "bundle" || lossPolicy === "freeze" || lossPolicy === "fence") return undefined;
  if (role === "Promoted" && lossPolicy !== "stop") return `leaves no replica of "${id}" promoted ${loss}`;
  return alias && `stops "${id}" ${loss}`;
}

function colocationEffect({ dependent, dependentRole, primary, primaryRole, score }: Colocation) {
  const { pool } = dependent.service;
  if (pool === undefined || primary.service.pool === undefined) return undefined;

  const isPaired = pool.interleave || primary.definition.kind === "bundle";
  const namesRole = primary.service.pool.promotable && primaryRole !== undefined;
  const demotes = score >= INFINITY && dependentRole === "Promoted" && pool.promotable && !isPaired && !namesRole;
  return demotes ? `demotes "${dependent.id}" on a node without "${primary.id}"` : undefined;
}

function negativeStickiness(services: readonly Service[]): PlanRemark[] {
  return services
    .filter(({ rows }) => rows[0]?.instances.some(({ primitive }) => primitive.settings.stickiness < 0))
    .map(({ id }) => {
      const text = `A negative resource-stickiness has no effect on "${id}", and counts as 0. Write 0, or use a location constraint to move it.`;
      return warningIn(id, "stickiness-negative", text);
    });
}

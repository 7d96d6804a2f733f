// Ticket constraints, and the fencing or freezing that a lost ticket calls for.

import type { Element } from "../../../kernel/cib/element.ts";
import { choiceOf } from "../define/settings.ts";
import type { Distrust, Instance, Node } from "../observe/state.ts";
import type { TicketDependency } from "./cluster.ts";
import { ConstraintFault, roleIn, type Scope, setsOf, sideOf } from "./reading.ts";

const LOSS_POLICIES = ["stop", "demote", "fence", "freeze"] as const;

export function ticketDependenciesOf(scope: Scope, constraint: Element): TicketDependency[] {
  const { id = "", ticket: name, "rsc-role": written = "Started", "loss-policy": policy } = constraint.attributes;
  if (name === undefined) throw new ConstraintFault("it names no ticket");

  const { tickets, definitions } = scope.observation;
  const ticket = tickets.get(name) ?? { id: name, granted: false, standby: false };
  const sets = setsOf(scope, constraint);

  return (sets.length > 0 ? sets : [sideOf(scope, constraint, "rsc", { role: written })]).flatMap((set) => {
    const role = roleIn(set.attributes["role"]);
    const wanted = choiceOf(LOSS_POLICIES, policy) ?? (role === "Promoted" ? "demote" : "stop");
    const lossPolicy = wanted === "fence" && !definitions.properties.fencingEnabled ? "stop" : wanted;
    const origin = { constraint: id, element: set.id };
    return set.subjects.map((subject) => ({ subject, role, ticket, lossPolicy, origin }));
  });
}

/** Whether this site must not use the ticket: it is not granted, or is in standby. */
export function isWithheld({ ticket }: TicketDependency): boolean {
  return !ticket.granted || ticket.standby;
}

/** The active instances that have lost their ticket, in the role that needs it. A ticket in standby only stops them. */
function lossesOf({ subject, role, ticket }: TicketDependency): { instance: Instance; node: Node }[] {
  return (ticket.granted ? [] : subject.rows.flat()).flatMap((instance) =>
    instance.active.filter((fact) => role === undefined || role === fact.role).map(({ node }) => ({ instance, node })),
  );
}

/** The ids of the instances that loss-policy=freeze leaves alone. */
export function frozenByTickets(dependencies: readonly TicketDependency[]): Set<string> {
  const freezing = dependencies.filter(({ lossPolicy }) => lossPolicy === "freeze");
  return new Set(freezing.flatMap(lossesOf).map(({ instance }) => instance.id));
}

/** Adds the nodes that loss-policy=fence condemns. */
export function withTicketLosses(
  distrusted: ReadonlyMap<Node, Distrust>,
  dependencies: readonly TicketDependency[],
): ReadonlyMap<Node, Distrust> {
  const all = new Map(distrusted);
  for (const dependency of dependencies.filter(({ lossPolicy }) => lossPolicy === "fence")) {
    const { ticket, origin } = dependency;
    const loss = { kind: "ticket-lost", ticket: ticket.id, constraint: origin.constraint } as const;
    for (const { instance, node } of lossesOf(dependency)) if (!all.has(node)) all.set(node, { instance, ...loss });
  }
  return all;
}

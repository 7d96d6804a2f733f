// The third stage: lowers the constraints to relations between the observed resources.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import { earliest } from "../../../kernel/machine.ts";
import { flatMap, groupBy } from "../../../kernel/objects.ts";
import { idOf } from "../../../model/cib/elements.ts";
import { errorIn } from "../define/problems.ts";
import { observe } from "../observe/observe.ts";
import type { Observation } from "../observe/state.ts";
import { accidentsIn } from "./accidents.ts";
import type { Cluster } from "./cluster.ts";
import { colocationsOf } from "./colocations.ts";
import { withEscalations } from "./escalations.ts";
import { locationsOf } from "./locations.ts";
import { orderingsOf } from "./orderings.ts";
import { ConstraintFault, type Scope } from "./reading.ts";
import { namesIn } from "./subjects.ts";
import { frozenByTickets, ticketDependenciesOf, withTicketLosses } from "./tickets.ts";

const KINDS = new Set(["rsc_location", "rsc_colocation", "rsc_order", "rsc_ticket"]);

export function compile(observation: Observation): Cluster {
  const cluster = withRelations(observation);

  // Being frozen is part of an instance's state, but only the constraints tell whether a ticket freezes it.
  const frozen = frozenByTickets(cluster.ticketDependencies);
  return frozen.size === 0 ? cluster : withRelations(observe(observation.definitions, frozen));
}

/** Reads the constraints against an observation. One that cannot be read is ignored, and reported. */
export function withRelations(observation: Observation): Cluster {
  const { definitions } = observation;
  const scope = { observation, names: namesIn(observation) };
  const constraints = childNamed(definitions.configuration, "constraints")?.children ?? [];
  const byKind = groupBy(constraints, ({ name }) => name);
  const { problems: observed, ...state } = observation;
  const problems = observed.slice();

  const ignore = (constraint: Element, { message, remedy }: ConstraintFault): [] => {
    const id = idOf(constraint);
    problems.push(errorIn(id, "constraint-ignored", `Constraint "${id}" is ignored: ${message}. ${remedy}`));
    return [];
  };
  const readAll = <T>(kind: string, read: (scope: Scope, constraint: Element) => T[]): T[] =>
    flatMap(byKind.get(kind) ?? [], (constraint) => {
      try {
        return read(scope, constraint);
      } catch (error) {
        if (error instanceof ConstraintFault) return ignore(constraint, error);
        throw error;
      }
    });

  const written = {
    services: observation.services,
    // What is stopped has no location.
    locations: readAll("rsc_location", locationsOf).filter(({ role }) => role !== "Stopped"),
    colocations: readAll("rsc_colocation", colocationsOf),
    orderings: readAll("rsc_order", orderingsOf),
    ticketDependencies: readAll("rsc_ticket", ticketDependenciesOf),
  };
  for (const constraint of constraints) {
    if (!KINDS.has(constraint.name))
      ignore(constraint, new ConstraintFault(`<${constraint.name}> is not a constraint type`));
  }

  // A location that names the primitive inside a bundle counts only for the promoted role (accidents.ts warns).
  const locations = written.locations.filter(({ subject, role }) => subject.alias === undefined || role === "Promoted");

  const recheckAtEpochSeconds = locations.reduce(
    (soonest, { changesAtEpochSeconds }) => earliest(soonest, changesAtEpochSeconds),
    earliest(observation.recheckAtEpochSeconds, definitions.changesAtEpochSeconds),
  );
  const distrusted = withTicketLosses(withEscalations(observation, written), written.ticketDependencies);
  for (const accident of accidentsIn(written)) problems.push(accident);

  // A leading spread would give each cluster a shape of its own (kernel/objects.ts), and every stage reads it.
  return { problems, ...state, ...written, locations, distrusted, recheckAtEpochSeconds };
}

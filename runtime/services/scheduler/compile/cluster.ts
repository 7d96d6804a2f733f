// The cluster as the planner sees it: the observed state, and the constraints lowered to relations between resources.

import type { Definition, Role } from "../define/definitions.ts";
import type { Distrust, Instance, Node, Observation, Service, Ticket } from "../observe/state.ts";

/** A change of role. */
export type Verb = "demote" | "stop" | "start" | "promote";

export function activates(verb: Verb): boolean {
  return verb === "start" || verb === "promote";
}

/** What a constraint names, after sets, tags, templates and patterns are expanded. Equal subjects are one object. */
export interface Subject {
  readonly id: string;
  readonly service: Service;
  /** The service's definition, or that of the member. */
  readonly definition: Definition;
  /** It is the whole service, not a member or a single instance of it. */
  readonly whole: boolean;
  /** The primitive by whose name a constraint refers to its bundle. Such a constraint does not place the containers. */
  readonly alias?: string | undefined;
  /** The instances that it covers, by row. Rows that it does not cover are left out. */
  readonly rows: readonly (readonly Instance[])[];
}

/** Where a relation comes from. */
export interface Origin {
  readonly constraint: string;
  /** The rule or resource set inside it. */
  readonly element?: string | undefined;
}

export interface Location {
  readonly subject: Subject;
  /** Absent if it holds for every role. Started and Unpromoted count as every role. */
  readonly role?: Role | undefined;
  /** Only the nodes that it applies to, in the order of `Node.index`. */
  readonly scores: ReadonlyMap<Node, number>;
  readonly discovery: "always" | "never" | "exclusive";
  readonly origin: Origin;
  /** When a date in its rule next changes the result. */
  readonly changesAtEpochSeconds?: number | undefined;
}

export interface Colocation {
  readonly dependent: Subject;
  readonly primary: Subject;
  readonly dependentRole?: Role | undefined;
  readonly primaryRole?: Role | undefined;
  readonly score: number;
  /** The node attribute that must be equal; #uname by default. */
  readonly attribute: string;
  /** An active primary may be moved for the dependent's sake. */
  readonly influence: boolean;
  readonly origin: Origin;
}

/** One side of an ordering, such as "start db". */
export interface Event {
  readonly subject: Subject;
  readonly verb: Verb;
}

/** A symmetrical constraint yields two orderings. */
export interface Ordering {
  /** More than one only for a set with require-all=false. */
  readonly first: readonly Event[];
  readonly then: Event;
  readonly kind: "mandatory" | "optional" | "serialize";
  /**
   * How many of `first` suffice (clone-min, require-all=false). Each copy of a clone counts. Absent if all are needed.
   */
  readonly minimum?: number | undefined;
  /** as-written or inverse: one half of a symmetrical constraint. one-way: symmetrical=false. */
  readonly direction: "as-written" | "inverse" | "one-way";
  readonly origin: Origin;
}

export interface TicketDependency {
  readonly subject: Subject;
  readonly role?: Role | undefined;
  readonly ticket: Ticket;
  readonly lossPolicy: "stop" | "demote" | "fence" | "freeze";
  readonly origin: Origin;
}

/** The relations come from constraints only. What groups, clones and bundles imply is read from their rows. */
export interface Cluster extends Observation {
  readonly locations: readonly Location[];
  readonly colocations: readonly Colocation[];
  readonly orderings: readonly Ordering[];
  readonly ticketDependencies: readonly TicketDependency[];
  /** Every node that has to be fenced: those that observe/ has found, and those that a constraint adds. */
  readonly distrusted: ReadonlyMap<Node, Distrust>;
}

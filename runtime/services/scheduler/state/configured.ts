// Types for unpacked configuration: operations, groups, tickets.

import type { Element } from "../../../kernel/cib/element.ts";
import type { Role } from "./kinds.ts";

export interface OperationConfig {
  readonly element: Element;
  readonly id: string | undefined;
  readonly name: string | undefined;
  readonly intervalMs: number;
  readonly role: string | undefined;
  readonly enabled: boolean;
}

export interface GroupData {
  readonly ordered: boolean;
  readonly colocated: boolean;
}

export interface Ticket {
  readonly id: string;
  granted: boolean;
  standby: boolean;
  lastGranted: number;
}

export interface TicketConstraint {
  readonly id: string | undefined;
  readonly ticket: Ticket;
  readonly role: Role;
  readonly lossPolicy: "stop" | "demote" | "fence" | "freeze";
}

/** A rule of a location constraint, or a set of another constraint. */
export interface PartOfConstraint {
  readonly constraint: string;
  /** For a rule; absent if none of its dates lies ahead. */
  readonly changesInSeconds?: number;
  /** The node attributes that a rule reads. */
  readonly attributes: readonly string[];
}

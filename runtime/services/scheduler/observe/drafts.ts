// The observation while it is being assembled: writable forms of the types in state.ts. Only this stage sees them.

import type { Element } from "../../../kernel/cib/element.ts";
import type { Entry } from "../../../model/history/entries.ts";
import type { Definitions } from "../define/definitions.ts";
import { factOn } from "./queries.ts";
import type { Distrust, Fact, Failure, Instance, Migration, Node, Observation, Row, Service } from "./state.ts";

type Writable<T> = { -readonly [Key in keyof T]: T[Key] };

export type NodeDraft = Writable<Node>;

export interface FactDraft extends Writable<Fact> {
  readonly node: NodeDraft;
}

export interface InstanceDraft extends Writable<Instance> {
  readonly service: ServiceDraft;
  readonly facts: FactDraft[];
  readonly migrations: Migration[];
}

export interface RowDraft extends Row {
  readonly instances: InstanceDraft[];
}

export interface ServiceDraft extends Service {
  readonly rows: RowDraft[];
}

/** A resource's history on one node. */
export interface History {
  readonly id: string;
  readonly node: NodeDraft;
  /** Absent if the node has only a fail count. */
  readonly element: Element | undefined;
  readonly entries: readonly Entry[];
}

/** What the readers of nodes and histories collect for the `Observation`. */
export interface ObservationDraft {
  readonly definitions: Definitions;
  readonly distrusted: Map<Node, Distrust>;
  readonly failures: Observation["failures"][number][];
  recheckAtEpochSeconds: number | undefined;
}

/** Marks the node as one that has to be fenced. If it is marked already, it keeps the first reason. */
export function distrust(draft: ObservationDraft, node: Node, reason: Distrust): void {
  if (!draft.distrusted.has(node)) draft.distrusted.set(node, reason);
}

/** Asks for a new plan at this time, unless that has passed or an earlier one is asked for. */
export function recheckAt(draft: ObservationDraft, epochSeconds: number): void {
  if (epochSeconds <= draft.definitions.nowEpochSeconds) return;
  draft.recheckAtEpochSeconds = Math.min(epochSeconds, draft.recheckAtEpochSeconds ?? epochSeconds);
}

export function failureOf({ operation, intervalMs, result, status, element }: Entry): Failure {
  return { operation, intervalMs, result, status, entry: element };
}

export function isActive({ role }: Pick<Fact, "role">): boolean {
  return role !== "Stopped";
}

/** The instance's fact on a node, which is added if the node has no history of it. */
export function ensureFact(instance: InstanceDraft, node: NodeDraft, historyId: string): FactDraft {
  const known = factOn(instance, node);
  if (known !== undefined) return known;

  const fact: FactDraft = { node, historyId, role: "Stopped", known: false, monitors: [], failures: [], failCount: 0 };
  instance.facts.push(fact);
  return fact;
}

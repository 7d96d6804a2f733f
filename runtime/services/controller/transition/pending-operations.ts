// Dispatched operations without a result. They outlive their transition, and block only related actions of the next one.

import { earliest } from "../../../kernel/machine.ts";
import type { Incarnation, NodeId } from "../../../kernel/membership/view.ts";
import type { Operation, OperationResult } from "../../messages.ts";
import type { GraphAction, TransitionGraph } from "../../transition.ts";
import type { Related } from "../planning/related.ts";
import { sameOperation } from "./operations.ts";

/** Concurrent operations per member when batch-limit is 0. */
const OPERATIONS_PER_NODE = 32;

/** A safety net: the node enforces each operation's own timeout. */
const INHERITED_PATIENCE_MS = 3_600_000;
/** The transition number of operations inherited from another coordinator. */
const NO_TRANSITION = -1;

export interface Flight {
  readonly operation: Operation;
  readonly node: NodeId;
  readonly incarnation: Incarnation;
  readonly sinceMs: number;
  readonly deadlineMs: number;
  /** The transition and action that the result confirms. */
  transition: number;
  actionId: number;
  /** Sent in this view, or reported by its node in this view. */
  confirmed: boolean;
  /** The transition that this operation blocks, and that must therefore not adopt it. */
  holds?: number;
}

export class Flights {
  readonly #flights = new Map<string, Flight>();

  get size(): number {
    return this.#flights.size;
  }

  /** In dispatch order. */
  get all(): readonly Flight[] {
    return [...this.#flights.values()];
  }

  add(flight: Flight): void {
    this.#flights.set(flight.operation.transitionKey, flight);
  }

  has(transitionKey: string): boolean {
    return this.#flights.has(transitionKey);
  }

  /** Requests sent in the previous view may have been lost. */
  viewChanged(): void {
    for (const flight of this.#flights.values()) flight.confirmed = false;
  }

  /** Removes and returns the operations from earlier views that the node does not know. */
  dropUnknown(node: NodeId, known: ReadonlySet<string>): Flight[] {
    for (const flight of this.#flights.values()) {
      if (flight.node === node && known.has(flight.operation.transitionKey)) flight.confirmed = true;
    }
    return this.#drop((flight) => flight.node === node && !flight.confirmed);
  }

  take(transitionKey: string, node: NodeId): Flight | undefined {
    const flight = this.#flights.get(transitionKey);
    if (flight?.node !== node) return undefined;
    this.#flights.delete(transitionKey);
    return flight;
  }

  on(node: NodeId, resource: string): Flight | undefined {
    for (const flight of this.#flights.values()) {
      if (flight.node === node && flight.operation.resource.id === resource) return flight;
    }
    return undefined;
  }

  /** An equivalent pending operation. */
  same(node: NodeId, operation: Operation): Flight | undefined {
    for (const flight of this.#flights.values()) {
      if (flight.node === node && sameOperation(flight.operation, operation)) return flight;
    }
    return undefined;
  }

  /** Removes and returns the operations of departed incarnations. */
  dropLost(incarnationOf: (id: NodeId) => Incarnation | undefined): Flight[] {
    return this.#drop((flight) => incarnationOf(flight.node) !== flight.incarnation);
  }

  /** Removes and returns overdue operations. */
  dropLate(nowMs: number): Flight[] {
    return this.#drop((flight) => flight.deadlineMs <= nowMs);
  }

  clear(): void {
    this.#flights.clear();
  }

  deadlineMs(): number | undefined {
    let first: number | undefined;
    for (const flight of this.#flights.values()) first = earliest(first, flight.deadlineMs);
    return first;
  }

  /** The resource sets with a pending operation of another transition. */
  setsOfOthers(transition: number, related: Related): Set<string> {
    const sets = new Set<string>();
    for (const flight of this.#flights.values()) {
      if (flight.transition !== transition) sets.add(related.setOf(flight.operation.resource.id));
    }
    return sets;
  }

  /** Makes related operations of other transitions block this one. Returns false if there are none. */
  hold(transition: number, resource: string, related: Related): boolean {
    const set = related.setOf(resource);
    const others = this.all.filter(
      (one) => one.transition !== transition && related.setOf(one.operation.resource.id) === set,
    );
    for (const flight of others) flight.holds = transition;
    return others.length > 0;
  }

  /** Enforces batch-limit. */
  isFull({ batchLimit }: TransitionGraph, members: number): boolean {
    return this.size >= (batchLimit > 0 ? batchLimit : OPERATIONS_PER_NODE * members);
  }

  /** Enforces migration-limit. */
  hasMigrations({ migrationLimit }: TransitionGraph, action: GraphAction, node: NodeId): boolean {
    if (migrationLimit === undefined || migrationLimit < 0 || !action.operation.startsWith("migrate_")) return false;
    const migrations = this.all.filter(
      (flight) => flight.node === node && flight.operation.action.startsWith("migrate_"),
    );
    return migrations.length >= migrationLimit;
  }

  othersOn(transition: number, node: NodeId): boolean {
    return this.all.some((flight) => flight.transition !== transition && flight.node === node);
  }

  #drop(which: (flight: Flight) => boolean): Flight[] {
    // A plain loop, because this runs after every step.
    const dropped: Flight[] = [];
    for (const flight of this.#flights.values()) if (which(flight)) dropped.push(flight);
    for (const flight of dropped) this.#flights.delete(flight.operation.transitionKey);
    return dropped;
  }
}

export function inheritedFlight(operation: Operation, node: NodeId, incarnation: Incarnation, nowMs: number): Flight {
  const deadlineMs = nowMs + operation.startDelayMs + operation.timeoutMs + INHERITED_PATIENCE_MS;
  const whose = { transition: NO_TRANSITION, actionId: NO_TRANSITION };
  return { operation, node, incarnation, sinceMs: nowMs, deadlineMs, ...whose, confirmed: true };
}

/** The timeout result for an operation that was never reported. */
export function lateResult(
  { operation, node, incarnation, sinceMs }: Flight,
  name: string,
  callId: number,
  { nowMs, epochMs }: { readonly nowMs: number; readonly epochMs: number },
): OperationResult {
  const reason = `${name} has not reported a result in time`;
  const execTimeMs = nowMs - sinceMs;
  const times = { startedEpochMs: Math.max(0, epochMs - execTimeMs), execTimeMs, queueTimeMs: 0 };
  return { operation, node, incarnation, callId, rc: 1, status: "timeout", reason, ...times };
}

// Operations that were given to a node and have no result yet. They outlive the transition that asked for them: a new plan is made at
// once, and only what has to do with such an operation waits for it.

import { earliest } from "../../../kernel/machine.ts";
import type { Incarnation, NodeId } from "../../../kernel/membership/view.ts";
import type { Operation, OperationResult } from "../../messages.ts";
import type { GraphAction, TransitionGraph } from "../../transition.ts";
import type { Related } from "../planning/related.ts";
import { sameOperation } from "./operations.ts";

/** Operations in flight at once when batch-limit is 0 (no limit given), for each member. */
const OPERATIONS_PER_NODE = 32;

/** A node ends each operation at its own deadline and reports it; this only bounds what a fault there could hold up. */
const INHERITED_PATIENCE_MS = 3_600_000;
/** The transition to which what was inherited belongs: none of this coordinator's. */
const NO_TRANSITION = -1;

export interface Flight {
  readonly operation: Operation;
  readonly node: NodeId;
  readonly incarnation: Incarnation;
  readonly sinceMs: number;
  /** Without a result by then it counts as failed. */
  readonly deadlineMs: number;
  /** The transition, and the action in it, that the result counts for. */
  transition: number;
  actionId: number;
  /** Sent in this view, or its node has said in this view that it knows of it. */
  confirmed: boolean;
  /** This transition must not take it over: it is what keeps that plan from acting on a result that it does not know. */
  holds?: number;
}

/** All operations in flight. */
export class Flights {
  readonly #flights = new Map<string, Flight>();

  get size(): number {
    return this.#flights.size;
  }

  /** In the order in which they were sent. */
  get all(): readonly Flight[] {
    return [...this.#flights.values()];
  }

  add(flight: Flight): void {
    this.#flights.set(flight.operation.transitionKey, flight);
  }

  has(transitionKey: string): boolean {
    return this.#flights.has(transitionKey);
  }

  /** Another view: what was on its way when the one before ended may have been lost. */
  viewChanged(): void {
    for (const flight of this.#flights.values()) flight.confirmed = false;
  }

  /** A node has said what it knows of: drops the rest of what was sent there before this view; returns it. */
  dropUnknown(node: NodeId, known: ReadonlySet<string>): Flight[] {
    for (const flight of this.#flights.values()) {
      if (flight.node === node && known.has(flight.operation.transitionKey)) flight.confirmed = true;
    }
    return this.#drop((flight) => flight.node === node && !flight.confirmed);
  }

  /** Takes out the operation that a result is about. */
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

  /** One that does already what is wanted now. */
  same(node: NodeId, operation: Operation): Flight | undefined {
    for (const flight of this.#flights.values()) {
      if (flight.node === node && sameOperation(flight.operation, operation)) return flight;
    }
    return undefined;
  }

  /** Drops what was given to lives that are gone; returns it. */
  dropLost(incarnationOf: (id: NodeId) => Incarnation | undefined): Flight[] {
    return this.#drop((flight) => incarnationOf(flight.node) !== flight.incarnation);
  }

  /** Drops what should have had a result by now; returns it. */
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

  /** The sets of related resources in which an operation of another transition than this one is in flight. */
  setsOfOthers(transition: number, related: Related): Set<string> {
    const sets = new Set<string>();
    for (const flight of this.#flights.values()) {
      if (flight.transition !== transition) sets.add(related.setOf(flight.operation.resource.id));
    }
    return sets;
  }

  /** What other transitions have in flight for related resources holds this one until it ends. False when there is nothing. */
  hold(transition: number, resource: string, related: Related): boolean {
    const set = related.setOf(resource);
    const others = this.all.filter(
      (one) => one.transition !== transition && related.setOf(one.operation.resource.id) === set,
    );
    for (const flight of others) flight.holds = transition;
    return others.length > 0;
  }

  /** As many as may be at once. */
  isFull({ batchLimit }: TransitionGraph, members: number): boolean {
    return this.size >= (batchLimit > 0 ? batchLimit : OPERATIONS_PER_NODE * members);
  }

  /** As many migrations as may be at once on that node, if it is one. */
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
    // Asked after each step, and nearly always of nothing or in vain.
    const dropped: Flight[] = [];
    for (const flight of this.#flights.values()) if (which(flight)) dropped.push(flight);
    for (const flight of dropped) this.#flights.delete(flight.operation.transitionKey);
    return dropped;
  }
}

/** An operation that another coordinator has asked for. */
export function inheritedFlight(operation: Operation, node: NodeId, incarnation: Incarnation, nowMs: number): Flight {
  const deadlineMs = nowMs + operation.startDelayMs + operation.timeoutMs + INHERITED_PATIENCE_MS;
  const whose = { transition: NO_TRANSITION, actionId: NO_TRANSITION };
  return { operation, node, incarnation, sinceMs: nowMs, deadlineMs, ...whose, confirmed: true };
}

/** What counts as the result of an operation of which none has come. */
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

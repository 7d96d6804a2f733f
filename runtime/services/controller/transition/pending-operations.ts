// The operations that were dispatched and have no result yet. They outlive their transition, and block only the actions
// of the next one that are on related resources.

import { earliest } from "../../../kernel/machine.ts";
import type { Incarnation } from "../../../kernel/membership/view.ts";
import { isProbeOperation, type NodeKey, type Operation, type OperationResult } from "../../operation.ts";
import { EPOCH_META } from "../../remote/messages.ts";
import type { GraphAction, TransitionGraph } from "../../transition.ts";
import type { Related } from "../planning/related.ts";
import { sameOperation } from "./operations.ts";

/** Concurrent operations per member when batch-limit is 0. */
export const OPERATIONS_PER_NODE = 32;

/** How long past its timeout an operation is awaited. This is a safety net, because the node enforces the timeout. */
export const GRACE_MS = 3_600_000;
/** The transition number of operations inherited from another coordinator. */
const NO_TRANSITION = -1;

export interface PendingOperation {
  readonly operation: Operation;
  readonly node: NodeKey;
  readonly incarnation: Incarnation;
  readonly sinceMs: number;
  deadlineMs: number;
  /** The transition and action that the result confirms. */
  transition: number;
  actionId: number;
  /** Sent in this view, or reported by its node in this view. */
  confirmed: boolean;
  /**
   * The number of a later transition that waits for this operation to end, and so must not adopt it (take its result
   * for that of an identical action).
   */
  holds?: number;
  /** Its node was told in this view to abort it. */
  isAborted?: boolean;
}

export class PendingOperations {
  readonly #pending = new Map<string, PendingOperation>();
  /** The remote nodes that are silent or slow to attach. remote/ownership.ts maintains this. */
  readonly unresponsive = new Set<string>();

  get size(): number {
    return this.#pending.size;
  }

  /** The operations that do not wait for an unresponsive node. Only they count against the limits. */
  get progressing(): readonly PendingOperation[] {
    const unresponsive: ReadonlySet<NodeKey> = this.unresponsive;
    // An operation with an epoch starts or migrates a connection, whose id is the name of the remote node.
    const targetOf = ({ node, operation: { meta, resource } }: PendingOperation) =>
      EPOCH_META in meta ? resource.id : node;
    return this.all.filter((pending) => !unresponsive.has(targetOf(pending)));
  }

  /** In dispatch order. */
  get all(): readonly PendingOperation[] {
    return [...this.#pending.values()];
  }

  add(pending: PendingOperation): void {
    this.#pending.set(pending.operation.transitionKey, pending);
  }

  has(transitionKey: string): boolean {
    return this.#pending.has(transitionKey);
  }

  /**
   * Extends the wait for an operation that has ended, but whose result is withheld for a commit. A slow commit must not
   * turn a successful stop into a timeout, and so into a fence.
   */
  extendDeadline(transitionKey: string): void {
    const pending = this.#pending.get(transitionKey);
    if (pending !== undefined) pending.deadlineMs += GRACE_MS;
  }

  /** Marks all operations as unconfirmed, because requests that were sent in the previous view may have been lost. */
  viewChanged(): void {
    for (const pending of this.#pending.values()) Object.assign(pending, { confirmed: false, isAborted: false });
  }

  /** Removes and returns the operations from earlier views that the node does not know. */
  dropUnknown(node: NodeKey, known: ReadonlySet<string>): PendingOperation[] {
    for (const pending of this.#pending.values()) {
      if (pending.node === node && known.has(pending.operation.transitionKey)) pending.confirmed = true;
    }
    return this.#drop((pending) => pending.node === node && !pending.confirmed);
  }

  take(transitionKey: string, node: NodeKey): PendingOperation | undefined {
    const pending = this.#pending.get(transitionKey);
    if (pending?.node !== node) return undefined;
    this.#pending.delete(transitionKey);
    return pending;
  }

  on(node: NodeKey, resource: string): PendingOperation | undefined {
    for (const pending of this.#pending.values()) {
      if (pending.node === node && pending.operation.resource.id === resource) return pending;
    }
    return undefined;
  }

  /** An equivalent pending operation. */
  same(node: NodeKey, operation: Operation): PendingOperation | undefined {
    for (const pending of this.#pending.values()) {
      if (pending.node === node && sameOperation(pending.operation, operation)) return pending;
    }
    return undefined;
  }

  /** Removes and returns the operations of departed incarnations. */
  dropLost(incarnationOf: (id: NodeKey) => Incarnation | undefined): PendingOperation[] {
    return this.#drop((pending) => incarnationOf(pending.node) !== pending.incarnation);
  }

  /** Removes and returns overdue operations. */
  dropLate(nowMs: number): PendingOperation[] {
    return this.#drop((pending) => pending.deadlineMs <= nowMs);
  }

  clear(): void {
    this.#pending.clear();
  }

  deadlineMs(): number | undefined {
    let first: number | undefined;
    for (const pending of this.#pending.values()) first = earliest(first, pending.deadlineMs);
    return first;
  }

  /** The resource sets with a pending operation of another transition. */
  setsOfOthers(transition: number, related: Related): Set<string> {
    const sets = new Set<string>();
    for (const pending of this.#pending.values()) {
      if (pending.transition !== transition) sets.add(related.setOf(pending.operation.resource.id));
    }
    return sets;
  }

  /** The resources that other transitions are starting. */
  startedByOthers(transition: number): string[] {
    const resources: string[] = [];
    for (const { transition: owner, operation } of this.#pending.values()) {
      const isStart = operation.action === "start" || operation.action === "migrate_from";
      if (isStart && owner !== transition) resources.push(operation.resource.id);
    }
    return resources;
  }

  /** Makes related operations of other transitions block this one. Returns false if there are none. */
  hold(transition: number, resource: string, related: Related): boolean {
    const set = related.setOf(resource);
    const others = this.all.filter(
      (one) => one.transition !== transition && related.setOf(one.operation.resource.id) === set,
    );
    for (const pending of others) pending.holds = transition;
    return others.length > 0;
  }

  /** Enforces batch-limit. */
  isFull({ batchLimit }: TransitionGraph, members: number): boolean {
    const limit = batchLimit > 0 ? batchLimit : OPERATIONS_PER_NODE * members;
    return this.size >= limit && (this.unresponsive.size === 0 || this.progressing.length >= limit);
  }

  /** Enforces migration-limit. */
  atMigrationLimit({ migrationLimit }: TransitionGraph, action: GraphAction, node: NodeKey): boolean {
    if (migrationLimit === undefined || migrationLimit < 0 || !action.operation.startsWith("migrate_")) return false;
    const migrations = this.progressing.filter(
      (pending) => pending.node === node && pending.operation.action.startsWith("migrate_"),
    );
    return migrations.length >= migrationLimit;
  }

  isProbing(node: NodeKey): boolean {
    return this.all.some((pending) => pending.node === node && isProbeOperation(pending.operation));
  }

  migratesTo(name: string): boolean {
    return this.all.some(
      ({ operation: { action, meta } }) => action === "migrate_to" && meta["migrate_target"] === name,
    );
  }

  /** Whether an operation of another transition is pending on the node. */
  othersOn(transition: number, node: NodeKey): boolean {
    return this.all.some((pending) => pending.transition !== transition && pending.node === node);
  }

  #drop(which: (pending: PendingOperation) => boolean): PendingOperation[] {
    // A plain loop, because this runs after every step.
    const dropped: PendingOperation[] = [];
    for (const pending of this.#pending.values()) if (which(pending)) dropped.push(pending);
    for (const pending of dropped) this.#pending.delete(pending.operation.transitionKey);
    return dropped;
  }
}

/** A pending operation that belongs to no transition of this coordinator. */
export function inheritedOperation(
  operation: Operation,
  node: NodeKey,
  incarnation: Incarnation,
  nowMs: number,
): PendingOperation {
  const deadlineMs = nowMs + operation.startDelayMs + operation.timeoutMs + GRACE_MS;
  const owner = { transition: NO_TRANSITION, actionId: NO_TRANSITION };
  return { operation, node, incarnation, sinceMs: nowMs, deadlineMs, ...owner, confirmed: true };
}

/** The timeout result for an operation that was never reported. */
export function lateResult(
  { operation, node, incarnation, sinceMs }: PendingOperation,
  name: string,
  callId: number,
  { nowMs, epochMs }: { readonly nowMs: number; readonly epochMs: number },
): OperationResult {
  const reason = `${name} has not reported a result in time`;
  const execTimeMs = nowMs - sinceMs;
  const times = { startedEpochMs: Math.max(0, epochMs - execTimeMs), execTimeMs, queueTimeMs: 0 };
  return { operation, node, incarnation, callId, rc: 1, status: "timeout", reason, ...times };
}

// The executor's per-resource state.

import type { Element } from "../../kernel/cib/element.ts";
import { compareText } from "../../model/values/text.ts";
import type { ParameterNotes } from "../calls.ts";
import type { Operation } from "../operation.ts";
import type { ExitStatus } from "./ocf.ts";
import type { Next, Observation, OperationRun } from "./run.ts";

/** How long the next operation waits for an aborted call to return. */
export const ABORT_GRACE_MS = 5000;
/** The most operations that may wait in the queue of one resource. */
export const MAX_QUEUED = 64;

interface QueuedOperation {
  readonly operation: Operation;
  readonly arrivedMs: number;
  readonly recurring: boolean;
}

/** A recurring monitor, or a probe that is repeated until it can tell. */
export interface Recurring {
  readonly operation: Operation;
  /** When the next run is due. The timetable sets it, and `isRecheck` too. */
  dueMs: number;
  /** The last result. Undefined before the first. */
  last: ExitStatus | undefined;
  /** The last result was assumed, because the monitor could not tell (unknown-states.ts). */
  wasAssumed?: boolean;
  /** The next run was moved forward, on the agent's request or for an event. */
  isRecheck?: boolean;
}

/** An operation in progress: in a call, in a backoff, or held. */
export interface Running {
  readonly run: OperationRun;
  readonly queued: QueuedOperation;
  callId: number | undefined;
  pauseUntilMs: number | undefined;
  /** The call that waits for the permission to activate resources. */
  held: Next | undefined;
  /** The result is assumed, because the monitor could not tell. */
  isAssumed?: boolean;
}

export interface ResourceState {
  readonly id: string;
  readonly queue: QueuedOperation[];
  running: Running | undefined;
  /** An outstanding call outside the running operation: an aborted one, or an operator's request. */
  otherCall: { readonly id: number; readonly untilMs: number } | undefined;
  readonly recurring: Map<string, Recurring>;
  /** The agent wants its next recurring monitor by then. */
  recheckAtMs: number | undefined;
  /** An event, such as the exit of a daemon, calls for the next recurring monitor by then. */
  eventAtMs: number | undefined;
  /** The operation that began last. */
  latest: Operation | undefined;
  /** The state that the last result has proved, until an action or maintenance invalidates it. */
  observed: Observation | undefined;
  /** Since when the monitor has been unable to tell the state, without a break. */
  unknownSinceMs: number | undefined;
  /** When an operator last declared that the resource does not run here. */
  releasedMs?: number;
  promoted: boolean;
  /** The resource may be running here. */
  active: boolean;
  /** The resource is unmanaged, or was until recently: no operation other than a notification has ended since. */
  wasUnmanaged: boolean;
  history: Element | undefined;
  notes: ParameterNotes | undefined;
}

export function newResourceState(id: string): ResourceState {
  return {
    id,
    queue: [],
    running: undefined,
    otherCall: undefined,
    recurring: new Map(),
    recheckAtMs: undefined,
    eventAtMs: undefined,
    latest: undefined,
    observed: undefined,
    unknownSinceMs: undefined,
    promoted: false,
    active: false,
    wasUnmanaged: false,
    history: undefined,
    notes: undefined,
  };
}

export function isIdle({ running, queue, otherCall }: ResourceState): boolean {
  return running === undefined && queue.length === 0 && otherCall === undefined;
}

/** The operations without a result. For a recurring one, only the first result counts. */
export function withoutResult(resources: Iterable<ResourceState>): readonly Operation[] {
  const operations: Operation[] = [];
  for (const { running, queue, recurring } of [...resources].sort((a, b) => compareText(a.id, b.id))) {
    for (const queued of running === undefined ? queue : [running.queued, ...queue]) {
      if (!queued.recurring) operations.push(queued.operation);
    }
    for (const { operation, last } of recurring.values()) if (last === undefined) operations.push(operation);
  }
  return operations;
}

/** Removes the queued runs of one recurring operation, or of all. */
export function dropQueuedRecurring(state: ResourceState, operationKey?: string): void {
  for (let at = state.queue.length - 1; at >= 0; at--) {
    const queued = state.queue[at];
    if (queued?.recurring !== true) continue;
    if (operationKey === undefined || queued.operation.operationKey === operationKey) state.queue.splice(at, 1);
  }
}

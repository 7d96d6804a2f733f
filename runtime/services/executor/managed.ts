// What the executor keeps of one resource on its node: what runs, what waits, what is watched, what is known.

import type { Element } from "../../kernel/cib/element.ts";
import { compareText } from "../../model/values/text.ts";
import type { ParameterNotes } from "../calls.ts";
import type { Operation } from "../messages.ts";
import type { Ending } from "./ocf.ts";
import type { Next, Run, Seen } from "./run.ts";

/** How long the next operation of a resource waits for a call that was aborted to come back. */
export const ABORT_GRACE_MS = 5000;

interface Waiting {
  readonly operation: Operation;
  readonly arrivedMs: number;
  readonly recurring: boolean;
}

export interface Recurring {
  readonly operation: Operation;
  /** Set by the timetable. */
  dueMs: number;
  last: Ending | undefined;
  /** Set by the timetable: the agent has asked for this time. */
  isRecheck?: boolean;
}

/** An operation that is being carried out: a call is out, a pause is on, or it may not go on yet. */
interface Running {
  readonly run: Run;
  readonly waiting: Waiting;
  callId: number | undefined;
  pauseUntilMs: number | undefined;
  held: Next | undefined;
}

/** Everything about one resource on this node. */
export interface Managed {
  readonly id: string;
  readonly queue: Waiting[];
  running: Running | undefined;
  /** A call that is no step of a running operation and has not come back: one that was aborted, or an operator's request. */
  awaited: { readonly id: number; readonly untilMs: number } | undefined;
  readonly recurring: Map<string, Recurring>;
  /** The agent wants its next recurring monitor by then. */
  recheckAtMs: number | undefined;
  /** The operation that began last. */
  latest: Operation | undefined;
  seen: Seen | undefined;
  promoted: boolean;
  /** It runs here, or may. */
  active: boolean;
  history: Element | undefined;
  /** What its agent has last said of its parameters. */
  notes: ParameterNotes | undefined;
}

/** A resource of which nothing is known yet. */
export function newManaged(id: string): Managed {
  return {
    id,
    queue: [],
    running: undefined,
    awaited: undefined,
    recurring: new Map(),
    recheckAtMs: undefined,
    latest: undefined,
    seen: undefined,
    promoted: false,
    active: false,
    history: undefined,
    notes: undefined,
  };
}

/** No call is out, and no operation waits. */
export function isIdle({ running, queue, awaited }: Managed): boolean {
  return running === undefined && queue.length === 0 && awaited === undefined;
}

/** The operations that have no result yet; of a recurring one the first counts: later ones nobody waits for. */
export function withoutResult(resources: Iterable<Managed>): readonly Operation[] {
  const operations: Operation[] = [];
  for (const { running, queue, recurring } of [...resources].sort((a, b) => compareText(a.id, b.id))) {
    for (const waiting of running === undefined ? queue : [running.waiting, ...queue]) {
      if (!waiting.recurring) operations.push(waiting.operation);
    }
    for (const { operation, last } of recurring.values()) if (last === undefined) operations.push(operation);
  }
  return operations;
}

/** Takes runs of recurring operations that have not begun out of the queue: of one operation, or of all. */
export function dropQueuedRecurring(managed: Managed, operationKey?: string): void {
  for (let at = managed.queue.length - 1; at >= 0; at--) {
    const waiting = managed.queue[at];
    if (waiting?.recurring !== true) continue;
    if (operationKey === undefined || waiting.operation.operationKey === operationKey) managed.queue.splice(at, 1);
  }
}

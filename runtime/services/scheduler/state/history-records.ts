// Types for the operation history, fail counts and digests.

import type { Element } from "../../../kernel/cib/element.ts";

/** A parsed lrm_rsc_op. */
export interface HistoryOperation {
  readonly element: Element;
  readonly id: string;
  readonly task: string;
  readonly intervalMs: number;
  readonly callId: number;
  /** op-status and rc-code; undefined if malformed. */
  readonly status: number | undefined;
  readonly result: number | undefined;
  /** The expected result; -1 if not recorded. */
  readonly expected: number;
  readonly transitionKey: string | undefined;
  /** last-rc-change, in epoch seconds. */
  readonly changedAt: number | undefined;
  /** The operation is to run again because its failure expired. */
  rescheduled: boolean;
}

/** A parsed lrm_resource. */
export interface HistoryResource {
  readonly element: Element;
  readonly id: string;
  /** In document order. */
  readonly operations: readonly HistoryOperation[];
  /** Oldest first, as far as the order is known. */
  sorted: readonly HistoryOperation[];
}

export interface FailureCount {
  readonly count: number;
  /** Epoch seconds, 0 when not recorded. */
  readonly lastFailure: number;
}

/** An operation's parameter digests, and the result of comparing them with the history. */
export interface OperationDigests {
  /** Computed lazily, because most are never compared. */
  parameters(): ReadonlyMap<string, string>;
  all(): string;
  secure(): string | undefined;
  restart(): string | undefined;
  verdict: "match" | "mismatch" | "restart" | "unknown";
}

export interface ParameterChange {
  readonly operation: HistoryOperation;
  readonly digests: OperationDigests;
}

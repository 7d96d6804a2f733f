// Operations on resources, their results, and what an agent can tell the executor in between.

import type { Incarnation, NodeId } from "../kernel/membership/view.ts";
import type { ResourceIdentity } from "./calls.ts";

/** A member by its id, or a remote node by its name. As text, it is the id of the <node_state>. */
export type NodeKey = NodeId | string;

export interface Operation {
  /** Pacemaker's transition key: `ACTION:TRANSITION:TARGET_RC:UUID`; also the operation's identity. */
  readonly transitionKey: string;
  /** RESOURCE_ACTION_INTERVALMS. */
  readonly operationKey: string;
  readonly resource: ResourceIdentity;
  /** start, stop, monitor, promote, demote, notify, reload-agent, migrate_to, migrate_from. */
  readonly action: string;
  readonly intervalMs: number;
  readonly timeoutMs: number;
  /** Delay before the first run of a recurring operation (start-delay, interval-origin). */
  readonly startDelayMs: number;
  readonly parameters: Readonly<Record<string, string>>;
  readonly meta: Readonly<Record<string, string>>;
}

/** A subset of Pacemaker's op-status. `cancelled` operations never started and leave no history. */
export type OperationStatus = "done" | "cancelled" | "timeout" | "error" | "not-installed";

/** A recurring operation reports one whenever its result changes. */
export interface OperationResult {
  readonly operation: Operation;
  readonly node: NodeKey;
  /** For a remote node, the epoch of its owner. */
  readonly incarnation: Incarnation;
  /** Counts the results of this incarnation. */
  readonly callId: number;
  /** OCF exit code: 0 ok, 7 not running, 8 running promoted, 9 failed promoted, 1 to 6 errors. */
  readonly rc: number;
  readonly status: OperationStatus;
  readonly reason: string;
  readonly startedEpochMs: number;
  readonly execTimeMs: number;
  readonly queueTimeMs: number;
}

/** What the coordinator tells an executor. */
export type ExecutorOrder =
  | { readonly type: "operation"; readonly operation: Operation }
  | {
      readonly type: "operation-cancel";
      readonly transitionKey: string;
      readonly resource: string;
      readonly operationKey: string;
    }
  /** Acknowledges a committed result, which need not be resent. */
  | { readonly type: "operation-noted"; readonly callId: number }
  /** Clears a resource's history (cleanup), so that it is probed again. `release` also forgets its start record. */
  | { readonly type: "history-clear"; readonly resource: string; readonly release?: true };

/** An agent on this node requests its next recurring monitor within this time. */
export interface Recheck {
  readonly type: "recheck";
  readonly resource: string;
  readonly afterMs: number;
  /**
   * Something that the agent watches has changed. Such requests have their own backoff, so they need no minimum pause.
   */
  readonly isEvent?: boolean;
}

/** What the host knows about the service of a resource agent's call that is about to time out. */
export interface Diagnosis {
  readonly type: "diagnosis";
  readonly callId: number;
  readonly text: string;
}

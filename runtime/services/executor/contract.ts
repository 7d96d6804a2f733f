// Configuration, inputs and effects of the executor.

import type { Placement } from "../../../sdk/mod.ts";
import type { Tick } from "../../kernel/machine.ts";
import type { Incarnation } from "../../kernel/membership/view.ts";
import type { NodeName } from "../../model/cib/placement.ts";
import type { PluginAbort, PluginCall, PluginOutcome, ResourceIdentity } from "../calls.ts";
import type { Diagnosis, NodeKey, Operation, OperationResult, Recheck } from "../operation.ts";
import type { OperationDigest } from "./history.ts";
import type { ConfiguredRequest, RequestEffect } from "./requests.ts";

export interface ExecutorConfig {
  readonly self: NodeKey;
  readonly name: string;
  readonly incarnation: Incarnation;
  readonly digest: OperationDigest;
  readonly nextCallId: () => number;
  /** The ids of the results start above this number. The default is 0. */
  readonly lastResultId?: number;
  /** The start records that earlier incarnations have left. */
  readonly recorded?: readonly ResourceIdentity[] | undefined;
  /** The previous incarnation has crashed. */
  readonly hasCrashed?: boolean | undefined;
  /** Whether recurring monitors that are due at nearly the same time start together (timetable.ts). */
  readonly gatherMonitors?: boolean;
  /** The names of the parameters that the configuration sets for single operations of a resource (outdated.ts). */
  readonly operationParameters?: (resource: string) => ReadonlySet<string>;
  /** What an agent is told about its resource on this node (placement-meta.ts). */
  readonly placement?: (node: NodeName, resource: string) => Placement;
  /** How long the resource's monitor may be unable to tell, by the present configuration. 0 or absent: no limit. */
  readonly unknownTimeoutMs?: (resource: string) => number;
}

/** The plugins that the executor calls. It calls fence devices only to check them, for their stonith resources. */
type ExecutedKind = "resource-agent" | "fence-device";

/** The permission to start and promote resources. */
export interface Activation {
  readonly type: "activation";
  /** True in a primary view, false in any other, and undefined during view formation or without a watchdog lease. */
  readonly allowed: boolean | undefined;
  /** Why there is no lease. An operation that waits for it until its timeout fails with this reason. */
  readonly obstacle?: string;
}

export type ExecutorInput =
  | Tick
  | { readonly type: "operation"; readonly operation: Operation }
  | { readonly type: "operation-cancel"; readonly resource: string; readonly operationKey: string }
  /**
   * A cleanup. With `release`, an operator also declares that the resource does not run here. `wasUnmanaged`: a
   * maintenance has ended, perhaps that of another node.
   */
  | { readonly type: "history-clear"; readonly resource: string; readonly release?: true; readonly wasUnmanaged?: true }
  /** The coordinator acknowledges that the result with this id is committed. */
  | { readonly type: "operation-noted"; readonly callId: number }
  | { readonly type: "agent-request"; readonly request: ConfiguredRequest }
  /** The executor is about to be discarded, so its requests are refused. */
  | { readonly type: "end-requests"; readonly reason: string }
  | Recheck
  | Diagnosis
  | PluginOutcome<ExecutedKind>
  | Activation
  /** A view is established: resend all unacknowledged results. */
  | { readonly type: "report-again" }
  | { readonly type: "wall-clock"; readonly epochMs: number };

export type ExecutorEffect =
  | PluginCall<ExecutedKind>
  | PluginAbort<ExecutedKind>
  | RequestEffect
  | { readonly type: "operation-result"; readonly result: OperationResult }
  /** Follows the resent results, and lists the operations without one. */
  | { readonly type: "operations-under-way"; readonly operations: readonly Operation[] };

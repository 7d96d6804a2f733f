// Configuration, inputs and effects of the connections that a member owns.

import type { Element } from "../../kernel/cib/element.ts";
import type { Tick } from "../../kernel/machine.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import type { PluginAbort, PluginCall, PluginOutcome } from "../calls.ts";
import type { Activation, ExecutorConfig } from "../executor/contract.ts";
import type { ConfiguredRequest } from "../executor/requests.ts";
import type { RequestOutcome } from "../messages.ts";
import type { Operation, OperationResult, Recheck } from "../operation.ts";
import type { LinkEffect, LinkInput, RemoteAttribute } from "./contract.ts";
import type { RemoteOrder, RemoteReport, Session } from "./messages.ts";

export interface ConnectionsConfig
  extends Pick<
    ExecutorConfig,
    "name" | "digest" | "nextCallId" | "gatherMonitors" | "operationParameters" | "placement" | "unknownTimeoutMs"
  > {
  readonly self: NodeId;
}

export type ConnectionsInput =
  | Tick
  | LinkInput
  | RemoteOrder
  /** The member's executor calls the agent of a connection. */
  | PluginCall<"resource-agent">
  | PluginAbort<"resource-agent">
  | { readonly type: "agent-request"; readonly remote: string; readonly request: ConfiguredRequest }
  | Activation
  | { readonly type: "report-again" }
  | { readonly type: "cib"; readonly cib: Element }
  | { readonly type: "wall-clock"; readonly epochMs: number };

export type ConnectionsEffect =
  | LinkEffect
  /** For the member's executor. */
  | PluginOutcome<"resource-agent">
  | Recheck
  | { readonly type: "report"; readonly report: RemoteReport }
  | { readonly type: "operation-result"; readonly result: OperationResult }
  | { readonly type: "operations-under-way"; readonly session: Session; readonly operations: readonly Operation[] }
  | ({ readonly type: "attribute"; readonly remote: string } & RemoteAttribute)
  | { readonly type: "request-answer"; readonly requestId: string; readonly outcome: RequestOutcome };

// Wire messages between the services, and the inputs and effects of the node state machine (node.ts).

import type { Element } from "../kernel/cib/element.ts";
import type { EventCoding } from "../kernel/event-codes.ts";
import type { Tick } from "../kernel/machine.ts";
import type { ChainPosition, Incarnation, NodeId, View } from "../kernel/membership/view.ts";
import type { ChangeOutcome, ChangeRequest, KernelMessage, QuorumState, StoreRecord } from "../kernel/messages.ts";
import type { SbdSlotOrder, WatchdogOrder, WatchdogReport } from "../kernel/watchdog/types.ts";
import type { ProblemQuery, ProblemsFound } from "./alerts/problems/findings.ts";
import type { SaveProblems } from "./alerts/problems/list.ts";
import type { Assessed } from "./alerts/problems/risks.ts";
import type { PluginAbort, PluginCall, PluginOutcome, RequestVerb, ResourceIdentity } from "./calls.ts";
import type { SaveFencingMemory } from "./fencer/memory.ts";
import type { DevicesInUse } from "./fencer/types.ts";
import type { Diagnosis, OperationResult, Recheck } from "./operation.ts";
import type { LinkEffect, LinkInput } from "./remote/contract.ts";
import type { RosterHostEffect, RosterHostInput, RosterMessage, RosterRequest } from "./roster/contract.ts";
import type { Schedule } from "./scheduler/mod.ts";
import type { SaveTickets } from "./tickets/snapshot.ts";
import type { Infer } from "./wire/fields.ts";
import type { serviceMessageSchemas } from "./wire/members.ts";
import type { eventSchema, peerRequestOutcomeSchema, serviceRequestSchema } from "./wire/requests.ts";

/** The messages with node lists keep the roster's own types, which are not read-only. */
export type ServiceMessage =
  | Exclude<Infer<(typeof serviceMessageSchemas)[number]>, { type: "node-files" | "request" }>
  | RosterMessage
  | { readonly type: "request"; readonly request: CoordinatorRequest };

/** A client request other than a CIB change. Forwarded to the coordinator, or to the node whose attribute it sets. */
export type ServiceRequest = Infer<typeof serviceRequestSchema>;

/** Any request for the coordinator. Roster requests are separate, because the control API has methods for them. */
export type CoordinatorRequest = ServiceRequest | RosterRequest;

export type RequestOutcome = Infer<typeof peerRequestOutcomeSchema>;

/** A component's answer to the request of a member. */
export interface RequestAnswer {
  readonly type: "request-answer";
  readonly to: NodeId;
  readonly requestId: string;
  readonly outcome: RequestOutcome;
}

/** An operator's request for the agent of a resource on this node. Its `request-answer` comes within `timeoutMs`. */
export interface AgentRequest {
  readonly id: string;
  /** The id of a primitive. */
  readonly resource: string;
  /** For the agent on this remote node instead, whose connection this node owns. */
  readonly remote?: string;
  readonly verb: RequestVerb | "monitor" | "stop";
  /** The agent of the stray copy to stop. The verb `stop` is only for such a copy (`STRAY_STOP` in calls.ts). */
  readonly stray?: ResourceIdentity;
  readonly meta: Readonly<Record<string, string>>;
  /** Includes the wait for other calls of the resource. */
  readonly timeoutMs: number;
}

/** An agent on this node compares and swaps its shared record. A `request-answer` follows (shared-records.ts). */
export interface RecordReplacement {
  readonly type: "record-replace";
  /** Unique in the cluster. */
  readonly id: string;
  readonly resource: string;
  readonly expected: string | undefined;
  readonly value: string;
  /** The remote node on which the agent runs, if this node only relays its request. */
  readonly remote?: string;
}

/** An event for the log, `status` and the live view. */
export interface ClusterEvent extends Infer<typeof eventSchema> {}

/** An event that this node reports. */
export type OwnEvent = ClusterEvent & EventCoding;

export type Message = KernelMessage | ServiceMessage;

/** The part of the scheduler's result that the controller needs. */
export interface Plan extends Pick<Schedule, "graph" | "problems" | "rollouts"> {
  /** The computation time, if measured, for rate limiting. */
  readonly tookMs?: number;
}

/** A request to the scheduler thread. */
export interface PlanRequest {
  readonly type: "plan";
  readonly id: number;
  readonly cib: Element;
  readonly nowEpochSeconds: number;
}

/** The response to a `PlanRequest`. `plan` is undefined if the scheduler thread failed. */
export interface PlanResponse {
  readonly type: "planned";
  readonly id: number;
  readonly plan: Plan | undefined;
}

/** Wakes the idle agents of a member, because resources are about to move to it or from it. */
export interface WakeAgents {
  readonly type: "wake-agents";
  readonly node: NodeId;
  /** The resources still serve their clients. */
  readonly isPlanned: boolean;
}

/** The response to `WakeAgents`. It always comes, at the latest after a short timeout. */
export interface AgentsWoken {
  readonly type: "agents-woken";
  readonly node: NodeId;
}

/** Asks the host which services are down, for the alerts. The host might never answer. */
export interface OutageQuery {
  readonly type: "find-outages";
  readonly cib: Element;
  readonly standing: QuorumState;
  readonly epochMs: number;
}

export interface OutagesFound {
  readonly type: "outages";
  /** The CIB of the `OutageQuery`. */
  readonly cib: Element;
  /** Top-level resources, each with a reason such as "does not run" or "has no promoted instance". */
  readonly outages: readonly {
    readonly resource: string;
    readonly reason: string;
    /** It is unmanaged, in maintenance, or kept stopped with all others. Such an entry neither begins an outage nor ends one. */
    readonly isUnmanaged?: true;
  }[];
}

/** From the availability record, for the alerts: a node went down while no other was there to notice. */
export interface UnseenLoss {
  readonly type: "unseen-loss";
  readonly node: string;
  /** When the first of the present members started again. */
  readonly backEpochMs: number;
}

/** The process of this incarnation has crashed, and its unit is about to restart it. */
export interface CrashNotice {
  readonly type: "crash-notice";
  readonly node: NodeId;
  readonly incarnation: Incarnation;
}

/** What observers find out for the alerts. */
export type ForAlerts = Assessed | OutagesFound | ProblemsFound | UnseenLoss;

export type NodeInput =
  | Tick
  | ForAlerts
  | PlanResponse
  | AgentsWoken
  | { readonly type: "view"; readonly view: View; readonly detectedAfterMs: Readonly<Record<string, number>> }
  | { readonly type: "message"; readonly from: NodeId; readonly incarnation: Incarnation; readonly message: Message }
  | { readonly type: "persisted"; readonly id: number }
  | { readonly type: "persist-failed"; readonly id: number; readonly code: string; readonly text: string }
  | { readonly type: "change"; readonly request: ChangeRequest }
  | { readonly type: "request"; readonly request: CoordinatorRequest }
  | { readonly type: "agent-request"; readonly request: AgentRequest }
  | RecordReplacement
  | Recheck
  | Diagnosis
  | PluginOutcome
  /** The response to `watch`: the incarnation is silent or alive. */
  | { readonly type: "watched"; readonly node: NodeId; readonly incarnation: Incarnation; readonly heard: boolean }
  | CrashNotice
  | WatchdogReport
  | RosterHostInput
  | LinkInput
  /** `stalledMs`: how far the machine's time is behind the monotonic clock, because it excludes stalls. */
  | { readonly type: "wall-clock"; readonly epochMs: number; readonly stalledMs?: number }
  /** A local agent sets an attribute of this node, such as its promotion score; null removes it. */
  | {
      readonly type: "attribute";
      readonly name: string;
      readonly value: string | null;
      readonly dampeningMs?: number;
      /** Is added to the current value, instead of setting `value`. */
      readonly increment?: number | undefined;
    }
  /** Asks the arbiter now. */
  | { readonly type: "check-arbiter" }
  /** The operator accepts data loss (START_OVERRIDE_COMMAND). */
  | { readonly type: "start-override" }
  /** Graceful shutdown: move the resources away, leave the view, exit. */
  | { readonly type: "shutdown" };

/** A plan has begun to stop something. The scheduler can explain it from the same CIB. */
export interface DisturbingPlan {
  readonly type: "disturbing-plan";
  readonly cib: Element;
  readonly epochMs: number;
}

export type NodeEffect =
  | { readonly type: "send"; readonly to: NodeId; readonly message: Message }
  | { readonly type: "persist"; readonly id: number; readonly records: readonly StoreRecord[] }
  | { readonly type: "chain"; readonly chain: ChainPosition }
  /** Tells the network thread to evict this member. */
  | { readonly type: "exclude"; readonly node: NodeId }
  /** Asks the network thread whether this incarnation is alive. */
  | { readonly type: "watch"; readonly node: NodeId; readonly incarnation: Incarnation }
  | PluginCall
  | PluginAbort
  | DevicesInUse
  | WatchdogOrder
  | SbdSlotOrder
  | RosterHostEffect
  | LinkEffect
  | SaveTickets
  | SaveFencingMemory
  | { readonly type: "change-answer"; readonly requestId: string; readonly outcome: ChangeOutcome }
  | { readonly type: "request-answer"; readonly requestId: string; readonly outcome: RequestOutcome }
  /** For API clients and the live view. */
  | { readonly type: "cib"; readonly cib: Element }
  | { readonly type: "standing"; readonly standing: QuorumState }
  | { readonly type: "event"; readonly event: OwnEvent }
  /** For the metrics. The same result may be repeated. */
  | { readonly type: "operation-result"; readonly result: OperationResult }
  | PlanRequest
  | WakeAgents
  | DisturbingPlan
  | OutageQuery
  | ProblemQuery
  | SaveProblems
  /** Reboots the machine at once, because the others count it as off. */
  | { readonly type: "panic"; readonly text: string }
  /** Tells the network thread to leave the view; `exit` follows. */
  | { readonly type: "leave" }
  | {
      readonly type: "exit";
      readonly code: number;
      readonly text: string;
      /** Kills everything that the node has started. */
      readonly withServices?: boolean;
      /** Keeps the network thread running this long, to deliver the last messages. */
      readonly lingerMs?: number;
      /** The node was removed from the cluster, or replaced. */
      readonly isRemoved?: boolean;
    };

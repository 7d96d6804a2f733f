// What the services of the nodes say to one another over the reliable channel, and what surrounds the whole node machine
// (kernel and services) on its node: runtime/services/node.ts.

import type { Element } from "../kernel/cib/element.ts";
import type { Tick } from "../kernel/machine.ts";
import type { ChainPosition, Incarnation, NodeId, View } from "../kernel/membership/view.ts";
import type { ChangeOutcome, ChangeRequest, KernelMessage, Standing, StoreRecord } from "../kernel/messages.ts";
import type { SlotOrder, WatchdogOrder, WatchdogReport } from "../kernel/watchdog/terms.ts";
import type {
  DeviceCall,
  DeviceOutcome,
  PluginAbort,
  PluginCall,
  PluginOutcome,
  RequestVerb,
  ResourceIdentity,
} from "./calls.ts";
import type { DevicesInUse, FencerMessage } from "./fencer/terms.ts";
import type { RosterHostEffect, RosterHostInput, RosterMessage, RosterRequest } from "./roster/contract.ts";
import type { Schedule } from "./scheduler/result.ts";

/** An operation that the coordinator wants run on a node. */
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
  /** Wait this long before the first run of a recurring operation (start-delay, interval-origin). */
  readonly startDelayMs: number;
  readonly parameters: Readonly<Record<string, string>>;
  readonly meta: Readonly<Record<string, string>>;
}

/** Pacemaker's op-status values that are used here. `cancelled`: not begun, because the node is in no primary view any more; leaves no trace. */
export type OperationStatus = "done" | "cancelled" | "timeout" | "error" | "not-installed";

/** How an operation ended; for a recurring one, each time its result changes. */
export interface OperationResult {
  readonly operation: Operation;
  readonly node: NodeId;
  readonly incarnation: Incarnation;
  /** Counts the calls of this node's life. */
  readonly callId: number;
  /** OCF exit code: 0 ok, 7 not running, 8 running promoted, 9 failed promoted, 1 to 6 errors. */
  readonly rc: number;
  readonly status: OperationStatus;
  readonly reason: string;
  readonly startedEpochMs: number;
  readonly execTimeMs: number;
  readonly queueTimeMs: number;
}

/** Service to service. */
export type ServiceMessage =
  | { readonly type: "operation"; readonly operation: Operation }
  | {
      readonly type: "operation-cancel";
      readonly transitionKey: string;
      readonly resource: string;
      readonly operationKey: string;
    }
  | { readonly type: "operation-result"; readonly result: OperationResult }
  /** The coordinator has written these results to the CIB: they need not be reported again. */
  | { readonly type: "operation-noted"; readonly callId: number }
  /**
   * What a node is doing, or is to do, of what any coordinator has asked for; to the coordinator when a view was established (that of
   * this number), after the results that are reported again. What the coordinator waits for and is not among it never arrived.
   */
  | {
      readonly type: "operations-under-way";
      readonly viewNumber: number;
      /** Those that have no result yet; of a recurring one the first counts. */
      readonly operations: readonly Operation[];
    }
  /** Forget what is known of a resource here (cleanup), so that it is probed afresh. */
  | { readonly type: "history-clear"; readonly resource: string }
  /** A device call performed on another node than the coordinator. */
  | { readonly type: "device-call"; readonly call: DeviceCall }
  | { readonly type: "device-outcome"; readonly id: number; readonly outcome: DeviceOutcome }
  /** To a life that counted as off, on the word of these devices: it is to obey fence-reaction. Only to members of level 2. */
  | { readonly type: "fence-survived"; readonly incarnation: Incarnation; readonly device: string }
  /** To a life whose watchdog is to reset its machine, because that is how it is fenced. */
  | { readonly type: "reset"; readonly incarnation: Incarnation }
  | FencerMessage
  | RosterMessage
  | {
      readonly type: "attribute";
      readonly node: string;
      readonly name: string;
      readonly value: string | null;
      readonly dampeningMs: number;
    }
  | { readonly type: "request"; readonly request: CoordinatorRequest }
  | { readonly type: "request-answer"; readonly requestId: string; readonly outcome: RequestOutcome };

/** What a person or a program asks of the services, beyond a change of the CIB. Forwarded to the coordinator. */
export type ServiceRequest =
  | {
      readonly id: string;
      readonly request: "fence";
      readonly node: string;
      readonly action: "off" | "on" | "reboot";
      readonly who: string;
    }
  /** A person has seen to it that the node is off: counts like a fence. Refused for a member of the view. */
  | { readonly id: string; readonly request: "fence-confirm"; readonly node: string; readonly who: string }
  /** Forgets failures and history, so that the resource is probed again; everywhere, or on one node. */
  | {
      readonly id: string;
      readonly request: "cleanup";
      readonly resource?: string;
      readonly node?: string;
      readonly who: string;
    }
  | {
      readonly id: string;
      readonly request: "attribute";
      readonly node: string;
      readonly name: string;
      readonly value: string | null;
      readonly dampeningMs: number;
      readonly who: string;
    };

/** Changes of the roster have methods of their own in the control API. */
export type CoordinatorRequest = ServiceRequest | RosterRequest;

export type RequestOutcome =
  | { readonly outcome: "done"; readonly text: string }
  | { readonly outcome: "refused"; readonly code: string; readonly reason: string };

/** An operator's request for the agent of a resource on this node. Its `request-answer` comes within `timeoutMs`. */
export interface AgentRequest {
  readonly id: string;
  /** The id of a primitive. */
  readonly resource: string;
  readonly verb: RequestVerb;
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
}

/** An agent on this node wants its next recurring monitor after this time at the latest. */
export interface Recheck {
  readonly type: "recheck";
  readonly resource: string;
  readonly afterMs: number;
}

/** Something that happened, for the log, `status` and the live view. */
export interface ClusterEvent {
  readonly epochMs: number;
  /** view, standing, transition, operation, fence, change, disk, plugin, denied, alert, note. */
  readonly kind: string;
  readonly code: string;
  /** One sentence: what happened, to what, because of what. */
  readonly text: string;
  readonly severity: "info" | "warning" | "error";
  readonly node?: string;
  readonly resource?: string;
  readonly durationMs?: number;
}

/** Everything that goes between the main threads of two nodes. */
export type Message = KernelMessage | ServiceMessage;

/** What the coordinator needs of the scheduler's answer. */
export interface Plan extends Pick<Schedule, "graph" | "problems"> {
  /** How long it took, where that is measured: plans are not to take all the time there is. */
  readonly tookMs?: number;
}

/** Another thread is to make a plan. */
export interface PlanWish {
  readonly type: "plan";
  readonly id: number;
  readonly cib: Element;
  readonly nowEpochSeconds: number;
}

/** Its answer. Without a plan: it could not. */
export interface Planned {
  readonly type: "planned";
  readonly id: number;
  readonly plan: Plan | undefined;
}

export type NodeInput =
  | Tick
  | Planned
  | { readonly type: "view"; readonly view: View; readonly detectedAfterMs: Readonly<Record<string, number>> }
  | { readonly type: "message"; readonly from: NodeId; readonly incarnation: Incarnation; readonly message: Message }
  | { readonly type: "persisted"; readonly id: number }
  | { readonly type: "persist-failed"; readonly id: number; readonly code: string; readonly text: string }
  | { readonly type: "change"; readonly request: ChangeRequest }
  | { readonly type: "request"; readonly request: CoordinatorRequest }
  | { readonly type: "agent-request"; readonly request: AgentRequest }
  | RecordReplacement
  | Recheck
  | PluginOutcome
  /** The answer to `watch`: that life is silent; or, instead or later, it lives. */
  | { readonly type: "watched"; readonly node: NodeId; readonly incarnation: Incarnation; readonly heard: boolean }
  | WatchdogReport
  | RosterHostInput
  | { readonly type: "wall-clock"; readonly epochMs: number }
  /** An agent on this node sets (or, null, takes back) an attribute of this node: the promotion score `master-RESOURCE`. */
  | {
      readonly type: "attribute";
      readonly name: string;
      readonly value: string | null;
      readonly dampeningMs?: number;
    }
  /** The operator accepts that acknowledged changes may be missing (START_OVERRIDE_COMMAND). */
  | { readonly type: "start-override" }
  /** Stop this node gracefully: move everything away, leave the view, exit. */
  | { readonly type: "shutdown" };

/** The coordinator has made a plan that stops something: whoever wants to know why can ask the scheduler, with the same CIB. */
export interface DisturbingPlan {
  readonly type: "disturbing-plan";
  readonly cib: Element;
  readonly epochMs: number;
}

export type NodeEffect =
  | { readonly type: "send"; readonly to: NodeId; readonly message: Message }
  | { readonly type: "persist"; readonly id: number; readonly records: readonly StoreRecord[] }
  | { readonly type: "chain"; readonly chain: ChainPosition }
  /** Tell the pulse to form a view without this member. */
  | { readonly type: "shun"; readonly node: NodeId }
  /** Ask the pulse whether this life of the node is still heard. */
  | { readonly type: "watch"; readonly node: NodeId; readonly incarnation: Incarnation }
  | PluginCall
  | PluginAbort
  | DevicesInUse
  | WatchdogOrder
  | SlotOrder
  | RosterHostEffect
  | { readonly type: "change-answer"; readonly requestId: string; readonly outcome: ChangeOutcome }
  | { readonly type: "request-answer"; readonly requestId: string; readonly outcome: RequestOutcome }
  /** For everyone who looks on: API clients, the live view. */
  | { readonly type: "cib"; readonly cib: Element }
  | { readonly type: "standing"; readonly standing: Standing }
  | { readonly type: "event"; readonly event: ClusterEvent }
  /** For the metrics. The same result may come again. */
  | { readonly type: "operation-result"; readonly result: OperationResult }
  | PlanWish
  | DisturbingPlan
  /** Reboot the machine at once: the others count it as off. */
  | { readonly type: "panic"; readonly text: string }
  /** Tell the pulse to leave; then exit. */
  | { readonly type: "leave" }
  | {
      readonly type: "exit";
      readonly code: number;
      readonly text: string;
      /** Everything that the node has started is killed with it. */
      readonly withServices?: boolean;
      /** The pulse goes on for so long, to deliver what was sent last. */
      readonly lingerMs?: number;
    };

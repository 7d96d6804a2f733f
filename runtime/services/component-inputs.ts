// The components of a node by name, their inputs, and the node's interface to them (see router.ts).

import type { NodeId } from "../kernel/membership/view.ts";
import type { KernelInput, QuorumState } from "../kernel/messages.ts";
import type { AlertsInput } from "./alerts/alerts.ts";
import type { ArbiterMonitorInput } from "./arbiter/monitor.ts";
import type { AttributesInput } from "./attributes/attributes.ts";
import type { DeviceOutcome } from "./calls.ts";
import type { ControllerInput } from "./controller/inputs.ts";
import type { ExecutorInput } from "./executor/executor.ts";
import type { FencerInput } from "./fencer/fencer.ts";
import type { NodeEffect, RequestOutcome, ServiceMessage } from "./messages.ts";
import type { UntimedEvent } from "./node-events.ts";
import type { ConnectionsInput } from "./remote/effects.ts";
import type { RosterInput } from "./roster/roster.ts";
import type { TicketsInput } from "./tickets/tickets.ts";
import type { WatchdogsInput } from "./watchdog/watchdogs.ts";

export interface RouterDeps {
  emit(effect: NodeEffect): void;
  /** A message to this node is delivered at once. */
  send(to: NodeId, message: ServiceMessage): void;
  respond(to: NodeId, requestId: string, outcome: RequestOutcome): void;
  report(event: UntimedEvent): void;
  quorumChanged(quorumState: QuorumState): void;
  deviceOutcome(id: number, outcome: DeviceOutcome): void;
  rememberPeerReboot(isUnfinished: boolean): void;
  /** Terminates the node. Without `leavesCleanly`, the other nodes must fence it. */
  selfTerminate(code: string, text: string, leavesCleanly: boolean): void;
}

export type ComponentInput =
  | { readonly part: "kernel"; readonly input: KernelInput }
  | { readonly part: "controller"; readonly input: ControllerInput }
  | { readonly part: "executor"; readonly input: ExecutorInput }
  | { readonly part: "connections"; readonly input: ConnectionsInput }
  | { readonly part: "fencer"; readonly input: FencerInput }
  | { readonly part: "attributes"; readonly input: AttributesInput }
  | { readonly part: "alerts"; readonly input: AlertsInput }
  | { readonly part: "arbiter"; readonly input: ArbiterMonitorInput }
  | { readonly part: "watchdogs"; readonly input: WatchdogsInput }
  | { readonly part: "roster"; readonly input: RosterInput }
  | { readonly part: "tickets"; readonly input: TicketsInput };

/** The components that request CIB changes. */
export type Requester = "controller" | "attributes" | "arbiter" | "watchdogs" | "roster" | "tickets";

/** All components, in the order in which they get a tick. */
export const COMPONENTS = [
  "tickets",
  "kernel",
  "executor",
  "connections",
  "fencer",
  "attributes",
  "controller",
  "alerts",
  "arbiter",
  "watchdogs",
  "roster",
] as const;

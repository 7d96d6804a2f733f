// The link between a remote node's daemon and the member that owns its connection: the messages, and what the hosts of
// both ends do for their machines.
//
// A link is an authenticated, ordered byte stream that may break at any time. docs/internals/remote-nodes.md has the
// design.

import type { EventCoding } from "../../kernel/event-codes.ts";
import type { Tick } from "../../kernel/machine.ts";
import type { Incarnation } from "../../kernel/membership/view.ts";
import type { WatchdogDevice } from "../../kernel/watchdog/types.ts";
import type { AgentCall, AgentOutcome, PluginAbort, PluginCall, PluginOutcome, ResourceIdentity } from "../calls.ts";
import type { Diagnosis, Operation, Recheck } from "../operation.ts";
import type { LeaseOrder, LeaseRequest, WatchdogDeviceEffect } from "./lease-contract.ts";

export { DEFAULT_REMOTE_PORT } from "../../model/cib/remote-nodes.ts";

/** Numbers the links of one process. */
export type LinkId = number;

export type OwnerMessage =
  /** The first message. A higher epoch than the daemon's takes the node over, and the same epoch resumes. */
  | { readonly type: "attach"; readonly epoch: number; readonly owner: string; readonly pingIntervalMs: number }
  /**
   * Repeated after a reconnection until its outcome arrives. `operation`: the call changes the resource's state for it.
   */
  | {
      readonly type: "call";
      readonly call: AgentCall;
      readonly operation?: Operation;
      /** The cluster relies on the node's watchdog, so nothing may start there without a lease. */
      readonly needsLease?: true;
    }
  | { readonly type: "abort"; readonly id: number; readonly why: string }
  /** The operation's result is committed, so no later owner needs it. */
  | { readonly type: "noted"; readonly resource: string; readonly transitionKey: string }
  | { readonly type: "pong"; readonly pingIntervalMs: number }
  /** The answer to `restarting`, and to `leaving` for a node in maintenance. */
  | { readonly type: "keep-services" }
  /** The connection has been stopped. */
  | { readonly type: "detach" }
  /** On a link of their own, from members that need not be the owner. */
  | LeaseOrder;

export interface RemoteAttribute {
  readonly name: string;
  readonly value: string | null;
  readonly dampeningMs: number;
}

export interface Attached {
  readonly type: "attached";
  readonly incarnation: Incarnation;
  /** MACHINE.BOOT, if known. */
  readonly boot?: string;
  readonly version?: string;
  /** The resources that may be running there. */
  readonly recorded: readonly ResourceIdentity[];
  /** The operations of former owners whose results may not be committed. */
  readonly unsettled: readonly Operation[];
}

export type DaemonMessage =
  | Attached
  /** The daemon obeys the owner of this epoch, and closes the link. */
  | { readonly type: "superseded"; readonly epoch: number; readonly owner: string }
  | { readonly type: "outcome"; readonly id: number; readonly outcome: AgentOutcome }
  | ({ readonly type: "attribute" } & RemoteAttribute)
  | Recheck
  | Diagnosis
  /** The call has not run, because it needs a lease. The owner repeats it after a ping. */
  | { readonly type: "deferred"; readonly id: number }
  | LeaseRequest
  | { readonly type: "ping" }
  /** The daemon was told to stop. It exits when the cluster has moved its services away and detached. */
  | { readonly type: "leaving" }
  /**
   * The daemon has no call in progress. It exits when this is answered, and leaves its services to its next
   * incarnation.
   */
  | { readonly type: "restarting" };

// --- the member's end ---

export interface RemoteEndpoint {
  /** The node's name, which selects its key. */
  readonly node: string;
  readonly server: string;
  readonly port: number;
}

export type LinkEffect =
  /** `link-opened` follows once the daemon has proved that it has the node's key, or else `link-closed`. */
  | { readonly type: "link-dial"; readonly link: LinkId; readonly endpoint: RemoteEndpoint }
  /**
   * This member owns the node over this link. Until the link ends, the host serves the daemon's requests and keeps its
   * view of the cluster current. That view must precede any later `link-send`.
   */
  | { readonly type: "link-attached"; readonly link: LinkId; readonly node: string }
  | { readonly type: "link-send"; readonly link: LinkId; readonly message: OwnerMessage }
  /** What was sent before is still delivered, if possible. Later inputs about the link are ignored. */
  | { readonly type: "link-close"; readonly link: LinkId };

export type LinkInput =
  | { readonly type: "link-opened"; readonly link: LinkId }
  | { readonly type: "link-message"; readonly link: LinkId; readonly message: DaemonMessage }
  /** `reason` is a clause for the operator, such as "connection refused". */
  | { readonly type: "link-closed"; readonly link: LinkId; readonly reason: string };

// --- the daemon's end ---

/** The owner that the daemon obeys. It outlasts the process. */
export interface Ownership {
  readonly epoch: number;
  readonly owner: string;
}

export interface DaemonConfig {
  readonly name: string;
  readonly incarnation: Incarnation;
  readonly boot?: string | undefined;
  readonly version?: string | undefined;
  /** As last saved. */
  readonly ownership: Ownership | undefined;
  /** The current start records. */
  readonly recorded: () => readonly ResourceIdentity[];
}

export type DaemonInput =
  | Tick
  /** Only from a peer that has proved that it has the node's key. The host numbers the links. */
  | { readonly type: "link-message"; readonly link: LinkId; readonly message: OwnerMessage }
  | { readonly type: "link-closed"; readonly link: LinkId }
  /** `problem`: it could not be saved. The daemon goes on, because a full disk must not prevent a stop. */
  | { readonly type: "ownership-saved"; readonly epoch: number; readonly problem?: string }
  | { readonly type: "watchdog-device"; readonly device: WatchdogDevice }
  | PluginOutcome<"resource-agent">
  /** A plugin sets an attribute of this node. */
  | ({ readonly type: "attribute" } & RemoteAttribute)
  | Recheck
  | Diagnosis
  /** `keepsServices`: for a restart of the daemon, such as an upgrade. */
  | { readonly type: "shutdown"; readonly keepsServices: boolean };

export type DaemonEffect =
  | { readonly type: "link-send"; readonly link: LinkId; readonly message: DaemonMessage }
  /** What was sent before is still delivered, if possible. */
  | { readonly type: "link-close"; readonly link: LinkId }
  /** Only this link may supply the view of the cluster, and gets the daemon's requests. */
  | { readonly type: "owner-link"; readonly link: LinkId | undefined }
  /** Durably. `ownership-saved` follows. */
  | { readonly type: "save-ownership"; readonly ownership: Ownership }
  | WatchdogDeviceEffect
  | PluginCall<"resource-agent">
  | PluginAbort<"resource-agent">
  | ({ readonly type: "log"; readonly severity: "info" | "warning" | "error"; readonly text: string } & EventCoding)
  /** After the messages before it have been sent. Services are left as they are. */
  | { readonly type: "exit"; readonly code: number; readonly text: string };

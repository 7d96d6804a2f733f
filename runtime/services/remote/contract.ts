// The link between a remote node's daemon and the member that owns its connection: the messages, and what the hosts of
// both ends do for their machines.
//
// A link is an authenticated, ordered byte stream that may break at any time. docs/internals/remote-nodes.md has the
// design.

import type { EventCoding } from "../../kernel/event-codes.ts";
import type { Tick } from "../../kernel/machine.ts";
import type { Incarnation } from "../../kernel/membership/view.ts";
import type { WatchdogDevice } from "../../kernel/watchdog/types.ts";
import type { PluginAbort, PluginCall, PluginOutcome, ResourceIdentity } from "../calls.ts";
import type { Diagnosis, Recheck } from "../operation.ts";
import type { Infer } from "../wire/fields.ts";
import type { daemonMessageSchemas, ownerMessageSchemas } from "../wire/link.ts";
import type { WatchdogDeviceEffect } from "./lease-contract.ts";

export { DEFAULT_REMOTE_PORT } from "../../model/cib/remote-nodes.ts";

/** Numbers the links of one process. */
export type LinkId = number;

export type OwnerMessage = Infer<(typeof ownerMessageSchemas)[number]>;

/**
 * A message whose answer proves that the daemon has received all earlier messages. It aborts a call that does not
 * exist, which daemons of every release answer at once.
 */
export const ECHO = { type: "abort", id: 0, why: "" } as const satisfies OwnerMessage;

export type RemoteAttribute = Omit<Extract<DaemonMessage, { type: "attribute" }>, "type">;

export type Attached = Extract<DaemonMessage, { type: "attached" }>;

export type DaemonMessage = Infer<(typeof daemonMessageSchemas)[number]>;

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
  /**
   * `reason` is a clause for the operator, such as "connection refused". `lacksKey`: the member has no key for the
   * node, or not the one that the daemon has.
   */
  | { readonly type: "link-closed"; readonly link: LinkId; readonly reason: string; readonly lacksKey?: true };

// --- the daemon's end ---

/** The owner that the daemon obeys. It is saved, and so outlasts the daemon's process. */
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
  /**
   * `problem`: why the ownership could not be saved. The daemon goes on, because a full disk must not prevent a stop.
   */
  | { readonly type: "ownership-saved"; readonly epoch: number; readonly problem?: string }
  | { readonly type: "watchdog-device"; readonly device: WatchdogDevice }
  | PluginOutcome<"resource-agent">
  /** A plugin sets an attribute of this node. */
  | ({ readonly type: "attribute" } & RemoteAttribute)
  /** The CIB has a new value, and no write of this node is pending. */
  | { readonly type: "attribute-changed"; readonly name: string; readonly value: string | null }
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
  /** Writes the ownership to disk. `ownership-saved` follows. */
  | { readonly type: "save-ownership"; readonly ownership: Ownership }
  | WatchdogDeviceEffect
  | PluginCall<"resource-agent">
  | PluginAbort<"resource-agent">
  | ({ readonly type: "log"; readonly severity: "info" | "warning" | "error"; readonly text: string } & EventCoding)
  /** Exits once the earlier messages have been sent. Services are left as they are. */
  | { readonly type: "exit"; readonly code: number; readonly text: string };

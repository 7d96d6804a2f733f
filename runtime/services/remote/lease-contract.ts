// The watchdog lease of a remote node: the messages on its lease links, and what the daemon's host does for it.
// docs/internals/remote-nodes.md has the design.

import type { WatchdogDevice } from "../../kernel/watchdog/types.ts";

/** The daemon asks this often, or more often under a short lease. */
export const LEASE_REQUEST_INTERVAL_MS = 1_000;

export type LeaseOrder =
  /** The first message of a lease link. */
  | { readonly type: "lease-offer" }
  /** The lease runs from the request, by the daemon's clock, so a late grant gives less. */
  | { readonly type: "lease-grant"; readonly requestedMs: number; readonly leaseMs: number }
  | { readonly type: "watchdog-arm"; readonly timeoutMs: number }
  /** Nobody relies on the watchdog any more. */
  | { readonly type: "watchdog-disarm" }
  | { readonly type: "watchdog-reset" };

export interface LeaseRequest {
  readonly type: "lease-request";
  readonly requestedMs: number;
  /** The timeout of the last `watchdog-arm`; 0 after a `watchdog-disarm`, and before both. */
  readonly orderedTimeoutMs: number;
  /** The result of that order, unless the daemon has disarmed since. */
  readonly device?: WatchdogDevice;
  /** The length of the lease that the daemon holds, or 0. */
  readonly leaseMs: number;
  /** The daemon wants to exit while services run. */
  readonly isLeaving: boolean;
}

export type WatchdogDeviceEffect =
  /** Also if it is armed. `watchdog-device` follows. */
  | { readonly type: "arm-watchdog"; readonly timeoutMs: number }
  | { readonly type: "feed-watchdog" }
  | { readonly type: "disarm-watchdog" };

export function isLeaseOrder(message: { readonly type: string }): message is LeaseOrder {
  return message.type.startsWith("lease-") || message.type.startsWith("watchdog-");
}

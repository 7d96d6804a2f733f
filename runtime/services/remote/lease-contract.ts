// The watchdog lease of a remote node: the messages on its lease links, and what the daemon's host does for it.
// docs/internals/remote-nodes.md has the design.

import type { Infer } from "../wire/fields.ts";
import type { leaseOrderSchemas, leaseRequestSchema } from "../wire/link.ts";

/** The longest interval between the daemon's requests for a lease. Under a short lease, it asks more often. */
export const LEASE_REQUEST_INTERVAL_MS = 1_000;

export type LeaseOrder = Infer<(typeof leaseOrderSchemas)[number]>;

export interface LeaseRequest extends Infer<typeof leaseRequestSchema> {}

export type WatchdogDeviceEffect =
  /** Arms the watchdog, even if it is armed already. `watchdog-device` follows. */
  | { readonly type: "arm-watchdog"; readonly timeoutMs: number }
  | { readonly type: "feed-watchdog" }
  | { readonly type: "disarm-watchdog" };

export function isLeaseOrder(message: { readonly type: string }): message is LeaseOrder {
  return message.type.startsWith("lease-") || message.type.startsWith("watchdog-");
}

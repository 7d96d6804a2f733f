// Messages about remote nodes between their owners and the coordinator.

import type { Infer } from "../wire/fields.ts";
import type { leaseMessageSchemas, remoteOrderSchema, remoteReportSchemas, sessionSchema } from "../wire/members.ts";

/** The meta attribute with the epoch (the number of an ownership), on the start or migrate_from of a connection. */
export const EPOCH_META = "systole_epoch";

/** The meta attribute with the detection time, on the same operations. Later, the monitor's timeout sets that time. */
export const DETECTION_META = "systole_detection_ms";

/** The detection time of a connection without a monitor. */
export const DEFAULT_DETECTION_MS = 30_000;

/** The ids of a new owner's results start above this. The history that it inherits is renumbered to stay below. */
export const INHERITED_CALL_IDS = 100;

/** Names one member's ownership of a remote node. The epoch takes the place of a member's incarnation. */
export interface Session extends Infer<typeof sessionSchema> {}

export type RemoteOrder = Infer<typeof remoteOrderSchema>;

/** A member's report about a remote node to the coordinator. It is repeated in each view, like operation results. */
export type RemoteReport = Infer<(typeof remoteReportSchemas)[number]>;

/**
 * Stops the renewal of a remote node's watchdog lease. The fencing member exchanges these with each member of its view.
 */
export type LeaseMessage = Infer<(typeof leaseMessageSchemas)[number]>;

type Agent = { readonly [Part in "class" | "provider" | "type"]?: string | undefined };

export function isConnection({ class: agentClass, provider, type }: Agent): boolean {
  return agentClass === "ocf" && provider === "pacemaker" && type === "remote";
}

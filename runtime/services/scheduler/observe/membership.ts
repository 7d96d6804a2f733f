// Whether a cluster member is up, and whether it must be fenced, from its node_state.
// Source of the format: Pacemaker Explained, "Node Status".

import { isInMembership } from "../../../model/cib/sections.ts";
import { isTrue } from "../../../model/values/text.ts";
import { distrust, type NodeDraft, type ObservationDraft, recheckAt } from "./drafts.ts";
import type { Distrust, Node } from "./state.ts";

/** What the status section says of a member. */
interface Signs {
  readonly wasSeen: boolean;
  readonly inMembership: boolean;
  readonly managerUp: boolean;
  readonly join: string | undefined;
  /** Its manager has not come up within node-pending-timeout. */
  readonly overdue: boolean;
}

type Reason = Exclude<Distrust, { instance: unknown }>["kind"];

/**
 * Sets the member's presence, and marks it for fencing (`distrust`) if need be. Without fencing, a member is online
 * once it has fully joined. With fencing, a member that is shutting down is not fenced, and `reasonToFence` judges the
 * others. test/unit/services/scheduler/observe/ has a table of the cases.
 */
export function observeMembership(draft: ObservationDraft, node: NodeDraft): void {
  const { fencingEnabled, startupFencing } = draft.definitions.properties;
  if (node.state === undefined) {
    if (startupFencing) distrust(draft, node, { kind: "never-seen" });
    return;
  }

  const { in_ccm: membership, crmd, join, expected } = node.state.attributes;
  const inMembership = isInMembership(membership);
  const managerUp = crmd === "online" || Number(crmd) > 0;
  const overdue = !managerUp && watchPendingTimeout(draft, Number(membership));
  const joined = inMembership && managerUp && join === "member";
  node.expectedUp = expected === "member" && !node.leaving;

  if (!fencingEnabled) {
    if (joined) node.presence = "online";
    if (node.expectedUp && inMembership && !managerUp) distrust(draft, node, { kind: "manager-lost" });
    return;
  }

  if (node.leaving) {
    if (managerUp) node.presence = "online";
    return;
  }

  const kind = reasonToFence(node, { wasSeen: membership !== undefined, inMembership, managerUp, join, overdue });
  if (kind !== undefined) {
    distrust(draft, node, { kind });
    if (inMembership) node.presence = "online";
  } else if (inMembership || managerUp) {
    node.presence = joined && node.expectedUp ? "online" : "pending";
  }
}

/** Whether node-pending-timeout has expired. A future expiry becomes a recheck. */
function watchPendingTimeout(draft: ObservationDraft, sinceEpochSeconds: number): boolean {
  const { properties, nowEpochSeconds } = draft.definitions;
  const timeoutSeconds = Math.round(properties.nodePendingMs / 1000);
  // 0 and 1 are booleans, not times.
  const isRunning = timeoutSeconds > 0 && sinceEpochSeconds > 1;
  if (!isRunning) return false;

  const expiryEpochSeconds = sinceEpochSeconds + timeoutSeconds;
  recheckAt(draft, expiryEpochSeconds);
  return expiryEpochSeconds <= nowEpochSeconds;
}

function reasonToFence(node: Node, { wasSeen, inMembership, managerUp, join, overdue }: Signs): Reason | undefined {
  if (!wasSeen) return "never-seen";
  if (join === "banned") return "refused";

  const terminate = node.attributes.get("terminate");
  const isDown = !inMembership && !managerUp && join === "down";
  if (isTrue(terminate) || Number(terminate) > 0) return isDown ? undefined : "requested";

  if (!node.expectedUp) return overdue ? "pending-too-long" : undefined;
  if (!inMembership) return "lost";
  if (!managerUp) return "manager-lost";
  return join === "member" || join === "pending" || join === "down" ? undefined : "refused";
}

// The mark with which the coordinator says that a member is due to be fenced, but still responds and must not be fenced
// now. The scheduler and the status read it.

import type { Element } from "../../kernel/cib/element.ts";
import type { Incarnation } from "../../kernel/membership/view.ts";
import type { Configuration } from "../cib/configuration.ts";
import { isInMaintenance } from "../cib/guest-holds.ts";
import { propertiesIn } from "../cib/properties.ts";
import type { Entry } from "../history/entries.ts";
import { INCARNATION, OPEN_INCARNATION } from "../status/nodes.ts";
import { sameText } from "../values/text.ts";
import { parseBootMark } from "./boots.ts";
import { isInDoubt, restartFaultOf } from "./restarts.ts";

/**
 * An attribute of the <node_state> of a member with a failed stop, or with a `RestartFault`. Its value is the obstacle.
 */
export const FENCE_WAITS = "systole-fence-waits";

/**
 * Why the fence waits. `quorum`: the other members would lose quorum. `maintenance`: the node or the cluster is in
 * maintenance. `turn`: another member is fenced first.
 */
const FENCE_OBSTACLES = ["quorum", "maintenance", "turn"] as const;
export type FenceObstacle = (typeof FENCE_OBSTACLES)[number];

export function fenceObstacleIn(state: Element | undefined): FenceObstacle | undefined {
  return FENCE_OBSTACLES.find((obstacle) => obstacle === state?.attributes[FENCE_WAITS]);
}

export function isHeldByMaintenance(cib: Element, configuration: Configuration, nodeId: string): boolean {
  return propertiesIn(configuration).maintenance || isInMaintenance(cib, configuration, nodeId);
}

/**
 * The earlier incarnation (run of the node's process) of an online member that has restarted. Undefined once probes or
 * a fence have accounted for the services of that incarnation.
 */
export function unsettledIncarnation(state: Element | undefined): Incarnation | undefined {
  const { incarnation } = parseBootMark(state?.attributes[OPEN_INCARNATION]);
  return incarnation < Number(state?.attributes[INCARNATION]) ? incarnation : undefined;
}

/** Whether an online member is due for a fence because of its restart. */
export function hasRestartFault(state: Element | undefined, epochMs: number): boolean {
  const earlier = unsettledIncarnation(state);
  return earlier !== undefined && restartFaultOf(state, earlier, epochMs) !== undefined;
}

/**
 * Whether the fence for a failure may wait. Only that for a failed stop may, unless the operator has asked for it with
 * on-fail=fence. `onFail` is as configured, without the default.
 */
export function mayFenceWait({ operation }: Entry, onFail: string | undefined): boolean {
  return operation === "stop" && !sameText(onFail, "fence");
}

/** Whether a failed probe blocks its resource, because the fence of its restarted node waits. */
export function awaitsRestartFence(failure: Entry, state: Element | undefined): boolean {
  const earlier = fenceObstacleIn(state) && unsettledIncarnation(state);
  return earlier !== undefined && isInDoubt(failure, state, earlier);
}

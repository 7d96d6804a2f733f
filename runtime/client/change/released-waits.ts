// Anticipates what the coordinator does about the fences that have waited for the end of a maintenance
// (services/controller/fencing/admission.ts), so that a preview shows it.

import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { idOf } from "../../model/cib/elements.ts";
import { nodeStatePath, nodeStates } from "../../model/cib/status-section.ts";
import { FENCE_WAITS, fenceObstacleIn, hasRestartFault, isHeldByMaintenance } from "../../model/fencing/waits.ts";
import { historiesOf } from "../../model/history/entries.ts";
import { momentNow } from "../../os/time-zone.ts";
import { stopRetryEdits } from "../../services/controller/fencing/stop-retries.ts";
import { UNCLEAN } from "../../services/controller/status/node-states.ts";

/**
 * A node with a fault of its restart becomes unclean, and the others wait for their turn. Without such a node, the
 * failed stops are tried again.
 */
export function releasedWaitEdits(after: Element): CibEdit[] {
  const configuration = configurationAt(after, momentNow());
  const released = nodeStates(after).filter(
    (state) => fenceObstacleIn(state) === "maintenance" && !isHeldByMaintenance(after, configuration, idOf(state)),
  );

  // The coordinator goes last.
  const due = released.filter((state) => hasRestartFault(state, Date.now()));
  const first = due.find((state) => idOf(state) !== after.attributes["dc-uuid"]) ?? due[0];
  if (first !== undefined) return [stateEdit(first, { [FENCE_WAITS]: null, ...UNCLEAN })];

  return released.flatMap((state) => [
    ...historiesOf(state).flatMap((history) => stopRetryEdits(idOf(state), history, Number.POSITIVE_INFINITY)),
    stateEdit(state, { [FENCE_WAITS]: null }),
  ]);
}

function stateEdit(state: Element, attributes: Record<string, string | null>): CibEdit {
  return { edit: "set", path: nodeStatePath(idOf(state)), attributes };
}

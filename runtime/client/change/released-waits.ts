// Anticipates what the coordinator does about the fences that have waited for the end of a maintenance
// (services/controller/fencing/admission.ts), so that a preview shows it.

import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { idOf } from "../../model/cib/elements.ts";
import { nodeStatePath, nodeStates } from "../../model/cib/status-section.ts";
import { restartFaultOf } from "../../model/fencing/restarts.ts";
import { FENCE_WAITS, fenceObstacleIn, isHeldByMaintenance, unsettledIncarnation } from "../../model/fencing/waits.ts";
import { historiesOf } from "../../model/history/entries.ts";
import { momentNow } from "../../os/time-zone.ts";
import { stopRetryEdits } from "../../services/controller/fencing/stop-retries.ts";
import { UNCLEAN } from "../../services/controller/status/node-states.ts";

/** A node with a fault of its restart becomes unclean. On any other, the failed stops are tried again. */
export function releasedWaitEdits(after: Element): CibEdit[] {
  const configuration = configurationAt(after, momentNow());
  const isReleased = (state: Element) =>
    fenceObstacleIn(state) === "maintenance" && !isHeldByMaintenance(after, configuration, idOf(state));

  return nodeStates(after)
    .filter(isReleased)
    .flatMap((state): CibEdit[] => {
      const id = idOf(state);
      const earlier = unsettledIncarnation(state);
      const hasFault = earlier !== undefined && restartFaultOf(state, earlier, Date.now()) !== undefined;
      return [
        ...historiesOf(state).flatMap((history) => stopRetryEdits(id, history, Number.POSITIVE_INFINITY)),
        { edit: "set", path: nodeStatePath(id), attributes: { [FENCE_WAITS]: null, ...(hasFault && UNCLEAN) } },
      ];
    });
}

// Estimates how long a change interrupts each service, by placing the actions of its transition on a time line with
// their recorded durations, as what-if does for a failover.

import { isFence, serviceChanges } from "../../advice/forecast/changes.ts";
import { Durations } from "../../advice/forecast/durations.ts";
import { readServices } from "../../advice/forecast/services.ts";
import { layOut } from "../../advice/forecast/timeline.ts";
import { momentAt } from "../../model/cib/moment.ts";
import { baseId } from "../../model/cib/resources.ts";
import type { StatusEvent } from "../../model/status/schema.ts";
import { md5Hex } from "../../os/md5.ts";
import { localZone } from "../../os/time-zone.ts";
import { MAX_EVENTS } from "../../protocol/peer/events.ts";
import { OPERATIONS_PER_NODE } from "../../services/controller/transition/pending-operations.ts";
import { readCluster } from "../../services/scheduler/read.ts";
import type { TransitionGraph } from "../../services/transition.ts";
import type { Connection } from "../connection.ts";
import { scheduleChanged } from "./plan.ts";
import type { CibPair, Interruption } from "./types.ts";

/** How far back recorded durations are used. */
const HISTORY_MS = 90 * 86_400_000;
/** The node waits at most half of this for its peers. */
const EVENTS_TIMEOUT_MS = 15_000;

export async function interruptionsOf(connection: Connection, change: CibPair): Promise<Interruption[]> {
  const { graph } = scheduleChanged(change.before, change.after);
  const ids = graph.synapses.flatMap(({ action }) => (action.primitive ? baseId(action.primitive.id) : []));

  const untilEpochMs = Date.now();
  const query = { sinceEpochMs: untilEpochMs - HISTORY_MS, untilEpochMs, resources: [...new Set(ids)] };
  const { events } = await connection.call("events", { ...query, limit: MAX_EVENTS }, { timeoutMs: EVENTS_TIMEOUT_MS });
  return estimateInterruptions(change.before, graph, events, untilEpochMs);
}

/** `events`: oldest first. */
export function estimateInterruptions(
  cib: CibPair["before"],
  graph: TransitionGraph,
  events: readonly StatusEvent[],
  epochMs: number,
): Interruption[] {
  const options = { nowEpochSeconds: Math.floor(epochMs / 1_000), md5Hex, timeZoneOffsetMinutes: localZone };
  const cluster = readCluster(cib, options);
  const durations = new Durations({ cib, fencingHistory: [] }, momentAt(epochMs, localZone), events);

  const executed = layOut(graph, {
    origin: { beginMs: 0, endMs: 0, isLowerBound: false },
    limit: graph.batchLimit > 0 ? graph.batchLimit : OPERATIONS_PER_NODE * cluster.nodes.length,
    canRun: () => true,
    // A fence in this plan was pending before the change. Its duration is unknown, so the services that wait for it get
    // no estimate.
    stepOf: (action) =>
      isFence(action)
        ? { action: "fence", node: action.node ?? "", durationMs: 0, source: "none" }
        : durations.step(action),
  });

  return serviceChanges(readServices(cluster), executed).flatMap(({ service: { id }, interruption }) => {
    if (interruption === undefined || interruption.end.isLowerBound) return [];
    const durationMs = interruption.end.endMs - interruption.sinceMs;
    return { resource: id, durationMs, stops: durations.samples(id, "stop"), starts: durations.samples(id, "start") };
  });
}

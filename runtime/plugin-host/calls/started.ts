// Keeps the start records in the per-instance state files of this node. A start record says with which agent and
// parameters a resource was started here (services/start-records/).

import { join } from "node:path";
import { bootId } from "../../os/processes/proc.ts";
import type { ResourceIdentity } from "../../services/calls.ts";
import { StartRecords } from "../../services/start-records/records.ts";
import { openStateStore, type StateStore } from "../capabilities/state.ts";

export function openStartRecords(states: StateStore): StartRecords {
  return new StartRecords(states, bootId() ?? "");
}

/**
 * The resources that earlier processes of the node have started in this boot, and not seen stopped. Call it before the
 * plugin host opens.
 */
export function recordedResources(stateDirectory: string): ResourceIdentity[] {
  return openStartRecords(openStateStore(join(stateDirectory, "plugins", "state"))).resources();
}

// Removes the probes that found nothing from a CIB. They are most of the history of a large cluster, and half of the
// time of a plan, so this speeds up the prediction of failovers.

import { type Element, withChildren } from "../../kernel/cib/element.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { recordedResult, recordedStatus, STATUS } from "../../model/history/entries.ts";
import { isLocked } from "../../model/records/shutdown-lock.ts";
import type { Cluster, Instance } from "../../services/scheduler/mod.ts";

const ABOVE_HISTORIES: ReadonlySet<string> = new Set(["cib", "status", "node_state", "lrm", "lrm_resources"]);

/** With `skipProbes`, the result has the same plan, apart from probes. */
export function withoutIdleHistory(cib: Element, cluster: Cluster): Element {
  const ids = new Set(cluster.instances.filter((instance) => isIndifferent(cluster, instance)).map(({ id }) => id));
  const isIdle = (part: Element): boolean =>
    part.name === "lrm_resource" &&
    ids.has(part.attributes["id"] ?? "") &&
    !isLocked(part) &&
    part.children.every(isNegativeProbe);
  const prune = (part: Element): Element =>
    ABOVE_HISTORIES.has(part.name)
      ? withChildren(part, part.children.filter((child) => !isIdle(child)).map(prune))
      : part;
  return prune(cib);
}

/**
 * Whether the plan is the same without the instance's negative probes. They matter for the promotion scores of a clone,
 * for an interrupted migration, and for whether a start that needs no fencing waits for a fence.
 */
function isIndifferent({ definitions }: Cluster, { service, primitive: { settings } }: Instance): boolean {
  const waitsAnyway = ["fencing", "unfencing"].includes(settings.requires) || !definitions.properties.fencingEnabled;
  return service.pool === undefined && waitsAnyway && !settings.allowMigrate;
}

function isNegativeProbe(entry: Element): boolean {
  const { operation, interval } = entry.attributes;
  const isStopped = recordedResult(entry) === OCF.notRunning && recordedStatus(entry) === STATUS.done;
  return operation === "monitor" && interval === "0" && isStopped;
}

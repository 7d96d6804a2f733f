// Removes the probes that found nothing from a CIB. They are most of the history of a large cluster, and half of the time of a plan.

import { type Element, withChildren } from "../../kernel/cib/element.ts";
import { isTrue } from "../../model/values/text.ts";
import type { Cluster, Resource } from "../../services/scheduler/state/state.ts";
import { isGroup } from "../../services/scheduler/state/tree.ts";

const ABOVE_HISTORIES: ReadonlySet<string> = new Set(["cib", "status", "node_state", "lrm", "lrm_resources"]);

/** With `skipProbes`, the result has the same plan, apart from probes. */
export function withoutIdleHistory(cib: Element, cluster: Cluster): Element {
  const ids = new Set(cluster.resources.flatMap((resource) => indifferentIds(cluster, resource)));
  const isIdle = ({ name, attributes: { id = "" }, children }: Element): boolean =>
    name === "lrm_resource" && ids.has(id) && children.every(isNegativeProbe);
  const prune = (part: Element): Element =>
    ABOVE_HISTORIES.has(part.name)
      ? withChildren(part, part.children.filter((child) => !isIdle(child)).map(prune))
      : part;
  return prune(cib);
}

/** Probe results still decide the promotion scores of a clone, an interrupted migration, and whether a start that needs no fencing waits for it. */
function indifferentIds(cluster: Cluster, resource: Resource): string[] {
  const { id, children, meta, needsFencing } = resource;
  if (children.length > 0) return isGroup(resource) ? children.flatMap((child) => indifferentIds(cluster, child)) : [];
  const waitsAnyway = needsFencing || !cluster.properties.fencingEnabled;
  return waitsAnyway && !isTrue(meta.get("allow-migrate")) ? [id] : [];
}

function isNegativeProbe({ attributes }: Element): boolean {
  const { operation, interval, "rc-code": result, "op-status": status } = attributes;
  return operation === "monitor" && interval === "0" && result === "7" && status === "0";
}

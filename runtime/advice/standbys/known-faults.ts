// Lists the faults of one resource on one node: what is known to endanger a failover to that node. For commands that
// are about to move the resource there.

import type { Element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { baseId } from "../../model/cib/resources.ts";
import { allNodes } from "../../model/edits/plan.ts";
import { LocalData } from "../../model/records/preflight/local-data.ts";
import { isOnOneNode } from "../../model/records/preflight/targets.ts";
import { preflightOf, primitivesById } from "../../model/records/preflight.ts";
import type { Fault } from "../../model/status/readiness-schema.ts";
import { Comparisons, fileFaults } from "./comparisons.ts";
import { restartFaults } from "./restarts.ts";

/**
 * The faults of a primitive on a node: `preflight`, `restart`, `local-data`, `mount-not-tied`, and those of
 * `fileFaults`. A mere doubt, such as `data-unknown`, is left out.
 */
export function knownFaults(cib: Element, moment: Moment, id: string, node: string): Pick<Fault, "code" | "text">[] {
  const resource = primitivesById(configurationAt(cib, moment)).get(baseId(id));
  if (resource === undefined) return [];

  const nodes = allNodes(cib).map(({ name }) => name);
  const comparisons = new Comparisons(cib, moment, nodes);
  const data = new LocalData(cib, moment);
  const risks = comparisons.activeNodes(resource).flatMap((source) => data.risk(id, source, node) ?? []);
  const result = preflightOf(cib, id, node, moment);
  const reasons = result.state === "not-ready" ? [result.reason] : [];
  // A move stops the active instance, and a demotion may restart it.
  const sources = isOnOneNode(resource) ? comparisons.activeNodes(resource) : [];

  return [
    ...reasons.map((reason) => ({ code: "preflight", text: `${id} would fail to start on ${node}: ${reason}` })),
    ...restartFaults(cib, moment, [...sources, node], [id]),
    ...risks.filter(({ code }) => code !== "data-unknown"),
    ...fileFaults(comparisons.of(id)).filter((fault) => fault.node === node),
  ];
}

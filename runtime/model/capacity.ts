// How many resources a running cluster takes. The status has a history of each resource on each node, and is part of the CIB. If it outgrew what a CIB
// may hold, results could not be written down any more: so the resources are refused before.

import { childNamed, type Element, element } from "../kernel/cib/element.ts";
import { bytesOf, MAX_CIB_BYTES } from "../kernel/cib/size.ts";
import { lastWritten } from "./cib/moment.ts";
import { propertiesOf } from "./cib/properties.ts";
import { primitivesIn } from "./cib/resources.ts";
import type { Problem } from "./validate/problem.ts";

/** The most that was measured: docs/performance.md. */
const MAX_PRIMITIVES = 10_000;
/** Of a probe or a start on one node, and of a monitor. */
const HISTORY_BYTES = 700;
/** Resources times nodes. */
const LARGE_FROM = 1_200;

/** Why the cluster cannot take the resources that a change adds; undefined when it can. What is there already may stay. */
export function overCapacity(next: Element, previous: Element, nodes: number): string | undefined {
  const configuration = childNamed(next, "configuration");
  const resources = childNamed(configuration, "resources");
  const before = childNamed(childNamed(previous, "configuration"), "resources");
  if (configuration === undefined || resources === before) return undefined;
  const count = primitivesIn(resources).length;
  if (count <= primitivesIn(before).length) return undefined;
  const histories = 1 + (probesEverywhere(next) ? nodes : 1);
  const eachBytes = bytesOf(configuration) / count + histories * HISTORY_BYTES;
  const most = Math.min(MAX_PRIMITIVES, Math.floor(MAX_CIB_BYTES / eachBytes));
  if (count <= most) return undefined;
  return `This change leads to ${count} resources. A cluster of ${nodes} nodes can run ${most} like these. Put the others into a second cluster.`;
}

/** The same for a file. It is a warning: a plan can be made of it, and a cluster may have it already. */
export function capacityProblems(cib: Element): Problem[] {
  const text = overCapacity(cib, element("cib"), Math.max(2, nodesIn(cib)));
  const path = "/cib/configuration/resources";
  return text === undefined ? [] : [{ severity: "warning", code: "too-large", element: "resources", path, text }];
}

function nodesIn(cib: Element): number {
  return childNamed(childNamed(cib, "configuration"), "nodes")?.children.length ?? 0;
}

/** Whether a plan takes so long that other work should not wait for it. */
export function isLarge(cib: Element): boolean {
  const configuration = childNamed(cib, "configuration");
  return primitivesIn(childNamed(configuration, "resources")).length * nodesIn(cib) >= LARGE_FROM;
}

/** Otherwise only a plan could say how many histories there will be. */
function probesEverywhere(cib: Element): boolean {
  if (!propertiesOf(cib, lastWritten(cib)).startupProbes) return false;
  const constraints = childNamed(childNamed(cib, "configuration"), "constraints")?.children ?? [];
  return constraints.every(({ attributes }) => (attributes["resource-discovery"] ?? "always") === "always");
}

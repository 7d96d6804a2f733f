// Limits the number of resources in a running cluster. The CIB holds a history for each resource on each node. If it outgrew its size limit, results could no
// longer be recorded, so excess resources are rejected up front.

import { childNamed, type Element, element } from "../kernel/cib/element.ts";
import { bytesOf, MAX_CIB_BYTES } from "../kernel/cib/size.ts";
import { lastWritten } from "./cib/moment.ts";
import { propertiesOf } from "./cib/properties.ts";
import { primitivesIn } from "./cib/resources.ts";
import { configSection, constraintsOf } from "./cib/sections.ts";
import type { Problem } from "./validate/problem.ts";

/** The largest size measured: docs/performance.md. */
const MAX_PRIMITIVES = 10_000;
/** A probe or start on one node, plus a monitor. */
const HISTORY_BYTES = 700;
/** Resources times nodes. */
const LARGE_FROM = 1_200;

/** The error if a change adds more resources than fit. Existing resources are always accepted. */
export function overCapacity(next: Element, previous: Element, nodes: number): string | undefined {
  const configuration = childNamed(next, "configuration");
  const resources = childNamed(configuration, "resources");
  const before = configSection(previous, "resources");
  if (configuration === undefined || resources === before) return undefined;
  const count = primitivesIn(resources).length;
  if (count <= primitivesIn(before).length) return undefined;
  const histories = 1 + (probesEverywhere(next) ? nodes : 1);
  const eachBytes = bytesOf(configuration) / count + histories * HISTORY_BYTES;
  const most = Math.min(MAX_PRIMITIVES, Math.floor(MAX_CIB_BYTES / eachBytes));
  if (count <= most) return undefined;
  return `This change leads to ${count} resources. A cluster of ${nodes} nodes can run ${most} of this size. Move the others to a second cluster.`;
}

/** The capacity check for a file. Only a warning: the file can be simulated, and a cluster may already run it. */
export function capacityProblems(cib: Element): Problem[] {
  const text = overCapacity(cib, element("cib"), Math.max(2, nodesIn(cib)));
  const path = "/cib/configuration/resources";
  return text === undefined ? [] : [{ severity: "warning", code: "too-large", element: "resources", path, text }];
}

function nodesIn(cib: Element): number {
  return configSection(cib, "nodes")?.children.length ?? 0;
}

/** True if scheduling takes too long to block other work. */
export function isLarge(cib: Element): boolean {
  const configuration = childNamed(cib, "configuration");
  return primitivesIn(childNamed(configuration, "resources")).length * nodesIn(cib) >= LARGE_FROM;
}

/** Otherwise only the scheduler could predict the number of histories. */
function probesEverywhere(cib: Element): boolean {
  if (!propertiesOf(cib, lastWritten(cib)).startupProbes) return false;
  const constraints = constraintsOf(cib);
  return constraints.every(({ attributes }) => (attributes["resource-discovery"] ?? "always") === "always");
}

// Limits the number of resources in a running cluster. The CIB holds a history for each resource on each node. If the
// CIB outgrew its size limit, results could no longer be recorded, so excess resources are rejected up front.

import { childNamed, type Element, element } from "../kernel/cib/element.ts";
import { bytesOf, MAX_CIB_BYTES } from "../kernel/cib/size.ts";
import { CIB_LIMITS } from "../kernel/limits.ts";
import { memoize } from "../kernel/objects.ts";
import { lastWritten } from "./cib/moment.ts";
import { propertiesOf } from "./cib/properties.ts";
import { memberEntries, remoteNodes } from "./cib/remote-nodes.ts";
import { primitivesIn } from "./cib/resources.ts";
import { configSection, constraintsOf } from "./cib/sections.ts";
import type { Diagnostic } from "./validate/diagnostic.ts";
import { excessParameters } from "./validate/parameter-count.ts";

interface Size {
  readonly primitives: number;
  /** Of the whole CIB. */
  readonly bytes: number;
}

/** The largest size measured: docs/performance.md. */
const MEASURED: Size = { primitives: 10_000, bytes: 32 * 1024 * 1024 };
const LIMIT: Size = { primitives: CIB_LIMITS.resources, bytes: MAX_CIB_BYTES };
/** The size of one resource's history on one node: a probe or start, plus a monitor. */
const HISTORY_BYTES = 700;
/**
 * The number of resources times nodes from which a CIB counts as large. A smaller CIB is planned in less time than it
 * takes to copy it to the planner thread.
 */
const LARGE_FROM = 1_200;

/**
 * Compares a change with `size`. If the change adds resources and exceeds it, returns the number of resources, the most
 * that would fit, and the number of nodes. Otherwise undefined.
 */
function excessOver(size: Size, next: Element, previous: Element, members: number) {
  const configuration = childNamed(next, "configuration");
  const resources = childNamed(configuration, "resources");
  const before = configSection(previous, "resources");
  if (configuration === undefined || resources === before) return undefined;
  const count = primitivesIn(resources).length;
  if (count <= primitivesIn(before).length) return undefined;

  // How many resources of the present average size fit, if each has this many histories.
  const mostWith = (histories: number) =>
    Math.min(size.primitives, Math.floor(size.bytes / (bytesOf(configuration) / count + histories * HISTORY_BYTES)));

  // `probes` is the average number of nodes that probe a resource. Connections are probed only on members, and nothing
  // is probed in a bundle but its own resource.
  const remotes = [...remoteNodes(next).values()].filter(({ kind }) => kind !== "bundle");
  const connections = remotes.filter(({ kind }) => kind === "remote").length;
  const probes = members + remotes.length * (1 - connections / count);
  // The resources fit even if every node probes them.
  if (count <= mostWith(1 + probes)) return undefined;

  // If the configuration limits probes, count only one probe for each resource.
  const most = mostWith(1 + (probesEverywhere(next) ? probes : 1));
  return count <= most ? undefined : { count, most, nodes: members + remotes.length };
}

/** The error if a change adds more resources than fit. Existing resources are always accepted. */
export function overCapacity(next: Element, previous: Element, members: number): string | undefined {
  const excess = excessOver(LIMIT, next, previous, members);
  if (excess === undefined) return undefined;
  const remedy =
    excess.nodes > members
      ? "Limit their probes to their own nodes with resource-discovery=exclusive, or move the others to a second cluster."
      : "Move the others to a second cluster.";
  return `This change leads to ${excess.count} resources. A cluster of ${excess.nodes} nodes can run ${excess.most} of this size. ${remedy}`;
}

/**
 * The error if a change exceeds the limit on resources or on parameters. A running configuration that is above a limit
 * already is accepted, as long as it does not grow.
 */
export function exceededCapacity(next: Element, previous: Element, members: number): string | undefined {
  return overCapacity(next, previous, members) ?? excessParameters(next, previous);
}

/** The warning if a change adds resources beyond the largest measured size. */
export function aboveMeasuredSize(next: Element, previous: Element): string | undefined {
  const excess = excessOver(MEASURED, next, previous, Math.max(2, membersIn(next)));
  if (excess === undefined) return undefined;
  return `${excess.count} resources on ${excess.nodes} nodes are more than Systole has been measured with (${excess.most} of this size). A busy node may be considered hung, and be fenced. Raise "mainSilenceMs" on all nodes, and test a failover.`;
}

/** The capacity check for a file. Only a warning: the file can be simulated, and a cluster may already run it. */
export function capacityProblems(cib: Element): Diagnostic[] {
  const empty = element("cib");
  const text = exceededCapacity(cib, empty, Math.max(2, membersIn(cib))) ?? aboveMeasuredSize(cib, empty);
  const path = "/cib/configuration/resources";
  return text === undefined ? [] : [{ severity: "warning", code: "too-large", element: "resources", path, text }];
}

function membersIn(cib: Element): number {
  return memberEntries(cib).length;
}

const countPrimitives = memoize((resources: Element) => primitivesIn(resources).length);

/** True if scheduling takes too long to block other work. */
export function isLarge(cib: Element): boolean {
  const nodes = membersIn(cib) + remoteNodes(cib).size;
  const resources = configSection(cib, "resources");
  return resources !== undefined && countPrimitives(resources) * nodes >= LARGE_FROM;
}

/** True if every node probes every resource. Otherwise only the scheduler could predict the number of histories. */
function probesEverywhere(cib: Element): boolean {
  if (!propertiesOf(cib, lastWritten(cib)).startupProbes) return false;
  const constraints = constraintsOf(cib);
  return constraints.every(({ attributes }) => (attributes["resource-discovery"] ?? "always") === "always");
}

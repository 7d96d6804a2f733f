// Marks an instance on a remote node as degraded if a write of its agent to the CIB was refused, or is known to need a
// grant that the resource lacks (cib/remote-grants.ts).

import type { Element } from "../../kernel/cib/element.ts";
import { isPartialView } from "../acl/partial.ts";
import { configurationAt } from "../cib/configuration.ts";
import { lastWritten } from "../cib/moment.ts";
import { nodeAttributes } from "../cib/node-attributes.ts";
import { grantCommand, knownWrites, recordedPrimary, targetsHost } from "../cib/remote-grants.ts";
import { remoteNodes } from "../cib/remote-nodes.ts";
import { findConfiguredNode } from "../cib/sections.ts";
import { nodeState } from "../cib/status-section.ts";
import { REFUSED_PREFIX, readRefusedWrites, refusalText } from "../records/refused-writes.ts";
import type { ResourceOnNode } from "./history.ts";
import { isReporting } from "./reports.ts";
import type { Activity } from "./schema.ts";

export function withWriteProblems(histories: ResourceOnNode[], cib: Element): ResourceOnNode[] {
  if (remoteNodes(cib).size === 0) return histories;

  const promoted = histories.filter(({ activity }) => activity.role === "Promoted");
  return histories.map((history) => {
    const { base, activity } = history;
    const primaries = promoted.filter((other) => other.base === base).map(({ node }) => node);
    const problem = writeProblem(cib, base, activity, primaries);
    if (problem === undefined) return history;
    return { ...history, activity: { ...activity, degraded: `${activity.degraded ?? ""} ${problem}`.trim() } };
  });
}

/**
 * Describes the refused or missing write of an instance, if any. `primaries`: the nodes on which the resource is
 * promoted.
 */
export function writeProblem(
  cib: Element,
  id: string,
  activity: Activity,
  primaries: readonly string[],
): string | undefined {
  const { node } = activity;
  if (!isReporting(activity) || !remoteNodes(cib).has(node)) return undefined;

  const attributes = nodeAttributes(configurationAt(cib, lastWritten(cib)), node, nodeState(cib, node));
  const { writes } = readRefusedWrites(attributes.get(REFUSED_PREFIX + id));
  if (writes.length > 0) return refusalText(cib, id, writes);
  // ACLs may hide the grants or the property.
  if (isPartialView(cib)) return undefined;

  const command = grantCommand(cib, id);
  if (command !== undefined) return `Its agent cannot replicate on a remote node without a grant: ${command}`;
  const isPrimary = primaries.includes(node) && activity.pending === undefined;
  return isPrimary ? unrecordedPrimary(cib, id, primaries) : undefined;
}

/**
 * Describes a primary that its agent's cluster property does not name. That happens if an earlier release refused the
 * write without recording it, because a recurring monitor does not repeat the write.
 */
function unrecordedPrimary(cib: Element, id: string, primaries: readonly string[]): string | undefined {
  const { primaryProperty } = knownWrites(cib, id);
  if (primaryProperty === undefined) return undefined;

  const named = recordedPrimary(cib, primaryProperty);
  if (named !== undefined) {
    // An address or the host of a guest may stand for the primary.
    const isNode = remoteNodes(cib).has(named) || findConfiguredNode(cib, named) !== undefined;
    if (!isNode || primaries.includes(named) || targetsHost(cib, id)) return undefined;
  }
  return `The property ${primaryProperty} does not name this primary, so its replicas may lack its data. To repair that, see docs/topics/remote-grants.md.`;
}

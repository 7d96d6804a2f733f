// The view of the cluster that agents get: nodes, node attributes, and the running instances of a clone.
//
// It is read from the CIB for one resource at a time, because agents query often and a full status is too slow.

import type { ClusterNode, RunningInstance } from "../../../sdk/context.ts";
import type { Element } from "../../kernel/cib/element.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import { configurationAt } from "../cib/configuration.ts";
import { lastWritten, type Moment } from "../cib/moment.ts";
import { hasMode } from "../cib/node-attributes.ts";
import { propertiesIn } from "../cib/properties.ts";
import { baseId } from "../cib/resources.ts";
import { historiesOf } from "../history/entries.ts";
import { readHistory } from "./history.ts";
import { type NodeFacts, readNodes } from "./nodes.ts";

function nodesOf(
  cib: Element,
  quorumState: QuorumState | undefined,
  moment: Moment,
): { nodes: NodeFacts[]; fencing: boolean } {
  const configuration = configurationAt(cib, moment);
  const fencing = propertiesIn(configuration).fencingEnabled;
  const nodes = readNodes(cib, [], { quorumState, configuration }).filter(({ type }) => type !== "ping");
  return { nodes: nodes.sort((a, b) => (a.name < b.name ? -1 : 1)), fencing };
}

/** All nodes, sorted by name. */
export function clusterNodes(cib: Element, quorumState?: QuorumState, moment = lastWritten(cib)): ClusterNode[] {
  return nodesOf(cib, quorumState, moment).nodes.map(({ name, type, state, attributes }) => ({
    name,
    online: state === "online",
    ...(type === "remote" ? { remote: true } : {}),
    ...(hasMode(attributes, "maintenance") ? { maintenance: true } : {}),
  }));
}

/** A permanent or transient node attribute; undefined if it is unset or the node is unknown. */
export function nodeAttribute(cib: Element, node: string, name: string, moment = lastWritten(cib)): string | undefined {
  return nodesOf(cib, undefined, moment)
    .nodes.find((one) => one.name === node)
    ?.attributes.get(name);
}

/** Where instances of the same resource run, sorted by node. */
export function runningInstances(
  cib: Element,
  resource: string,
  quorumState?: QuorumState,
  moment = lastWritten(cib),
): RunningInstance[] {
  const base = baseId(resource);
  const { nodes, fencing } = nodesOf(cib, quorumState, moment);
  const context = { promotable: false, failureTimeoutMs: 0, epochMs: 0, fencing };
  return nodes.flatMap(({ name, state, nodeState }) => {
    // A resource may still run on a lost node until that is fenced, which clears its history.
    if (nodeState === undefined || (state === "offline" && !fencing)) return [];
    return historiesOf(nodeState)
      .filter(({ attributes }) => baseId(attributes["id"] ?? "") === base)
      .map((history) => readHistory(history, name, context))
      .filter(({ activity }) => activity.role !== "Stopped" && activity.pending !== "starting")
      .map(({ id, activity }) => ({
        instance: id,
        node: name,
        role: activity.role === "Promoted" ? "promoted" : "running",
      }));
  });
}

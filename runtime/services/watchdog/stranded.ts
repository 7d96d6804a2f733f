// Finds stranded nodes: nodes with unmanaged services that the clean stop of other nodes would leave without quorum.
//
// A stranded node does not stop its services, so its watchdog would reset it. Nor may it keep feeding the watchdog: the
// other nodes may restart, reach quorum and count it as off. So it withdraws its promise while there is still quorum,
// and the stopping nodes wait for that. A partitioned node is reset as usual. README.md explains the promise.

import type { Element } from "../../kernel/cib/element.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import { effectiveQuorum, holdsQuorumAlone } from "../../kernel/quorum/effective.ts";
import type { QuorumConfig } from "../../kernel/quorum/types.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { remoteNodesIn } from "../../model/cib/remote-nodes.ts";
import { nodeState } from "../../model/cib/status-section.ts";
import { transientAttribute } from "../attributes/edits.ts";
import { unmanagedServices } from "../controller/maintenance/unmanaged.ts";
import { activeResources } from "../controller/status/history.ts";
import { isLeaving } from "../controller/status/node-states.ts";

/** The stranded members. The result depends only on the committed CIB and the view, so all members agree on it. */
export function strandedNodes(
  cib: Element,
  quorumState: QuorumState | undefined,
  quorum: (cib: Element) => QuorumConfig,
  moment: Moment,
): NodeId[] {
  if (quorumState === undefined || !isQuorumEnding(cib, quorumState, quorum)) return [];

  const configuration = configurationAt(cib, moment);
  const members = quorumState.view.members.map(({ id }) => id);
  return members.filter((id) => unmanagedServices(cib, configuration, `${id}`).length > 0);
}

/** The stranded remote nodes. If a node's connection is unmanaged, all of its services count, since they stay too. */
export function strandedRemoteNodes(
  cib: Element,
  quorumState: QuorumState | undefined,
  quorum: (cib: Element) => QuorumConfig,
  moment: Moment,
): string[] {
  const configuration = configurationAt(cib, moment);
  const nodes = remoteNodesIn(configuration);
  if (nodes.size === 0 || quorumState === undefined || !isQuorumEnding(cib, quorumState, quorum)) return [];

  const kept = new Set(quorumState.view.members.flatMap(({ id }) => unmanagedServices(cib, configuration, `${id}`)));
  const servicesOf = (node: string) =>
    kept.has(node) ? activeResources(cib, node) : unmanagedServices(cib, configuration, node);
  return [...nodes.keys()].filter((node) => servicesOf(node).length > 0);
}

/** True if some members are stopping, and the others have no quorum by themselves. */
function isQuorumEnding(cib: Element, quorumState: QuorumState, quorum: (cib: Element) => QuorumConfig): boolean {
  if (!quorumState.established || !quorumState.primary) return false;

  const members = quorumState.view.members.map(({ id }) => id);
  const isStopping = (id: string) =>
    isLeaving(nodeState(cib, id)) || (transientAttribute(cib, id, "shutdown") ?? "0") !== "0";
  const staying = members.filter((id) => !isStopping(`${id}`));
  return staying.length < members.length && !holdsQuorumAlone(effectiveQuorum(quorum(cib), quorumState.view), staying);
}

// Finds nodes with unmanaged services that a clean stop of others would leave without quorum.
//
// Such a node stops nothing, so its watchdog would reset it. It cannot keep feeding either: the others may restart, reach quorum and count it as off. So it
// withdraws its promise while there is still quorum, and the stopping nodes wait for that. A partitioned node is reset as usual.

import type { Element } from "../../kernel/cib/element.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import { effectiveQuorum, holdsQuorumAlone } from "../../kernel/quorum/effective.ts";
import type { QuorumConfig } from "../../kernel/quorum/types.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { nodeState, transientAttribute } from "../attributes/edits.ts";
import { unmanagedServices } from "../controller/maintenance/unmanaged.ts";
import { isLeaving } from "../controller/status/node-states.ts";

/** Depends only on the committed CIB and the view, so all members agree. */
export function strandedNodes(
  cib: Element,
  quorumState: QuorumState | undefined,
  quorum: (cib: Element) => QuorumConfig,
  moment: Moment,
): NodeId[] {
  if (quorumState?.established !== true || !quorumState.primary) return [];
  const members = quorumState.view.members.map(({ id }) => id);
  const isStopping = (id: string) =>
    isLeaving(nodeState(cib, id)) || (transientAttribute(cib, id, "shutdown") ?? "0") !== "0";
  const staying = members.filter((id) => !isStopping(`${id}`));
  if (staying.length === members.length) return [];
  if (holdsQuorumAlone(effectiveQuorum(quorum(cib), quorumState.view), staying)) return [];
  const configuration = configurationAt(cib, moment);
  return members.filter((id) => unmanagedServices(cib, configuration, `${id}`).length > 0);
}

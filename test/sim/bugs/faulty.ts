// Faulty code that is too long for a patch, or needs imports of its own.

import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { coordinatorOf, type NodeId, type View } from "../../../runtime/kernel/membership/view.ts";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import { nodeState, nodeStatePath } from "../../../runtime/model/cib/status-section.ts";
import { type ConfiguredNode, DOWN } from "../../../runtime/services/controller/status/node-states.ts";

/** Breaks a tie of seniority in favour of `self`. */
export function selfishCoordinator(view: View, self: NodeId): NodeId {
  const seniority = (id: NodeId) => view.members.find((member) => member.id === id)?.seniority ?? 0;
  return seniority(self) <= seniority(coordinatorOf(view)) ? self : coordinatorOf(view);
}

/** The CIB as Pacemaker would have it, whose plans start resources without quorum. */
export function withoutStandstill(cib: Element): Element {
  const path = [
    { name: "configuration" },
    { name: "crm_config" },
    { name: "cluster_property_set", id: "systole-cluster" },
  ];
  const edited = applyEdits(cib, [{ edit: "delete", path }]);
  return edited.ok ? edited.cib : cib;
}

/** The decision that records a listed node as down, if it has no state yet. */
export function downIfUnseen(cib: Element, node: ConfiguredNode | undefined) {
  if (node === undefined || nodeState(cib, `${node.id}`) !== undefined) return undefined;

  const edit: CibEdit = { edit: "set", path: nodeStatePath(`${node.id}`), attributes: { uname: node.name, ...DOWN } };
  return { edits: [edit], why: `${node.name} is added to the cluster` };
}

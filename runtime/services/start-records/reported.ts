// Start records in the status. A resource that may run on a node, but has no history there, is listed as a
// <start_record> in that node's <lrm> until its next result. The coordinator probes it, whatever the configuration
// says.

import { childNamed, childrenNamed, type Element, element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { given } from "../../kernel/objects.ts";
import { nodeState, nodeStatePath } from "../../model/cib/status-section.ts";
import type { ResourceIdentity } from "../calls.ts";

export const START_RECORD = "start_record";

export function recordElement({ id, class: agentClass, provider, type }: ResourceIdentity): Element {
  return element(START_RECORD, { id, class: agentClass, provider, type });
}

/** The resource and agent that a <start_record> or an <lrm_resource> names. */
export function identityIn({ attributes }: Element): ResourceIdentity {
  const { id = "", class: agentClass = "", provider, type = "" } = attributes;
  return { id, class: agentClass, ...given({ provider }), type };
}

/** The node's records that have no history. */
export function unobservedOn(cib: Element, nodeId: string): ResourceIdentity[] {
  const lrm = childNamed(nodeState(cib, nodeId), "lrm");
  const histories = childNamed(lrm, "lrm_resources");
  return childrenNamed(lrm, START_RECORD)
    .map(identityIn)
    .filter(({ id }) => childNamed(histories, "lrm_resource", id) === undefined);
}

/** The edit that lists a <start_record> in place of a history that is being deleted. */
export function reportEdit(nodeId: string, history: Element): CibEdit {
  return { edit: "put", parent: lrmPath(nodeId), element: recordElement(identityIn(history)) };
}

/** The edits that remove a resource's <start_record>, if it is listed. */
export function withdrawalEdits(cib: Element, nodeId: string, resource: string): CibEdit[] {
  if (childNamed(childNamed(nodeState(cib, nodeId), "lrm"), START_RECORD, resource) === undefined) return [];
  return [{ edit: "delete", path: [...lrmPath(nodeId), { name: START_RECORD, id: resource }] }];
}

function lrmPath(nodeId: string) {
  return [...nodeStatePath(nodeId), { name: "lrm", id: nodeId }];
}

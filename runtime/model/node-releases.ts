// The releases that the nodes have last reported.

import type { Element } from "../kernel/cib/element.ts";
import { nodeState, nodeStates } from "./cib/status-section.ts";
import { quorumRequestOf } from "./records/quorum.ts";
import { RELEASE } from "./status/nodes.ts";

/** Whether any node, including remote and offline nodes, may run a release that matches `older`. */
export function mayRunRelease(cib: Element, older: RegExp): boolean {
  const isUnknown = (id: number) => nodeState(cib, `${id}`)?.attributes[RELEASE] === undefined;
  if (quorumRequestOf(cib)?.unreported.some(isUnknown)) return true;
  return nodeStates(cib).some(({ attributes }) => older.test(attributes[RELEASE] ?? ""));
}

// Reads and writes what the cluster records about the watchdogs and the fences of remote nodes.

import { applyEdits } from "../../../kernel/cib/edits.ts";
import { type Element, element } from "../../../kernel/cib/element.ts";
import type { CibEdit } from "../../../kernel/messages.ts";
import { cachedPerConfiguration } from "../../../model/cib/configuration.ts";
import { remoteNodesIn } from "../../../model/cib/remote-nodes.ts";
import { configuredNode, NODES } from "../../../model/cib/sections.ts";
import { nodeRecord, WATCHDOG_PROMISE } from "../../../model/records/node-records.ts";
import { promiseEdits } from "../../../model/watchdog.ts";
import type { RemoteEndpoint } from "../../remote/contract.ts";
import { remoteState } from "../../remote/node-state.ts";

/** The nodes that can have a lease. A guest is fenced through its machine instead. */
export const leaseEndpointsIn = cachedPerConfiguration((configuration): ReadonlyMap<string, RemoteEndpoint> => {
  const nodes = [...remoteNodesIn(configuration).values()].filter(({ kind }) => kind === "remote");
  return new Map(nodes.map(({ name, server = name, port }) => [name, { node: name, server, port }]));
});

/** The time that the node has promised, `WITHDRAWN` (terms.ts), or undefined if nothing is recorded. */
export function recordedPromiseMs(cib: Element, node: string): number | undefined {
  const text = nodeRecord(cib, node, WATCHDOG_PROMISE);
  return text === undefined ? undefined : Number.parseInt(text, 10) || 0;
}

/** The edits that record or remove a promise. They add the node's entry in <nodes> if it has none yet. */
export function recordEdits(cib: Element, node: string, totalMs: number | undefined): readonly CibEdit[] {
  const promise = totalMs === undefined ? undefined : { totalMs };
  if (promise === undefined || configuredNode(cib, node) !== undefined) return promiseEdits(cib, node, promise);

  const entry = element("node", { type: "remote", id: node, uname: node });
  const listing: CibEdit = { edit: "put", parent: NODES, element: entry };
  const listed = applyEdits(cib, [listing]);
  return listed.ok ? [listing, ...promiseEdits(listed.cib, node, promise)] : [];
}

/** Returns a test of whether the node has been recorded as off since this CIB. */
export function watchFence(cib: Element, node: string): (later: Element) => boolean {
  const stampIn = (document: Element): string => remoteState(document, node)?.attributes["node_fenced"] ?? "0";
  const before = stampIn(cib);
  return (later) => ![before, "0"].includes(stampIn(later));
}

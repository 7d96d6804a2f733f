// Simulates the loss of a remote or guest node. Quorum does not change: the cluster sees only a failed connection.

import assert from "node:assert/strict";
import { StatusDraft } from "../../formats/simulate/status-draft.ts";
import { applyEdits } from "../../kernel/cib/edits.ts";
import { type Element, element } from "../../kernel/cib/element.ts";
import { CONNECTION_AGENT } from "../../model/agent-names.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { isConnected, memberEntries, type RemoteNode, remoteNodes } from "../../model/cib/remote-nodes.ts";
import { putConstraint } from "../../model/edits/plan.ts";
import type { Cluster, ScheduleOptions } from "../../services/scheduler/mod.ts";

import type { Duration } from "./durations.ts";
import type { LostNode } from "./survivors.ts";

/**
 * The remote nodes whose loss is predicted. Guest nodes are left out: the loss of their host covers them, and the
 * cluster restarts a guest that fails by itself.
 */
export function fencedRemotes(cib: Element): LostNode[] {
  return [...remoteNodes(cib).values()].filter(({ kind }) => kind === "remote").map(asLostNode);
}

export function connectedRemotes(cib: Element): LostNode[] {
  return fencedRemotes(cib).filter(({ name }) => isConnected(cib, name));
}

export function asLostNode(remote: RemoteNode): LostNode {
  return { name: remote.name, remote };
}

function connectionOf({ instances }: Cluster, name: string) {
  const connection = instances.find(({ primitive }) => primitive.connectsTo === name);
  const monitor = connection?.primitive.operations.find(
    (operation) => operation.name === "monitor" && operation.intervalMs > 0,
  );
  return { owners: connection?.active.map(({ node }) => node.name) ?? [], monitor };
}

/** A silent node is lost after the timeout of its connection's monitor. */
export function remoteDetection(cluster: Cluster, name: string): Duration {
  const durationMs = connectionOf(cluster, name).monitor?.timeoutMs;
  return durationMs === undefined ? { durationMs: 0, source: "none" } : { durationMs, source: "configured" };
}

/**
 * The CIB after the node's connection has failed. A remote node stays away, so its connection is banned from all
 * members. A guest node comes back with its machine.
 */
export function cibAfterRemoteLoss(
  cib: Element,
  cluster: Cluster,
  remote: RemoteNode,
  options: ScheduleOptions,
): Element {
  const { name: resource, kind } = remote;
  const { owners, monitor } = connectionOf(cluster, resource);
  const status = new StatusDraft(cib, { ...options, startFailureFatal: true });
  for (const node of owners) {
    const result = { target: 0, result: OCF.genericError, exitReason: "" };
    const ran = { resource, operation: "monitor", intervalMs: monitor?.intervalMs ?? 1, node, ...result };
    status.countFailure(ran);
    status.record(ran, CONNECTION_AGENT);
  }

  const bans = (kind === "remote" ? memberEntries(cib) : []).map(({ attributes: { id, uname: node } }) =>
    putConstraint(element("rsc_location", { id: `lost-${resource}-${id}`, rsc: resource, node, score: "-INFINITY" })),
  );
  const edited = applyEdits(status.toCib(), bans);
  assert.ok(edited.ok);
  return edited.cib;
}

/** The node and the guests that go down with it. */
export function withGuests(cluster: Cluster, name: string): string[] {
  const guests = [...cluster.links].filter(([, { host }]) => host?.active.some(({ node }) => node.name === name));
  return [name, ...guests.flatMap(([guest]) => withGuests(cluster, guest.name))];
}

// Guards against changes that would get a remote node fenced. If its services are unmanaged or its connection is down,
// the cluster cannot stop them, and could end them only with a fence.

import type { Problem } from "../../advice/problem.ts";
import { problem } from "../../advice/table.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { isConnected, isSeen, remoteNodes } from "../../model/cib/remote-nodes.ts";
import { commandLine } from "../../model/command-line.ts";
import { clusterStatus } from "../../model/status.ts";
import { refused } from "../../os/errors.ts";
import { refusedDeletion } from "../../services/remote/deletion.ts";
import { activeServices, type LeftRunning, leftRunning, leftRunningText } from "../left-running.ts";

/** The services of remote nodes that are unmanaged, or out of reach. */
export function heldOnRemoteNodes(cib: Element): LeftRunning[] {
  const nodes = remoteNodes(cib);
  if (nodes.size === 0) return [];

  const detached = activeServices(cib).filter(({ node }) => !isConnected(cib, node));
  const unmanaged = leftRunning(cib).filter(({ node }) => isConnected(cib, node));
  return [...detached, ...unmanaged].filter(({ node }) => nodes.get(node)?.kind === "remote");
}

export function formatHeld(held: LeftRunning): string {
  const confirm = commandLine("fence", "confirm", held.node);
  const remedy = `Connect ${held.node} and end the maintenance first. If its machine is off, run "${confirm}".`;
  return `The cluster cannot stop ${leftRunningText([held])} now, and would have to fence that node. ${remedy}`;
}

/**
 * Returns the warnings for a change that ends the maintenance of a disconnected node.
 * @throws SystoleError `protected` for the deletion of a remote node whose services cannot be stopped first.
 */
export function checkRemoteNodes(before: Element, after: Element): Problem[] {
  const held = heldOnRemoteNodes(before);
  // The cluster cannot stop a node's services if it does not know them (`isSeen`), or if they are unmanaged or out of
  // reach.
  const isStuck = (name: string) => !isSeen(before, name) || held.some(({ node }) => node === name);
  const deletesStuck = [...remoteNodes(before).keys()].some((name) => !remoteNodes(after).has(name) && isStuck(name));
  const refusal = deletesStuck ? refusedDeletion(before, after) : undefined;
  if (refusal !== undefined) throw refused("protected", refusal);

  const isUnmanagedIn = (cib: Element, name: string) => leftRunning(cib).some(({ node }) => node === name);
  const released = held.filter(
    ({ node }) => !isConnected(before, node) && isUnmanagedIn(before, node) && !isUnmanagedIn(after, node),
  );
  if (released.length === 0) return [];

  const { resources } = clusterStatus(after);
  return released.map((services) => {
    const isDisabled = resources.some(({ id, disabled }) => id === services.node && disabled);
    const outlook = isDisabled
      ? `The cluster manages nothing there until the node is connected: ${commandLine("resource", "start", services.node)}`
      : "That node is fenced unless a member can connect to it.";
    return problem("left-running", `Still running: ${leftRunningText([services])}. ${outlook}`, services.node);
  });
}

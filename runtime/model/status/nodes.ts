// Derives each node's state from its recorded <node_state> and the current membership view.

import type { Element } from "../../kernel/cib/element.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import type { Configuration } from "../cib/configuration.ts";
import { nodeAttributes } from "../cib/node-attributes.ts";
import { propertiesIn } from "../cib/properties.ts";
import { remoteNodesIn } from "../cib/remote-nodes.ts";
import { configuredNodes } from "../cib/sections.ts";
import { nodeStates } from "../cib/status-section.ts";
import { isTrue } from "../values/text.ts";
import type { ConnectionStatus, NodeState, NodeStatus } from "./schema.ts";

/** The <node_state> attribute with the node's release. */
export const RELEASE = "systole-version";

/**
 * An attribute of a remote node's <node_state>: MEMBER.INCARNATION.EPOCH of its owner, the member that holds its
 * connection.
 */
export const OWNER = "systole-owner";

/**
 * An attribute of a remote node's <node_state>: the last EPOCH that a coordinator has issued for an owner. A higher
 * epoch outdates earlier owners. It is normally the coordinator's time in milliseconds.
 */
export const ISSUED_EPOCH = "systole-epoch";

/** The <node_state> attribute with the incarnation that it describes. */
export const INCARNATION = "systole-incarnation";

/**
 * An attribute that the coordinator writes in a member's <node_state>: INCARNATION.MACHINE.BOOT of the incarnation that
 * may have left services running.
 */
export const OPEN_INCARNATION = "systole-open";

/**
 * An attribute of a remote node's <node_state>: the cluster has stopped the connection while unmanaged services ran,
 * and has not tried to connect since.
 */
export const LEFT_RUNNING = "systole-left-running";

/** The node is lost, or is a member again without having been fenced. */
export function needsFence({ state, restartedUnclean }: Pick<NodeStatus, "state" | "restartedUnclean">): boolean {
  return state === "unclean" || restartedUnclean === true;
}

/** A node's state, before its resources are considered. */
export interface NodeFacts {
  readonly id: string;
  readonly name: string;
  readonly type: string;
  readonly element: Element | undefined;
  readonly nodeState: Element | undefined;
  readonly attributes: ReadonlyMap<string, string>;
  readonly state: NodeState;
  readonly reason?: string;
  readonly restartedUnclean?: true;
  readonly leftRunning?: NonNullable<NodeStatus["leftRunning"]>;
  readonly connection?: ConnectionStatus;
  /** A remote or guest node that may run services, although no member is connected to it and no fence is due. */
  readonly isUnobserved?: true;
}

export interface NodeContext {
  readonly quorumState: QuorumState | undefined;
  readonly configuration: Configuration;
}

/** All nodes in the configuration or the status section, in configuration order. */
export function readNodes(
  cib: Element,
  configured: readonly { readonly id: number; readonly name: string }[],
  context: NodeContext,
): NodeFacts[] {
  const states = new Map<string, Element>();
  for (const state of nodeStates(cib)) {
    states.set(state.attributes["id"] ?? state.attributes["uname"] ?? "", state);
  }

  const elements = configuredNodes(cib);
  const nodes: NodeFacts[] = elements.map((element) => {
    const id = element.attributes["id"] ?? "";
    const { uname: name = id, type = "member" } = element.attributes;
    return facts(id, name, type, element, states.get(id), context);
  });

  const known = new Set(nodes.map((node) => node.id));
  for (const { id, name } of configured) {
    if (!known.has(`${id}`)) nodes.push(facts(`${id}`, name, "member", undefined, states.get(`${id}`), context));
    known.add(`${id}`);
  }

  const named = new Set(nodes.map((node) => node.name));
  for (const name of remoteNodesIn(context.configuration).keys()) {
    if (known.has(name) || named.has(name)) continue;
    nodes.push(facts(name, name, "remote", undefined, states.get(name), context));
    known.add(name);
  }

  for (const [id, state] of states) {
    if (known.has(id)) continue;
    const name = state.attributes["uname"] ?? id;
    nodes.push(
      facts(id, name, isTrue(state.attributes["remote_node"]) ? "remote" : "member", undefined, state, context),
    );
  }

  return nodes;
}

function facts(
  id: string,
  name: string,
  type: string,
  element: Element | undefined,
  nodeState: Element | undefined,
  context: NodeContext,
): NodeFacts {
  const attributes = nodeAttributes(context.configuration, id, nodeState);
  const derived =
    type === "remote" || type === "ping"
      ? recordedConnection(type === "remote" ? nodeState : undefined)
      : deriveState(id, nodeState, attributes, context);
  return { id, name, type, element, nodeState, attributes, ...derived };
}

/**
 * The state of a remote node, as the coordinator has recorded it. The status refines this by the histories
 * (remote-nodes.ts).
 */
function recordedConnection(nodeState: Element | undefined): DerivedState {
  return { state: holds(nodeState?.attributes["in_ccm"]) ? "online" : "offline" };
}

/**
 * Whether `in_ccm` or `crmd` of a <node_state> is set: to true, to online, or (since Pacemaker 2.1.7) to a timestamp.
 */
function holds(text: string | undefined): boolean {
  return text !== undefined && (isTrue(text) || text === "online" || Number(text) > 1);
}

interface DerivedState {
  readonly state: NodeState;
  readonly reason?: string;
  readonly restartedUnclean?: true;
}

/** The state of a member: the recorded state, corrected by the current view, which may be newer. */
function deriveState(
  id: string,
  nodeState: Element | undefined,
  attributes: ReadonlyMap<string, string>,
  context: NodeContext,
): DerivedState {
  const written = recordedState(nodeState, attributes, context);
  const view = context.quorumState?.view;
  if (view === undefined) return written;

  const member = view.members.find((one) => `${one.id}` === id);
  if (member !== undefined) {
    if (written.state === "online" || written.state === "shutting-down") return written;
    const hasRestarted = Number(nodeState?.attributes[INCARNATION]) < member.incarnation;
    if (written.state === "unclean" && hasRestarted) {
      const reason = "it has restarted after a failure, and has to be fenced before it can run resources";
      return { state: "pending", reason, restartedUnclean: true };
    }
    return { state: "pending", reason: "it is a member, but is still joining" };
  }

  // The node is not in the view. Its `account` is what the quorum layer knows about its absence.
  const account = context.quorumState?.missing.find((one) => `${one.id}` === id)?.account;
  const left = account === "left" || view.departures.some((one) => `${one.id}` === id && one.cause === "left");
  if (left || account === "fenced" || account === "loss-accepted") return { state: "offline" };
  if (written.state === "offline" || written.state === "unclean") return written;
  if (!propertiesIn(context.configuration).fencingEnabled) return { state: "offline" };
  return { state: "unclean", reason: "it is no longer a member, and not confirmed off yet" };
}

/**
 * The state from the status section alone, as Pacemaker's scheduler determines it. `in_ccm`: the node is in the
 * membership. `crmd`: its daemon is up. `join`: it has joined the coordinator. `expected`: "down" if its absence is no
 * failure.
 */
function recordedState(
  nodeState: Element | undefined,
  attributes: ReadonlyMap<string, string>,
  context: NodeContext,
): DerivedState {
  const { fencingEnabled, startupFencing } = propertiesIn(context.configuration);
  if (nodeState === undefined) {
    if (!startupFencing) return { state: "offline" };
    return { state: "unclean", reason: "it has not been seen since the cluster started" };
  }

  const { in_ccm: inView, crmd, join, expected = "down" } = nodeState.attributes;
  const member = holds(inView);
  const isDaemonUp = holds(crmd);
  const leaving = Number(attributes.get("shutdown") ?? "0") > 0;
  if (member && isDaemonUp && join === "member") return { state: leaving ? "shutting-down" : "online" };
  if (leaving || expected === "down") {
    return member || isDaemonUp
      ? { state: "pending", reason: "it is not ready to run resources" }
      : { state: "offline" };
  }

  if (!fencingEnabled) return member && isDaemonUp ? { state: "pending" } : { state: "offline" };
  if (!member) return { state: "unclean", reason: "it is no longer part of the cluster and not confirmed off" };
  if (!isDaemonUp) return { state: "unclean", reason: "its Systole process has exited" };
  return { state: "pending", reason: "it has not joined yet" };
}

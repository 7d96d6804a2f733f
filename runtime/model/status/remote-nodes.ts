// Derives the state of remote, guest and bundle nodes, as the scheduler does. It follows from the state of the node's
// connection resource and, for a guest, of its "host": the resource that runs its machine or container. The "owner" is
// the member that holds the connection. This module also decides whether the state of the node's resources is known. A
// node is "unobserved" if it may run services although no member is connected and no fence is due. A "handover" is a
// change of the owner.

import type { Element } from "../../kernel/cib/element.ts";
import { given, groupBy } from "../../kernel/objects.ts";
import { hasMode } from "../cib/node-attributes.ts";
import { isLost, LAST_HEARD, type RemoteNode } from "../cib/remote-nodes.ts";
import { historiesOf } from "../history/entries.ts";
import { awaitsKey, lacksKey, mayRunServices } from "../records/remote-access.ts";
import { isTrue } from "../values/text.ts";
import type { Configured } from "./configured.ts";
import type { ResourceOnNode } from "./history.ts";
import { INCARNATION, ISSUED_EPOCH, LEFT_RUNNING, type NodeFacts, OWNER } from "./nodes.ts";
import type { ConnectionStatus, NodeState } from "./schema.ts";

export interface RemoteContext {
  readonly remotes: ReadonlyMap<string, RemoteNode>;
  readonly configuration: Element;
  readonly configured: Configured;
  readonly fencing: boolean;
  readonly isClusterInMaintenance: boolean;
  /** ACLs hide a part of the CIB, so what seems deleted may only be hidden. */
  readonly isPartial: boolean;
  readonly epochMs: number | undefined;
}

interface Evidence extends RemoteContext {
  readonly byResource: ReadonlyMap<string, readonly ResourceOnNode[]>;
  readonly byNode: ReadonlyMap<string, readonly ResourceOnNode[]>;
  /** The nodes by name. Each remote node is replaced as soon as its state is derived. */
  readonly judged: Map<string, NodeFacts>;
}

interface Verdict extends Pick<NodeFacts, "leftRunning" | "isUnobserved"> {
  readonly state: NodeState;
  readonly connection: ConnectionStatus["state"];
  readonly reason?: string;
}

const RECONNECTING: Verdict = {
  state: "pending",
  connection: "reconnecting",
  reason: "no member holds its connection at the moment",
  isUnobserved: true,
};
const HANDOVER: Verdict = { state: "online", connection: "reconnecting" };
/** A lost node whose connection is unmanaged, as in the maintenance of the cluster. It is not fenced. */
const LOST_UNMANAGED: Verdict = { state: "offline", connection: "lost", isUnobserved: true };

/**
 * For this long after a change of the owner, the last results still count, as they do between two monitors. The change
 * itself takes milliseconds.
 */
export const HANDOVER_MS = 3_000;

/**
 * The order in which nodes are judged, because a guest's machine may run on a remote node, and a bundle's container on
 * either.
 */
const HOSTS_FIRST = ["remote", "guest", "bundle"];

/**
 * Sets the state of each remote node, and drops the histories of those that count as off. The members must have their
 * final state already.
 */
export function withRemoteStates(
  nodes: readonly NodeFacts[],
  histories: readonly ResourceOnNode[],
  context: RemoteContext,
): { readonly nodes: readonly NodeFacts[]; readonly histories: readonly ResourceOnNode[] } {
  const remotes = nodes.filter(({ type }) => type === "remote");
  if (remotes.length === 0) return { nodes, histories };

  const judged = new Map(nodes.map((node) => [node.name, node]));
  const byResource = groupBy(histories, ({ base }) => base);
  const byNode = groupBy(histories, ({ node }) => node);
  const rank = ({ name }: NodeFacts): number => HOSTS_FIRST.indexOf(context.remotes.get(name)?.kind ?? "remote");
  for (const node of remotes.sort((one, other) => rank(one) - rank(other)))
    judged.set(node.name, judge(node, { ...context, byResource, byNode, judged }));

  // A deleted replica leaves its <node_state> behind, but nothing that an operator has to remove.
  const isForgotten = ({ name, element, nodeState, connection }: NodeFacts): boolean =>
    connection?.state === "deleted" &&
    element === undefined &&
    nodeState?.attributes[INCARNATION] !== undefined &&
    awaitsKey(context.configuration, name);
  const isGone = (node: NodeFacts | undefined): boolean =>
    node?.type === "remote" && node.state === "offline" && !node.isUnobserved;
  return {
    nodes: nodes
      .map((node) => (node.type === "remote" ? (judged.get(node.name) ?? node) : node))
      .filter((node) => !isForgotten(node)),
    histories: histories
      .filter(({ node }) => !isGone(judged.get(node)))
      .map((history) => withUnknownMark(history, judged)),
  };
}

/** Marks what was last active on an unobserved node, and the connection of that node. */
function withUnknownMark(history: ResourceOnNode, nodes: ReadonlyMap<string, NodeFacts>): ResourceOnNode {
  const { node, base, activity } = history;
  const isActive = activity.role !== "Stopped" || activity.pending !== undefined;
  const isUnobserved = nodes.get(node)?.isUnobserved || (nodes.get(base)?.isUnobserved && !activity.pending);
  return isActive && isUnobserved ? { ...history, activity: { ...activity, unknown: true } } : history;
}

function judge(node: NodeFacts, evidence: Evidence): NodeFacts {
  const remote = evidence.remotes.get(node.name);
  if (remote === undefined && evidence.isPartial) return node;

  const host = remote === undefined ? formerHost(node, evidence) : remote.host;
  const keyless = judgeKeyless(node, host, evidence);
  const { connection: state, ...verdict } =
    keyless ?? (host === undefined ? judgeRemote(node, evidence) : judgeGuest(node, host, evidence));

  const connection = {
    state,
    ...given({
      owner: state === "connected" ? ownerOf(node, evidence) : undefined,
      server: remote?.server,
      port: remote?.port,
      host,
      hostNode: host === undefined ? undefined : activeOf(host, evidence)[0]?.node,
      bundle: remote?.bundle,
      lacksKey: keyless && true,
    }),
  };
  return { ...node, ...verdict, connection };
}

/** The machine or container of a deleted guest, as long as it is connected. The history of the connection names it. */
function formerHost({ name }: NodeFacts, evidence: Evidence): string | undefined {
  const histories = [...evidence.judged.values()].flatMap(({ nodeState }) => historiesOf(nodeState));
  const hosts = histories.flatMap(({ attributes: { id, container } }) => (id === name ? (container ?? []) : []));
  return activeOf(name, evidence).length === 0 ? undefined : hosts.find((host) => activeOf(host, evidence).length > 0);
}

/**
 * The verdict if the connection fails because the node's key is lost or differs. Such a node is unclean if it may run
 * services, because no member can see or stop them. Undefined if the ordinary rules apply: its host is off, it is
 * connected anyway, it has never had a key, or it is disabled and runs nothing.
 */
function judgeKeyless(node: NodeFacts, host: string | undefined, evidence: Evidence): Verdict | undefined {
  const { name, nodeState } = node;
  const failures = (evidence.byResource.get(name) ?? []).flatMap(({ failedOperations }) => failedOperations);
  if (!lacksKey(failures.map(({ operation, rc }) => ({ operation, result: rc })))) return undefined;

  const isOff = host !== undefined && activeOf(host, evidence).length === 0;
  if (isOff || activeOf(name, evidence).length > 0 || hasNoKey(node, evidence)) return undefined;
  if (mayRunServices(evidence.configuration, name, nodeState))
    return { state: "unclean", connection: "unreachable", reason: "the cluster lacks its key" };
  return isDisabled(node, evidence) ? undefined : { state: "offline", connection: "unreachable" };
}

/**
 * The verdict for a remote node. The first case that applies decides:
 * - It is connected, fenced, or in a handover.
 * - It runs services that the cluster must leave alone. If it was disconnected on purpose, they were left running. If
 *   it was lost while its connection is unmanaged, it is unobserved. Neither calls for a fence.
 * - Its connection broke, or failed while it ran services. It is unclean if the cluster may fence it, else offline.
 * - It runs services, and nothing has failed: it waits for a new owner.
 * - It runs nothing, and is offline.
 */
function judgeRemote(node: NodeFacts, evidence: Evidence): Verdict {
  const connections = evidence.byResource.get(node.name) ?? [];
  const isManaged = managed(node.name, evidence);
  const isFenced = Number(node.nodeState?.attributes["node_fenced"]) > 0;
  const failed = connections.filter(({ activity }) => activity.failed);
  const isBroken =
    isSilent(node.nodeState) || failed.some(({ failedOperations }) => failedOperations.some(breaksConnection));
  if (ownerOf(node, evidence) !== undefined && !isBroken) return connected(node, evidence);
  if (isFenced) return absent(node, "fenced", evidence);
  if (failed.length === 0 && isInHandover(node, evidence)) return HANDOVER;

  // The failed connection may have been stopped since.
  const hasBroken = node.state === "offline" && connections.some((one) => one.failedOperations.some(breaksConnection));
  const resources = servicesOn(node, evidence);

  // A node that the cluster leaves alone keeps its services, and is not fenced for a connection that was closed on
  // purpose.
  const isLeftAlone = !isManaged || hasMode(node.attributes, "maintenance") || awaitsConnection(node);
  if (resources > 0 && isLeftAlone) {
    if (!(isBroken || hasBroken) || hasLeft(node)) return leftRunning(node, evidence);
    if (!isManaged) return LOST_UNMANAGED;
  }

  if (isBroken || ((failed.length > 0 || hasBroken) && resources > 0)) {
    const reason = "its connection was lost, and it is not confirmed off";
    return evidence.fencing && isManaged && !(isLeftAlone && hasLeft(node))
      ? { state: "unclean", connection: "lost", reason }
      : { state: "offline", connection: "lost" };
  }

  // Its services run on while no member holds the connection.
  if (resources > 0 || activeOf(node.name, evidence).length > 0) return RECONNECTING;
  return absent(node, failed.length > 0 ? "unreachable" : "stopped", evidence);
}

/** The online member on which the connection runs. */
function ownerOf({ name }: NodeFacts, evidence: Evidence): string | undefined {
  return activeOf(name, evidence).find(({ node }) => isReachable(node, evidence))?.node;
}

/**
 * Whether this <node_state> records a loss, which the history of the connection need not show. A status that 0.2.0
 * wrote records it only by keeping the owner of a node that is not connected.
 */
export function isSilent(state: Element | undefined): boolean {
  return isLost(state) || (state?.attributes[OWNER] !== undefined && !isTrue(state.attributes["in_ccm"]));
}

/**
 * Whether the connection is changing hands: the next owner has just been chosen, or the present owner probes the
 * connection again, as after a cleanup.
 */
function isInHandover({ state, nodeState }: NodeFacts, { epochMs, judged }: Evidence): boolean {
  const record = nodeState?.attributes ?? {};
  if (record["expected"] !== "member" || isTrue(record[LEFT_RUNNING]) || isSilent(nodeState)) return false;

  const isOwner = (member: NodeFacts): boolean =>
    member.state === "online" &&
    record[OWNER]?.startsWith(`${member.id}.${member.nodeState?.attributes[INCARNATION]}.`) === true;
  if (state === "online" && [...judged.values()].some(isOwner)) return true;

  // The issued epoch (nodes.ts) is the time at which the coordinator chose the owner. That clock may be ahead.
  const isRecent = epochMs !== undefined && Math.abs(epochMs - Number(record[ISSUED_EPOCH])) < HANDOVER_MS;
  return isRecent && record[LAST_HEARD] === undefined;
}

/** Its daemon has announced its stop, or the cluster has disconnected it. */
function hasLeft(node: NodeFacts): boolean {
  return node.attributes.has("shutdown") || awaitsConnection(node);
}

/**
 * True if the cluster disconnected the node while unmanaged services ran. As in the scheduler, they stay unmanaged
 * until the cluster connects again.
 */
function awaitsConnection({ nodeState, attributes }: NodeFacts): boolean {
  return isTrue(nodeState?.attributes[LEFT_RUNNING]) && !attributes.has("shutdown");
}

/**
 * The verdict for a guest or a bundle's replica. Stopping its host is its fence. So after a failure of the host or of
 * the connection, it is unclean only if it ran services and the cluster manages the host. A guest in maintenance is
 * spared too, if it has only left (`hasLeft`) and no operation has failed.
 */
function judgeGuest(node: NodeFacts, host: string, evidence: Evidence): Verdict {
  const hasOwner = ownerOf(node, evidence) !== undefined;
  const isMoving = !hasOwner && isInHandover(node, evidence);
  const isLeft = (member: string): boolean => evidence.judged.get(member)?.leftRunning !== undefined;
  // The member that held the connection has left cleanly, with its services running.
  const left = activeOf(node.name, evidence).find((one) => isLeft(one.node));
  if (left !== undefined && !hasOwner && !isMoving)
    return leftRunning(node, evidence, evidence.judged.get(left.node)?.leftRunning?.upgrade);

  const isDown = (id: string): boolean =>
    (evidence.byResource.get(id) ?? []).some(
      ({ activity, node: on }) =>
        activity.failed || (activity.role !== "Stopped" && evidence.judged.get(on)?.state === "unclean" && !isLeft(on)),
    );
  const runs = activeOf(host, evidence).length > 0;

  const hasFailed =
    isSilent(node.nodeState) || (evidence.byResource.get(node.name) ?? []).some(({ activity }) => activity.failed);
  const isExpected = node.nodeState?.attributes["expected"] === "member";

  // The guest should be up and its host runs, but no member holds the connection.
  if (isExpected && runs && !isDown(host) && !hasFailed && !hasOwner) {
    if (isMoving) return HANDOVER;
    return activeOf(host, evidence).some(({ node: on }) => isLeft(on)) ? leftRunning(node, evidence) : RECONNECTING;
  }

  // The host or the connection has failed.
  if (isDown(host) || (isDown(node.name) && !hasOwner) || hasFailed) {
    const isManaged = managed(host, evidence);
    if (servicesOn(node, evidence) === 0 || (!runs && !isManaged))
      return absent(node, runs ? "unreachable" : "stopped", evidence);

    const isSpared = hasMode(node.attributes, "maintenance") && !isDown(host) && !isDown(node.name);
    if ((!isManaged || isSpared) && hasLeft(node)) return leftRunning(node, evidence);
    if (!isManaged) return LOST_UNMANAGED;

    const reason = isDown(host) ? `${host} has failed, or its node is lost` : "its connection was lost";
    return { state: "unclean", connection: "lost", reason };
  }

  // Nothing has failed.
  if (!runs) return absent(node, "stopped", evidence);
  if (hasOwner) return connected(node, evidence);
  if (hasNoKey(node, evidence)) return absent(node, "stopped", evidence);

  const reason = `${host} runs, but no member is connected yet`;
  return { state: "pending", connection: "connecting", reason, isUnobserved: true };
}

function leftRunning(node: NodeFacts, evidence: Evidence, upgrade = false): Verdict {
  const resources = servicesOn(node, evidence);
  if (resources === 0) return absent(node, "stopped", evidence);
  return { state: "offline", connection: "stopped", leftRunning: { resources, upgrade }, isUnobserved: true };
}

/**
 * Whether a failed operation broke an established connection. A connection that could not be made has started nothing.
 */
function breaksConnection({ operation }: ResourceOnNode["failedOperations"][number]): boolean {
  return operation !== "start" && operation !== "probe";
}

function connected(node: NodeFacts, evidence: Evidence): Verdict {
  const isLeaving = Number(node.attributes.get("shutdown")) > 0 || isDisabled(node, evidence);
  return { state: isLeaving ? "shutting-down" : "online", connection: "connected" };
}

/**
 * The verdict for a node that is offline and runs nothing. A deletion, a disabled resource or a missing key takes
 * precedence over `cause`.
 */
function absent(node: NodeFacts, cause: "fenced" | "unreachable" | "stopped", evidence: Evidence): Verdict {
  if (!evidence.remotes.has(node.name)) return { state: "offline", connection: "deleted" };
  if (isDisabled(node, evidence)) return { state: "offline", connection: "disabled" };

  if (hasNoKey(node, evidence)) return { state: "offline", connection: "not-joined" };

  const isNew = cause === "unreachable" && node.nodeState?.attributes[INCARNATION] === undefined;
  return { state: "offline", connection: isNew ? "never-connected" : cause };
}

function hasNoKey({ name }: NodeFacts, { configuration, remotes }: Evidence): boolean {
  return remotes.get(name)?.kind !== "bundle" && awaitsKey(configuration, name);
}

function isDisabled({ name }: NodeFacts, { remotes, configured }: Evidence): boolean {
  const { host = name, bundle } = remotes.get(name) ?? {};
  if (bundle !== undefined) return configured.tree.some(({ id, disabled }) => id === bundle && disabled);
  return configured.primitives.get(host)?.isDisabled === true;
}

function managed(resource: string, { configured, isClusterInMaintenance }: Evidence): boolean {
  return !isClusterInMaintenance && configured.primitives.get(resource)?.isManaged !== false;
}

/** The instances that run and have not failed. */
function activeOf(resource: string, { byResource }: Evidence): ResourceOnNode[] {
  return (byResource.get(resource) ?? []).filter(
    ({ activity: { role, failed, pending } }) => role !== "Stopped" && !failed && pending !== "starting",
  );
}

function isReachable(member: string, { judged }: Evidence): boolean {
  const state = judged.get(member)?.state;
  return state === "online" || state === "shutting-down";
}

function servicesOn({ name }: NodeFacts, { byNode }: Evidence): number {
  return (byNode.get(name) ?? []).filter(({ activity }) => activity.role !== "Stopped").length;
}

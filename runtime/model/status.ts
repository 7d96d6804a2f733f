// Computes the cluster status from the CIB and this node's quorum state. It is a pure function, so the same input gives
// the same result on every node, in the CLI, in the API and in tests. It lists no problems: runtime/advice/ adds them.

import { childNamed, type Element } from "../kernel/cib/element.ts";
import type { QuorumState } from "../kernel/messages.ts";
import { given } from "../kernel/objects.ts";
import { isPartialView } from "./acl/partial.ts";
import { type Configuration, configurationAt } from "./cib/configuration.ts";
import { guestHolds } from "./cib/guest-holds.ts";
import { lastWritten, type Moment, momentAt } from "./cib/moment.ts";
import { hasMode } from "./cib/node-attributes.ts";
import { propertiesIn } from "./cib/properties.ts";
import { remoteNodesIn } from "./cib/remote-nodes.ts";
import { RESTART_FAULTS, restartFaultOf } from "./fencing/restarts.ts";
import { fenceObstacleIn, unsettledIncarnation } from "./fencing/waits.ts";
import { historiesOf } from "./history/entries.ts";
import { patchStatus } from "./records/patch-turn.ts";
import type { ReadingContext } from "./status/configured.ts";
import { Configured } from "./status/configured.ts";
import { diskFreeBelowMiB } from "./status/disk.ts";
import { failuresOf } from "./status/failures.ts";
import type { ResourceOnNode } from "./status/history.ts";
import { leftBehind } from "./status/left-behind.ts";
import { type NodeFacts, RELEASE, readNodes } from "./status/nodes.ts";
import { withWriteProblems } from "./status/refused-writes.ts";
import { withRemoteStates } from "./status/remote-nodes.ts";
import { withReports } from "./status/reports.ts";
import { resourceTree } from "./status/resources.ts";
import type {
  ClusterStatus,
  FenceAdvice,
  FencingRecord,
  InFlight,
  NodeStatus,
  PluginsStatus,
  StatusEvent,
  TransitionStatus,
} from "./status/schema.ts";
import { withSightings } from "./status/sightings.ts";
import { withUnprobed } from "./status/unprobed.ts";
import { eachInSteps, runToCompletion, type Steps } from "./steps.ts";
import type { ZoneOffset } from "./values/iso8601.ts";
import { isTrue } from "./values/text.ts";

/** Inputs that are not in the CIB. */
export interface StatusExtras {
  /** The current time, for date rules and failure expiry. Without it, rules are evaluated as of the last change. */
  readonly epochMs?: number;
  readonly zoneMinutes?: ZoneOffset;
  readonly cluster?: string;
  readonly localNode?: string;
  /** The nodes in the daemon's configuration file, if known. */
  readonly nodes?: readonly { readonly id: number; readonly name: string }[];
  readonly acceptsLoss?: boolean;
  /** As seen by the local node. */
  readonly arbiter?: ClusterStatus["quorum"]["arbiter"];
  readonly events?: readonly StatusEvent[];
  readonly fencingHistory?: readonly FencingRecord[];
  readonly transition?: TransitionStatus;
  readonly inFlight?: readonly InFlight[];
  readonly plugins?: PluginsStatus;
  /** Why no device can fence a node, by its name. */
  readonly unfenceable?: ReadonlyMap<string, { readonly text: string; readonly advice: FenceAdvice }>;
  /** When elements of the configuration were last changed, by id. */
  readonly changedAt?: Readonly<Record<string, number>>;
  /** The operator's reasons for those changes. */
  readonly reasons?: readonly { readonly element: string; readonly reason: string }[];
}

/** Without a quorum state (for a file, say), quorum is taken from the CIB. */
export function clusterStatus(cib: Element, quorumState?: QuorumState, extras: StatusExtras = {}): ClusterStatus {
  return runToCompletion(statusSteps(cib, quorumState, extras));
}

export function momentOfStatus(cib: Element, { epochMs, zoneMinutes }: StatusExtras): Moment {
  return epochMs === undefined ? lastWritten(cib) : momentAt(epochMs, zoneMinutes);
}

/** The interruptible form: the first status of thousands of resources takes long. */
export function* statusSteps(
  cib: Element,
  quorumState: QuorumState | undefined,
  extras: StatusExtras,
): Steps<ClusterStatus> {
  const configuration = configurationAt(cib, momentOfStatus(cib, extras));
  const properties = propertiesIn(configuration);
  const fencing = properties.fencingEnabled;

  const found = readNodes(cib, extras.nodes ?? [], { quorumState, configuration });
  const configured = yield* Configured.of(configuration);
  const read = yield* readHistories(found, configured, {
    epochMs: extras.epochMs ?? 0,
    fencing,
    cib,
  });
  const left = found.map((node) => withLeftRunning(node, read, configured, cib, configuration));
  const members = markUncleanNodes(left, read, fencing);

  const remotes = remoteNodesIn(configuration);
  const remoteContext = {
    remotes,
    configuration: configuration.element,
    configured,
    fencing,
    isClusterInMaintenance: properties.maintenance,
    isPartial: isPartialView(cib),
    epochMs: extras.epochMs,
  };
  const { nodes, histories } = withRemoteStates(members.nodes, members.histories, remoteContext);

  const coordinator = coordinatorName(cib, quorumState, nodes);
  // If watchdogs fence only through the property, they count as one fence device.
  const devices = configured.devices || Number(properties.watchdogsFence);
  const { localNode, unfenceable } = extras;
  const statuses = nodeStatuses(nodes, withSightings(histories, nodes, configured), {
    coordinator,
    localNode,
    fencing,
    unfenceable,
    epochMs: extras.epochMs ?? 0,
  });
  const recorded = withWriteProblems(withReports(withUncleanMarks(histories, statuses), nodes), cib);
  const shown = withSightings(recorded, nodes, configured);
  const tree = (yield* resourceTree(configured.tree, shown, remotes)).filter(
    ({ orphan }) => !(orphan && remoteContext.isPartial),
  );

  return {
    cluster: properties.clusterName ?? extras.cluster ?? "",
    epochMs: extras.epochMs ?? 0,
    ...given({ localNode, coordinator }),
    version: {
      adminEpoch: count(cib.attributes["admin_epoch"]),
      epoch: count(cib.attributes["epoch"]),
      numUpdates: count(cib.attributes["num_updates"]),
    },
    quorum: {
      ...quorumStatus(cib, quorumState, nodes, extras.acceptsLoss === true),
      ...given({ arbiter: extras.arbiter }),
    },
    maintenance: properties.maintenance,
    fencing: { enabled: fencing, devices, ...(properties.unfenced && { unfenced: true }) },
    nodes: statuses,
    resources: yield* withUnprobed(tree, { cib, configuration, configured, nodes }),
    failures: failuresOf(nodes, histories, configured, quorumState, extras.epochMs ?? 0),
    failedOperations: histories.flatMap((history) => history.failedOperations),
    fencingHistory: [...(extras.fencingHistory ?? [])],
    events: [...(extras.events ?? [])],
    ...given({ transition: extras.transition }),
    inFlight: [...(extras.inFlight ?? [])],
    ...given({ plugins: extras.plugins, patch: patchStatus(cib) }),
    leftBehind: leftBehind(cib, extras.epochMs ?? 0, extras.zoneMinutes).map((one) => ({
      ...one,
      // The age of the stop would read as the length of the wait.
      ...(one.startsAt === undefined && given({ sinceEpochMs: extras.changedAt?.[one.element ?? ""] })),
      ...given({ reason: extras.reasons?.find(({ element }) => element === one.element)?.reason }),
    })),
    problems: [],
  };
}

function count(text: string | undefined): number {
  const value = Number.parseInt(text ?? "", 10);
  return Number.isNaN(value) ? 0 : value;
}

function* readHistories(
  nodes: readonly NodeFacts[],
  configured: Configured,
  context: ReadingContext,
): Steps<ResourceOnNode[]> {
  const histories: ResourceOnNode[] = [];
  for (const node of nodes) {
    if (node.nodeState === undefined) continue;
    const ofNode = {
      ...context,
      nodeState: node.nodeState,
      hasLeft: node.state === "offline" && node.type !== "remote",
    };
    yield* eachInSteps(historiesOf(node.nodeState), (element) => {
      const history = configured.history(element, node.name, ofNode);
      if (history !== undefined) histories.push(history);
    });
  }
  return histories;
}

/**
 * Sets `leftRunning` for a member that has left cleanly while services were active there. Such a node is not fenced if
 * all those services are unmanaged, or must keep running for a guest (cib/guest-holds.ts). `upgrade` means that it has
 * the transient attribute `maintenance`, which `systole stop --keep-services` sets.
 */
function withLeftRunning(
  node: NodeFacts,
  histories: readonly ResourceOnNode[],
  configured: Configured,
  cib: Element,
  configuration: Configuration,
): NodeFacts {
  if (node.state !== "offline" || node.type === "remote") return node;

  const activeOn = (name: string) =>
    histories.filter((history) => history.node === name && history.activity.role !== "Stopped");
  const active = activeOn(node.name);
  const services = active.filter(({ agent }) => !agent.startsWith("stonith:"));
  const holds = guestHolds(cib, configuration, "left", (guest) => activeOn(guest).map(({ id }) => id));
  const isHeld = (id: string) => holds.has(remoteNodesIn(configuration).get(id)?.host ?? id);
  const isUnmanaged =
    propertiesIn(configuration).maintenance ||
    hasMode(node.attributes, "maintenance") ||
    services.every(({ base }) => configured.primitives.get(base)?.isManaged === false || isHeld(base));
  if (services.length === 0 || !isUnmanaged) return node;
  const transient = childNamed(node.nodeState, "transient_attributes")?.children.flatMap(({ children }) => children);
  const upgrade = transient?.some(({ attributes }) => attributes["name"] === "maintenance") === true;
  return { ...node, leftRunning: { resources: active.length, upgrade } };
}

/**
 * Marks an offline member as unclean if its history still shows an active service: a fence would have cleared that
 * history. Drops the histories of the other offline members, except those of services that were left running (also
 * without fencing) and those of probes that could not tell.
 */
function markUncleanNodes(
  nodes: readonly NodeFacts[],
  histories: readonly ResourceOnNode[],
  fencing: boolean,
): { nodes: NodeFacts[]; histories: ResourceOnNode[] } {
  const off = new Set(
    nodes.filter((node) => node.state === "offline" && node.type !== "remote").map((node) => node.name),
  );
  const suspects = new Map<string, string>();
  for (const { node, id, agent, activity } of histories) {
    const active = activity.role !== "Stopped" && !agent.startsWith("stonith:");
    if (fencing && active && off.has(node) && !suspects.has(node)) suspects.set(node, id);
  }
  const settled = nodes.map((node): NodeFacts => {
    const suspect = suspects.get(node.name);
    return suspect === undefined ? node : { ...node, state: "unclean", reason: `${suspect} may still be active there` };
  });
  const left = new Set(nodes.filter(({ leftRunning }) => leftRunning !== undefined).map(({ name }) => name));
  const kept = histories.filter(
    ({ node, activity }) => !off.has(node) || suspects.has(node) || left.has(node) || activity.unknown,
  );
  return { nodes: settled, histories: kept };
}

/** Marks the resources whose state is unknown: on unclean nodes, or left running. */
function withUncleanMarks(
  histories: readonly ResourceOnNode[],
  nodes: readonly NodeStatus[],
): readonly ResourceOnNode[] {
  const unclean = new Set(
    nodes.filter(({ state, leftRunning }) => state === "unclean" || leftRunning).map(({ name }) => name),
  );
  if (unclean.size === 0) return histories;
  const left = new Set(nodes.filter(({ leftRunning }) => leftRunning !== undefined).map(({ name }) => name));
  return histories.map((history) => {
    const { node, activity } = history;
    const isActive = activity.role !== "Stopped" || activity.pending !== undefined;
    if (!isActive || !unclean.has(node)) return history;
    return { ...history, activity: { ...activity, unclean: true, ...(left.has(node) ? { leftRunning: true } : {}) } };
  });
}

function coordinatorName(
  cib: Element,
  quorumState: QuorumState | undefined,
  nodes: readonly NodeFacts[],
): string | undefined {
  const id = quorumState === undefined ? cib.attributes["dc-uuid"] : `${quorumState.coordinator}`;
  return id === undefined ? undefined : (nodes.find((node) => node.id === id)?.name ?? id);
}

function quorumStatus(
  cib: Element,
  quorumState: QuorumState | undefined,
  nodes: readonly NodeFacts[],
  acceptsLoss: boolean,
): ClusterStatus["quorum"] {
  if (quorumState !== undefined) {
    const { quorate, primary, established, votes, expectedVotes, reason, unfenced } = quorumState;
    return { quorate, primary, ...given({ unfenced }), established, votes, expectedVotes, reason, acceptsLoss };
  }
  const quorate = isTrue(cib.attributes["have-quorum"]);
  const members = nodes.filter((node) => node.type !== "remote" && node.type !== "ping");
  const votes = members.filter((node) => node.state === "online").length;
  const reason = `The CIB says that this partition ${quorate ? "has" : "does not have"} quorum.`;
  return { quorate, primary: quorate, established: true, votes, expectedVotes: members.length, reason, acceptsLoss };
}

interface NodeStatusContext {
  readonly coordinator: string | undefined;
  readonly localNode: string | undefined;
  readonly fencing: boolean;
  readonly unfenceable: StatusExtras["unfenceable"];
  readonly epochMs: number;
}

function nodeStatuses(
  nodes: readonly NodeFacts[],
  histories: readonly ResourceOnNode[],
  context: NodeStatusContext,
): NodeStatus[] {
  const running = new Map<string, number>();
  const stopFailed = new Map<string, string>();
  const awaitingFence = new Set<string>();
  for (const history of histories) {
    if (history.awaitsFence) awaitingFence.add(history.node);
    if (history.activity.role !== "Stopped") running.set(history.node, (running.get(history.node) ?? 0) + 1);
    if (history.needsFence) stopFailed.set(history.node, history.id);
  }

  return nodes.map((node): NodeStatus => {
    const attributes = Object.fromEntries([...node.attributes].sort(([a], [b]) => (a < b ? -1 : 1)));
    const version = node.nodeState?.attributes[RELEASE];
    const gap = context.unfenceable?.get(node.name);
    const flags = {
      ...given({
        version,
        connection: node.connection,
        leftRunning: node.leftRunning,
        restartedUnclean: node.restartedUnclean,
        waitingFence: waitingFenceOf(node, awaitingFence.has(node.name), context.epochMs),
        unfenceable: gap?.text,
        fenceAdvice: gap?.advice,
        diskFreeBelowMiB: diskFreeBelowMiB(node.attributes),
      }),
      standby: hasMode(node.attributes, "standby"),
      maintenance: hasMode(node.attributes, "maintenance"),
      coordinator: node.name === context.coordinator,
      local: node.name === context.localNode,
      running: running.get(node.name) ?? 0,
      attributes,
    };

    const kind = kindOf(node);
    const failed =
      context.fencing && (node.state === "online" || node.state === "shutting-down")
        ? stopFailed.get(node.name)
        : undefined;
    const state = failed === undefined ? node.state : "unclean";
    const reason = failed === undefined ? node.reason : `${failed} could not be stopped there`;
    return { id: node.id, name: node.name, kind, state, ...given({ reason }), ...flags };
  });
}

/**
 * The cause and the obstacle, if an online member is due to be fenced but the fence has to wait (fencing/waits.ts). The
 * cause is a restart without a clean stop that probes cannot account for, or else a failed stop (`isBlocked`).
 */
function waitingFenceOf(
  { state, nodeState }: NodeFacts,
  isBlocked: boolean,
  epochMs: number,
): NodeStatus["waitingFence"] {
  const obstacle = state === "online" ? fenceObstacleIn(nodeState) : undefined;
  if (obstacle === undefined) return undefined;

  const earlier = unsettledIncarnation(nodeState);
  const fault = earlier === undefined ? undefined : restartFaultOf(nodeState, earlier, epochMs);
  if (fault !== undefined)
    return { cause: `it has restarted without a clean stop, and ${RESTART_FAULTS[fault]}`, obstacle };
  return isBlocked ? { cause: "a stop has failed there", obstacle } : undefined;
}

function kindOf({ type, connection }: NodeFacts): NodeStatus["kind"] {
  if (type === "remote") return connection?.host === undefined ? "remote" : "guest";
  return type === "ping" ? type : "member";
}

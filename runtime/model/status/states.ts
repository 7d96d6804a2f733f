// Reduces each resource, instance and node to one displayed state. A state is "good" only if the cluster is observing
// it now.

import { pendingWord } from "./format.ts";
import { isDegraded } from "./reports.ts";
import type { Activity, ClusterStatus, NodeStatus, ResourceStatus } from "./schema.ts";

export interface StateDisplay {
  readonly tone: "good" | "warn" | "bad" | "neutral" | "busy";
  readonly meaning: string;
}

/** Most urgent first: a resource has the first state that any of its instances or members has. */
const RESOURCE_STATES = {
  blocked: { tone: "bad", meaning: "It has failed, and recovery is blocked." },
  unclean: { tone: "bad", meaning: "Its node has to be fenced. Until then, it may still be running there." },
  failed: { tone: "bad", meaning: "Its last operation has failed." },
  stopping: { tone: "busy", meaning: "A stop is in progress." },
  demoting: { tone: "busy", meaning: "A demotion is in progress." },
  moving: { tone: "busy", meaning: "A live migration is in progress." },
  starting: { tone: "busy", meaning: "A start is in progress." },
  promoting: { tone: "busy", meaning: "A promotion is in progress." },
  stopped: { tone: "bad", meaning: "It is enabled, but does not run." },
  "partly running": { tone: "bad", meaning: "Some of its members do not run, although they are enabled." },
  "no primary": { tone: "bad", meaning: "Its instances run, but none is promoted." },
  unknown: { tone: "warn", meaning: "This node has no current information about it." },
  "no quorum": {
    tone: "warn",
    meaning: "It runs in a partition without quorum. It may be stopped, or its node fenced.",
  },
  "left running": { tone: "warn", meaning: "Its node has left without stopping it. It is not monitored." },
  maintenance: { tone: "warn", meaning: "It is not started, stopped or recovered. Its role is the last known." },
  unmanaged: { tone: "warn", meaning: "The cluster does not start, stop or recover it. Its role is the last known." },
  degraded: { tone: "warn", meaning: "It works, but its agent reports that it needs attention." },
  orphan: { tone: "warn", meaning: "It runs, but is no longer configured." },
  running: { tone: "good", meaning: "It runs." },
  primary: { tone: "good", meaning: "The promoted instance." },
  replica: { tone: "good", meaning: "An unpromoted instance." },
  disabled: { tone: "neutral", meaning: "It was stopped on purpose." },
} as const satisfies Record<string, StateDisplay>;

const NODE_STATES = {
  unclean: { tone: "bad", meaning: "It has to be fenced. Until then, its resources may still be running." },
  joining: { tone: "busy", meaning: "It is a member, but runs no resources yet." },
  connecting: { tone: "busy", meaning: "Its machine runs, but no member is connected to it yet." },
  reconnecting: {
    tone: "busy",
    meaning: "No member holds its connection at the moment. Its resources are not monitored.",
  },
  "shutting down": { tone: "busy", meaning: "It is about to leave the cluster." },
  offline: { tone: "neutral", meaning: "It has left the cluster, was fenced, or is not connected." },
  "left running": { tone: "warn", meaning: "It is offline, and has left its resources running, unmonitored." },
  "no quorum": { tone: "warn", meaning: "It is online, in a partition without quorum." },
  maintenance: { tone: "warn", meaning: "It is online. Its resources are not started, stopped or recovered." },
  standby: { tone: "warn", meaning: "It is online, but may run no resources. A member still votes." },
  online: { tone: "good", meaning: "It takes part in the cluster." },
} as const satisfies Record<string, StateDisplay>;

export type ResourceWord = keyof typeof RESOURCE_STATES;
export type NodeWord = keyof typeof NODE_STATES;

export interface States {
  /** By id, for every resource at any depth. */
  readonly resources: Readonly<Record<string, ResourceWord>>;
  /** In the order of a resource's activities. Absent if each has the state of the resource. */
  readonly instances: Readonly<Record<string, readonly ResourceWord[]>>;
  readonly nodes: Readonly<Record<string, NodeWord>>;
  readonly legend: {
    /** Most urgent first. */
    readonly resources: Readonly<Record<ResourceWord, StateDisplay>>;
    readonly nodes: Readonly<Record<NodeWord, StateDisplay>>;
  };
}

const URGENCY = new Map(Object.keys(RESOURCE_STATES).map((word, rank) => [word, rank]));
const PENDING: readonly ResourceWord[] = ["stopping", "demoting", "moving", "starting", "promoting"];
const ROLES = { Stopped: "stopped", Started: "running", Promoted: "primary", Unpromoted: "replica" } as const;

interface Context {
  /** The members have agreed on the status. */
  readonly established: boolean;
  /** Without quorum, another partition may have started or stopped anything. */
  readonly quorate: boolean;
  readonly maintenance: boolean;
  readonly nodes: ReadonlyMap<string, NodeStatus>;
}

export function statesOf(status: ClusterStatus): States {
  const { quorum, maintenance } = status;
  const nodes = new Map(status.nodes.map((node) => [node.name, node]));
  const context = { established: quorum.established, quorate: quorum.quorate, maintenance, nodes };
  const resources = new Map<string, ResourceWord>();
  const instances = new Map<string, ResourceWord[]>();
  const visit = (resource: ResourceStatus, isDisabledAbove: boolean): ResourceWord => {
    const isDisabled = isDisabledAbove || resource.disabled;
    const own = resource.activities.map((activity) => instanceWord(resource, activity, context));
    const parts = [...own, ...resource.members.map((member) => visit(member, isDisabled))];
    if (lacksPrimary(resource, own)) parts.push("no primary");
    const word = parts.length === 0 ? inactiveWord(resource, isDisabled, context) : combined(parts);
    resources.set(resource.id, word);
    if (own.some((one) => one !== word)) instances.set(resource.id, own);
    return word;
  };
  for (const resource of status.resources) visit(resource, false);
  return {
    resources: Object.fromEntries(resources),
    instances: Object.fromEntries(instances),
    nodes: Object.fromEntries(status.nodes.map((node) => [node.name, nodeWord(node, context)])),
    legend: { resources: RESOURCE_STATES, nodes: NODE_STATES },
  };
}

function instanceWord(resource: ResourceStatus, activity: Activity, context: Context): ResourceWord {
  const node = context.nodes.get(activity.node);
  if (activity.leftRunning) return "left running";
  if (activity.blocked) return "blocked";
  if (activity.failed) return "failed";
  if (activity.unclean) return "unclean";
  if (activity.unknown || !context.established || node?.state === "pending") return "unknown";
  const pending = PENDING.find((word) => word === activity.pending);
  if (pending !== undefined) return pending;
  if (context.maintenance || resource.maintenance || node?.maintenance) return "maintenance";
  if (!resource.managed) return "unmanaged";
  if (!context.quorate) return "no quorum";
  if (isDegraded(activity)) return "degraded";
  return resource.orphan ? "orphan" : ROLES[activity.role];
}

function inactiveWord(resource: ResourceStatus, isDisabled: boolean, context: Context): ResourceWord {
  if (!context.established || !context.quorate || resource.unprobedOn !== undefined) return "unknown";
  if (context.maintenance || resource.maintenance) return "maintenance";
  if (!resource.managed) return "unmanaged";
  return isDisabled ? "disabled" : "stopped";
}

/**
 * True if replicas run, no instance is promoted, and the configuration wants one to be. `words`: the states of the
 * instances.
 */
function lacksPrimary(
  { activities, keptUnpromoted, disabled }: ResourceStatus,
  words: readonly ResourceWord[],
): boolean {
  if (keptUnpromoted || disabled || !words.some((word) => word === "replica" || word === "degraded")) return false;
  return activities.every(({ role }) => role !== "Promoted" && role !== "Started");
}

/**
 * The state of a resource from those of its instances and members: the most urgent one. If some are stopped and others
 * run, it is "partly running".
 */
function combined(parts: readonly ResourceWord[]): ResourceWord {
  const worst = parts.reduce((a, b) => ((URGENCY.get(b) ?? 0) < (URGENCY.get(a) ?? 0) ? b : a));
  if (worst === "stopped" && parts.some((word) => RESOURCE_STATES[word].tone === "good" || word === "degraded"))
    return "partly running";
  return worst === "primary" || worst === "replica" ? "running" : worst;
}

function nodeWord(node: NodeStatus, context: Context): NodeWord {
  if (node.leftRunning !== undefined) return "left running";
  if (node.state === "pending") return pendingWord(node);
  if (node.state === "shutting-down") return "shutting down";
  if (node.state !== "online") return node.state;
  if (!context.established) return "joining";
  if (!context.quorate) return "no quorum";
  if (node.maintenance || context.maintenance) return "maintenance";
  return node.standby ? "standby" : "online";
}

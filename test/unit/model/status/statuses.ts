// Builds cluster statuses for tests: three healthy nodes, unless told otherwise.

import type { Activity, ClusterStatus, NodeStatus, ResourceStatus } from "../../../../runtime/model/status/schema.ts";

export const QUORATE: ClusterStatus["quorum"] = {
  quorate: true,
  primary: true,
  established: true,
  votes: 3,
  expectedVotes: 3,
  reason: "Quorum.",
  acceptsLoss: false,
};
export const NO_QUORUM = {
  ...QUORATE,
  quorate: false,
  primary: false,
  votes: 1,
  reason: 'No quorum. If lost for good: "systole cib recover --accept-loss".',
};

export function nodes(changes: Readonly<Record<string, Partial<NodeStatus>>> = {}): NodeStatus[] {
  const flags = { standby: false, maintenance: false, coordinator: false, local: false, running: 0, attributes: {} };
  return ["n1", "n2", "n3"].map((name) => ({
    id: name,
    name,
    kind: "member",
    state: "online",
    ...flags,
    ...changes[name],
  }));
}

export function on(node: string, changes: Partial<Activity> = {}): Activity {
  return { node, role: "Started", failed: false, blocked: false, ...changes };
}

export function primitive(
  id: string,
  activities: Activity[] = [],
  changes: Partial<ResourceStatus> = {},
): ResourceStatus {
  const flags = { disabled: false, managed: true, maintenance: false, orphan: false };
  const failed = activities.some((one) => one.failed);
  return { id, kind: "primitive", ...flags, failed, activities, members: [], ...changes };
}

export function parent(id: string, kind: ResourceStatus["kind"], ...members: ResourceStatus[]): ResourceStatus {
  return primitive(id, [], { kind, members });
}

export function statusWith(changes: Partial<ClusterStatus> = {}): ClusterStatus {
  return {
    cluster: "shop",
    epochMs: 0,
    localNode: "n1",
    version: { adminEpoch: 0, epoch: 1, numUpdates: 0 },
    quorum: QUORATE,
    maintenance: false,
    fencing: { enabled: true, devices: 1 },
    nodes: nodes(),
    resources: [primitive("web", [on("n1")])],
    failures: [],
    failedOperations: [],
    fencingHistory: [],
    events: [],
    inFlight: [],
    leftBehind: [],
    problems: [],
    ...changes,
  };
}

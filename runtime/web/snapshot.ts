// Builds the state that every view of the console starts from. It is computed on every change, in time linear in the
// status.

import { problemsOf } from "../advice/checks/status.ts";
import type { Problem } from "../advice/problem.ts";
import { healthOf } from "../advice/status/health.ts";
import { releasedCode } from "../advice/table.ts";
import { statusWithActivity } from "../client/diagnostics/activity.ts";
import type { Cluster, ClusterStatus } from "../client/mod.ts";
import { withRedactedAttributes } from "../model/status/attributes.ts";
import { replicationOf } from "../model/status/replication.ts";
import { statesOf } from "../model/status/states.ts";
import type { Snapshot } from "./contract.ts";

/** Bounds the message when everything fails at once. */
const MAX_PROBLEMS = 100;

export async function readSnapshot(cluster: Cluster): Promise<Snapshot> {
  return snapshotOf(await statusWithActivity(cluster.connection, () => cluster.status()));
}

export function snapshotOf(read: ClusterStatus): Snapshot {
  const status = { ...read, nodes: read.nodes.map(withRedactedAttributes) };
  const states = statesOf(status);
  // Overrides, such as moves and maintenance, are left out here, because the console lists them separately.
  const problems = problemsOf(status).filter(({ code }) => code !== "override");
  return {
    status,
    states,
    health: healthOf(status, states, problems),
    problems: problems.slice(0, MAX_PROBLEMS).map(withReleasedCode),
    replication: replicationOf(status, states),
  };
}

function withReleasedCode(found: Problem): Snapshot["problems"][number] {
  const code = releasedCode(found);
  return code === found.code ? found : { ...found, code, faultCode: found.code };
}

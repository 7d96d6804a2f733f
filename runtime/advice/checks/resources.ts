// Finds the problems of resources: failed, stopped or degraded. Those on an unclean node belong to that node's problem.

import { groupBy } from "../../kernel/objects.ts";
import { baseId } from "../../model/cib/resources.ts";
import { isBan } from "../../model/status/failures.ts";
import { cannotTell, isConnection, isLeaf, promotablePrimitives, withMembers } from "../../model/status/kinds.ts";
import { needsFence } from "../../model/status/nodes.ts";
import type { Problem } from "../../model/status/problem-schema.ts";
import { degradations, instanceWarnings } from "../../model/status/reports.ts";
import type { Activity, ClusterStatus, Failure, ResourceStatus } from "../../model/status/schema.ts";
import { type FailureHistory, MAX_SINGLE_STOPPED, newestFirst, type Recovery } from "../table/phrases.ts";
import type { CommonCause } from "../table/resources.ts";
import { problem } from "../table.ts";
import { lacksQuorum } from "./cluster.ts";

interface Primitive {
  readonly resource: ResourceStatus;
  /** It is enabled, and no instance runs or is about to. */
  readonly isDown: boolean;
  /** The id of its outermost group or clone, or its own. */
  readonly top: string;
}

/**
 * The problems of all resources. There are none without quorum, because another partition may run them. A primitive
 * with a failure gets a problem of its own. Those that are merely stopped are grouped by their likely cause, and those
 * that planned work interrupts share one problem.
 */
export function resourceProblems(status: ClusterStatus): Problem[] {
  if (lacksQuorum(status)) return [];

  const failures = groupBy(status.failures, ({ resource }) => baseId(resource));
  const primitives = status.resources
    .flatMap((resource) => primitivesOf(resource, resource.id, false))
    .map((primitive) => (isOnlyRetried(primitive, failures) ? { ...primitive, isDown: true } : primitive));
  const hasRecent = (id: string) => failures.get(id)?.some(({ isPast }) => !isPast) === true;
  // The problem of a node that is not connected includes the failures of its connection.
  for (const { name, state, connection } of status.nodes) if (connection && state !== "online") failures.delete(name);
  const operations = groupBy(newestFirst(status.failedOperations), ({ resource }) => baseId(resource));
  const history = (id: string) => ({
    id,
    failures: failures.get(id) ?? [],
    operations: operations.get(id) ?? [],
    nowEpochMs: status.epochMs,
  });
  const unfenced = status.nodes
    .filter((node) => node.kind !== "guest" && node.leftRunning === undefined && needsFence(node))
    .map(({ name }) => name);

  const found: Problem[] = [];
  const stopped: Primitive[] = [];
  for (const primitive of primitives) {
    const { id, failed, unprobedOn = "", activities } = primitive.resource;
    const unknown = activities.filter(cannotTell);
    if (unknown.length > 0)
      found.push(problem(primitive.isDown ? "resource-unknown" : "instance-unknown", id, unknown));
    // A resource that is down without a failure is not called stopped if its state is unknown, or if it waits for a
    // lost node's probe.
    if (failed || hasRecent(id) || (primitive.isDown && (failures.has(id) || operations.has(id))))
      found.push(failureProblem(status, primitive, history(id), unfenced));
    else if (primitive.isDown && unknown.length === 0 && !unfenced.includes(unprobedOn)) stopped.push(primitive);
    failures.delete(id);
  }

  // What remains are the fail counts of deleted resources, and of connections to remote nodes.
  for (const id of failures.keys()) if (hasRecent(id)) found.push(problem("resource-failures", history(id)));

  const unpromoted = status.maintenance ? [] : status.resources.filter(lacksPromotedInstance);
  const planned = new Set(commonCause(status) ? [] : status.plannedWork?.interrupted);
  const isPlanned = (resource: ResourceStatus) => withMembers(resource).some(({ id }) => planned.has(id));
  const interrupted = [...stopped.map(({ resource }) => resource), ...unpromoted].filter(isPlanned).map(({ id }) => id);
  const unplanned = stopped.filter(({ resource }) => !isPlanned(resource));

  return [
    ...found,
    ...stoppedProblems(status, unplanned),
    ...unpromoted.filter((resource) => !isPlanned(resource)).map(({ id }) => problem("no-primary", id)),
    ...(interrupted.length === 0 ? [] : [problem("planned-interruption", interrupted)]),
    ...roleChanges(status),
    ...degradations(status.resources).map((facts) => {
      const id = baseId(facts.resource);
      if (facts.isUncallable) return problem("agent-uncallable", id, facts);
      if (facts.isAssumed) return problem("monitor-unknown", id, facts);
      return problem(facts.isOutage && !planned.has(id) ? "resource-unavailable" : "resource-degraded", id, facts);
    }),
    ...instanceWarnings(status.resources).map((facts) => problem("resource-warning", baseId(facts.resource), facts)),
  ];
}

/**
 * Reports moves, bans and unmanaged resources, but only while the cluster would not survive the loss of a node.
 * Otherwise they are harmless. The readiness assessment takes them for planned work, so they are easily forgotten.
 */
export function resourceOverrides({ readiness, leftBehind }: ClusterStatus): Problem[] {
  if (readiness?.verdict !== "fails") return [];
  return leftBehind.flatMap((override) =>
    override.resource === undefined ? [] : problem("resource-override", override),
  );
}

function primitivesOf(resource: ResourceStatus, top: string, isDisabledAbove: boolean): Primitive[] {
  const isDisabled = isDisabledAbove || resource.disabled;
  if (!isLeaf(resource)) return resource.members.flatMap((member) => primitivesOf(member, top, isDisabled));
  if (isConnection(resource)) return [];
  const isUp = resource.activities.some(
    ({ role, failed, pending }) => pending !== undefined || (role !== "Stopped" && !failed),
  );
  return [{ resource, top, isDown: !isUp && !isDisabled }];
}

/** Whether all that is active of a primitive is the start of a retry. Its outage lasts until that has succeeded. */
function isOnlyRetried({ resource }: Primitive, failures: ReadonlyMap<string, readonly Failure[]>): boolean {
  const retried = failures.get(resource.id)?.filter(({ retry }) => retry?.state === "running") ?? [];
  const isRetry = ({ node, pending }: Activity) => pending !== undefined && retried.some((one) => one.node === node);
  return resource.activities.length > 0 && resource.activities.every(isRetry);
}

function failureProblem(
  status: ClusterStatus,
  { resource, isDown }: Primitive,
  history: FailureHistory,
  unfenced: readonly string[],
): Problem {
  const blockedOn = resource.activities.find(({ blocked }) => blocked)?.node;
  // If only a probe has failed and the node waits for its fence, the problem of that node explains the blockage.
  const hasFailedStop = history.operations.some(({ operation }) => operation !== "probe");
  const isWaiting = status.nodes.some(({ name, waitingFence }) => name === blockedOn && waitingFence !== undefined);
  if (blockedOn !== undefined && (hasFailedStop || !isWaiting)) return problem("resource-blocked", history, blockedOn);

  const failedOn = resource.activities.filter(({ failed }) => failed).map(({ node }) => node);
  if (!isDown && failedOn.length === 0) return problem("resource-failures", history);

  const isManaged = resource.managed && !resource.maintenance && !status.maintenance;
  const prospect = isDown && isManaged ? recoveryProspect(status, history.failures) : undefined;
  return problem(isDown ? "resource-failed" : "instance-failed", history, failedOn, { unfenced, prospect });
}

/**
 * What the cluster will do about a failed resource. The status does not show a start that is under way, so only the
 * bans by fail count tell whether the cluster still tries.
 */
function recoveryProspect({ nodes }: ClusterStatus, failures: readonly Failure[]): Recovery["prospect"] {
  const banned = new Set(failures.filter(isBan).map(({ node }) => node));
  if (banned.size === 0) return "restart";
  return nodes.some(({ name, state }) => state === "online" && !banned.has(name)) ? "move" : "banned";
}

/**
 * Groups the stopped primitives into problems: one for those that await a probe, and one for the rest if they have a
 * common cause. Otherwise each group or clone gets its own, unless there are more than MAX_SINGLE_STOPPED.
 */
function stoppedProblems(status: ClusterStatus, all: readonly Primitive[]): Problem[] {
  const ids = (primitives: readonly Primitive[]) => primitives.map(({ resource }) => resource.id);
  const unprobed = all.filter(({ resource }) => resource.unprobedOn !== undefined);
  const nodes = [...new Set(unprobed.flatMap(({ resource }) => resource.unprobedOn ?? []))];
  const found = unprobed.length === 0 ? [] : [problem("resources-unprobed", ids(unprobed), nodes)];

  // The first resource becomes the subject of the problem, so services are sorted before fence devices.
  const isDevice = ({ resource }: Primitive) => Number(resource.agent?.startsWith("stonith:") === true);
  const stopped = all
    .filter(({ resource }) => resource.unprobedOn === undefined)
    .sort((first, second) => isDevice(first) - isDevice(second));
  const cause = commonCause(status);
  if (cause && stopped.length > 0) return [...found, problem("resources-waiting", ids(stopped), cause)];

  // Within a group, the first member that does not run keeps the later ones stopped.
  const groups = [...groupBy(stopped, ({ top }) => top).values()];
  for (const group of groups.length > MAX_SINGLE_STOPPED ? [stopped] : groups)
    if (group[0] !== undefined) found.push(problem("resource-stopped", ids(group), group[0].resource));
  return found;
}

/** What keeps all resources from starting, if anything. */
function commonCause({ fencing, maintenance, leftBehind }: ClusterStatus): CommonCause | undefined {
  // `leftBehind` lists the overrides that operators have left in force, such as a stop of the whole cluster.
  const stop = leftBehind.find(({ kind }) => kind === "stopped");
  if (stop !== undefined) return stop.startsAt === undefined ? "stopped" : stop;
  if (maintenance) return "maintenance";
  return fencing.enabled && fencing.devices === 0 ? "no-fence-device" : undefined;
}

/**
 * True for a promotable clone that runs and should have a promoted instance, but neither has one nor is getting one.
 */
function lacksPromotedInstance(resource: ResourceStatus): boolean {
  const instances = promotablePrimitives([resource])
    .filter(
      (primitive) => primitive.managed && !primitive.maintenance && !primitive.disabled && !primitive.keptUnpromoted,
    )
    .flatMap(({ activities }) => activities);
  const runs = instances.some(({ role, failed }) => role !== "Stopped" && !failed);
  return runs && !instances.some(({ role, pending }) => role === "Promoted" || pending === "promoting");
}

/** Replication is incomplete while an instance starts, stops or changes its role. */
function roleChanges({ resources }: ClusterStatus): Problem[] {
  return promotablePrimitives(resources).flatMap(({ id, activities }) =>
    activities.flatMap(({ node, pending }) =>
      pending === undefined ? [] : problem("role-changing", id, node, pending),
    ),
  );
}

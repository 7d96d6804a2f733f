// The problems of resources: failed, stopped or degraded. Those on an unclean node belong to the problem of that node.

import { given } from "../../../kernel/objects.ts";
import { baseId } from "../../cib/resources.ts";
import { commandLine } from "../../command-line.ts";
import { INFINITY } from "../../values/score.ts";
import { failCountText, failedOperationTexts } from "../format.ts";
import { isConnection, isLeaf, promotablePrimitives } from "../kinds.ts";
import { needsFence } from "../nodes.ts";
import { degradations, degradationText } from "../reports.ts";
import type { ClusterStatus, FailedOperation, Failure, ResourceStatus } from "../schema.ts";
import { lacksQuorum } from "./cluster.ts";
import { named, type Problem, sentence } from "./problem.ts";

/** More stopped resources than this probably have a common cause, and are one problem. */
const MAX_SINGLE_STOPPED = 3;
const MAX_OPERATIONS = 2;

interface Primitive {
  readonly resource: ResourceStatus;
  /** It is enabled, and no instance runs or is about to. */
  readonly isDown: boolean;
  /** The id of its outermost group or clone, or its own. */
  readonly top: string;
}

export function resourceProblems(status: ClusterStatus): Problem[] {
  if (lacksQuorum(status)) return [];

  const primitives = status.resources.flatMap((resource) => primitivesOf(resource, resource.id, false));
  const failures = byResource(status.failures);
  // The problem of a node that is not connected includes the failures of its connection.
  for (const { name, state, connection } of status.nodes) if (connection && state !== "online") failures.delete(name);
  const operations = byResource(status.failedOperations);
  const unfenced = status.nodes
    .filter((node) => node.kind !== "guest" && node.leftRunning === undefined && needsFence(node))
    .map(({ name }) => name);

  const found: Problem[] = [];
  const stopped: Primitive[] = [];
  for (const primitive of primitives) {
    const { id, failed, unprobedOn = "" } = primitive.resource;
    const own = failures.get(id) ?? [];
    failures.delete(id);
    if (failed || own.length > 0 || (primitive.isDown && operations.has(id))) {
      const problem = failureProblem(primitive, own, operations.get(id) ?? []);
      found.push(afterFence(withProspect(problem, status, primitive, own), unfenced));
    } else if (primitive.isDown && !unfenced.includes(unprobedOn)) stopped.push(primitive);
  }

  // Fail counts outlive a deleted resource. Those of connections are left, too.
  for (const [id, own] of failures) found.push(failCountProblem(id, own, operations.get(id) ?? []));

  return [
    ...found,
    ...stoppedProblems(status, stopped),
    ...promotionProblems(status),
    ...roleChanges(status),
    ...degradedProblems(status),
  ];
}

function primitivesOf(resource: ResourceStatus, top: string, isDisabledAbove: boolean): Primitive[] {
  const isDisabled = isDisabledAbove || resource.disabled;
  if (!isLeaf(resource)) return resource.members.flatMap((one) => primitivesOf(one, top, isDisabled));
  if (isConnection(resource)) return [];
  const isUp = resource.activities.some(
    ({ role, failed, pending }) => pending !== undefined || (role !== "Stopped" && !failed),
  );
  return [{ resource, top, isDown: !isUp && !isDisabled }];
}

function byResource<Item extends { readonly resource: string }>(items: readonly Item[]): Map<string, Item[]> {
  const groups = new Map<string, Item[]>();
  for (const item of items) {
    const id = baseId(item.resource);
    groups.set(id, [...(groups.get(id) ?? []), item]);
  }
  return groups;
}

function failureProblem(
  { resource: { id, activities }, isDown }: Primitive,
  failures: readonly Failure[],
  operations: readonly FailedOperation[],
): Problem {
  const counted = failCountProblem(id, failures, operations);
  const { isBenign: _, ...problem } = counted;
  const blocked = activities.find((one) => one.blocked)?.node;
  if (blocked !== undefined) {
    const title = `${id} could not be stopped on ${blocked}, and recovery is blocked`;
    const fix = `Make sure that it is stopped on ${blocked}, then clear the failure.`;
    return { ...problem, code: "resource-blocked", level: 2, title, fix, node: blocked };
  }
  const failedOn = activities.filter(({ failed }) => failed).map(({ node }) => node);
  if (!isDown && failedOn.length === 0) return counted;
  const title = failedOn.length === 0 ? `${id} has failed and does not run` : `${id} has failed on ${named(failedOn)}`;
  return { ...(isDown ? { ...problem, level: 2 } : counted), code: "resource-failed", title };
}

/** The status does not show a start that is under way, so only the bans tell whether the cluster still tries. */
function withProspect(
  problem: Problem,
  { nodes, maintenance }: ClusterStatus,
  { resource, isDown }: Primitive,
  failures: readonly Failure[],
): Problem {
  if (problem.code !== "resource-failed" || !isDown || maintenance || resource.maintenance || !resource.managed)
    return problem;
  const banned = new Set(failures.filter(isBan).map(({ node }) => node));
  const prospect =
    banned.size === 0
      ? "The cluster restarts it by itself, unless on-fail or a constraint forbids that. The start may be under way."
      : nodes.some(({ name, state }) => state === "online" && !banned.has(name))
        ? "If another node may run it, the cluster starts it there. That may be under way."
        : "It is banned from every online node, so it stays down.";
  return { ...problem, fix: `${prospect} ${problem.fix}` };
}

function isBan({ count, threshold = 0 }: Failure): boolean {
  return count >= INFINITY || (threshold > 0 && count >= threshold);
}

/** A cleanup brings nothing back while every start waits for a fence. */
function afterFence(problem: Problem, unfenced: readonly string[]): Problem {
  if (problem.code !== "resource-failed" || unfenced.length === 0) return problem;
  const { command: _, needsCleanup: __, ...rest } = problem;
  const fix = `Nothing is started until ${named(unfenced)} ${unfenced.length === 1 ? "is" : "are"} fenced. See that problem first.`;
  return { ...rest, fix };
}

function failCountProblem(id: string, failures: readonly Failure[], operations: readonly FailedOperation[]): Problem {
  const [first, ...others] = failures;
  const title =
    first !== undefined && others.length === 0
      ? failCountText(first)
      : `${id} has failed on ${named(failures.map(({ node }) => node))}`;

  const newest = operations.toSorted((a, b) => (b.epochSeconds ?? 0) - (a.epochSeconds ?? 0));
  // The time is passed as a number, for the reader's time zone.
  const texts = failedOperationTexts(newest.map(({ epochSeconds: _, ...operation }) => operation));
  const cause = texts.slice(0, MAX_OPERATIONS).map(sentence).join(" ");
  const epochSeconds = newest[0]?.epochSeconds;

  return {
    code: "resource-failures",
    level: 1,
    isBenign: true,
    title,
    ...given({
      cause: cause === "" ? undefined : cause,
      epochMs: epochSeconds && epochSeconds * 1_000,
      node: others.length === 0 ? first?.node : undefined,
    }),
    fix: "Correct the cause, then clear the failures.",
    command: commandLine("resource", "cleanup", id),
    resource: id,
    needsCleanup: true,
  };
}

function stoppedProblems(status: ClusterStatus, all: readonly Primitive[]): Problem[] {
  const unprobed = all.filter(({ resource }) => resource.unprobedOn !== undefined);
  const stopped = all.filter(({ resource }) => resource.unprobedOn === undefined);
  const found: Problem[] = [];
  if (unprobed.length > 0) {
    const nodes = [...new Set(unprobed.flatMap(({ resource }) => resource.unprobedOn ?? []))];
    const title = `${subject(unprobed)} ${unprobed.length === 1 ? "is" : "are"} not probed on ${named(nodes)} yet`;
    const cause = "A resource is started only when every node has checked whether it runs there already.";
    found.push({ code: "resources-unprobed", level: 2, title, cause });
  }
  if (stopped.length === 0) return found;
  const common = commonCause(status);
  if (common !== undefined) return [...found, { code: "resources-waiting", ...notRunning(stopped), ...common }];
  // Within a group, the first member that does not run keeps the later ones stopped.
  const tops = [...new Set(stopped.map(({ top }) => top))];
  const groups =
    tops.length > MAX_SINGLE_STOPPED ? [stopped] : tops.map((id) => stopped.filter(({ top }) => top === id));
  return [...found, ...groups.map(stoppedProblem)];
}

function stoppedProblem(group: readonly Primitive[]): Problem {
  const { id: resource = "", maintenance = false, managed = true } = group[0]?.resource ?? {};
  return {
    code: "resource-stopped",
    ...notRunning(group),
    ...((maintenance || !managed) && { cause: `${resource} is ${maintenance ? "in maintenance" : "not managed"}.` }),
    fix: `This command searches for the smallest change that lets ${resource} run.`,
    command: commandLine("resource", "why", resource),
    resource,
  };
}

function subject(primitives: readonly Primitive[]): string {
  const ids = primitives.map(({ resource }) => resource.id);
  return ids.length > MAX_SINGLE_STOPPED ? `${ids.length} resources` : ids.join(", ");
}

function notRunning(primitives: readonly Primitive[]): Pick<Problem, "level" | "title"> {
  return { level: 2, title: `${subject(primitives)} ${primitives.length === 1 ? "does" : "do"} not run` };
}

/** What keeps every stopped resource from starting. */
function commonCause(status: ClusterStatus): Pick<Problem, "cause" | "fix" | "command"> | undefined {
  const { fencing, maintenance, leftBehind } = status;
  const hold = leftBehind.find(({ kind }) => kind === "stopped");
  if (hold !== undefined) return { cause: "The cluster was stopped.", fix: "Start it.", command: hold.command };
  if (maintenance) {
    const command = commandLine("maintenance", "off");
    return { cause: "The cluster is in maintenance.", fix: "End the maintenance when the work is done.", command };
  }
  if (fencing.enabled && fencing.devices === 0) return { cause: "There is no fence device." };
  return undefined;
}

function promotionProblems({ resources, maintenance }: ClusterStatus): Problem[] {
  return (maintenance ? [] : resources.filter(lacksPromotedInstance)).map(({ id }) => ({
    code: "no-primary",
    level: 2,
    title: `${id} has no primary`,
    cause: "Its instances run, but none is promoted.",
    fix: "During a failover, wait for the promotion. Otherwise, this command tells what prevents it.",
    command: commandLine("resource", "why", id),
    resource: id,
  }));
}

/**
 * True for a promotable clone that runs and should have a promoted instance, but neither has one nor is getting one.
 */
function lacksPromotedInstance(resource: ResourceStatus): boolean {
  const instances = promotablePrimitives([resource])
    .filter((one) => one.managed && !one.maintenance && !one.disabled && !one.keptUnpromoted)
    .flatMap(({ activities }) => activities);
  const runs = instances.some(({ role, failed }) => role !== "Stopped" && !failed);
  return runs && !instances.some(({ role, pending }) => role === "Promoted" || pending === "promoting");
}

/** Replication is incomplete while an instance starts, stops or changes its role. */
function roleChanges({ resources }: ClusterStatus): Problem[] {
  return promotablePrimitives(resources).flatMap(({ id, activities }) =>
    activities.flatMap(({ node, pending }) => {
      if (pending === undefined) return [];
      const title = `${id} is ${pending} on ${node}`;
      return { code: "role-changing", level: 1, isBenign: true, title, resource: id, node };
    }),
  );
}

function degradedProblems({ resources }: ClusterStatus): Problem[] {
  return degradations(resources).map(({ resource, node, reason, isOutage }) => ({
    code: "resource-degraded",
    level: isOutage ? 2 : 1,
    title: `${resource} ${isOutage ? "does not serve" : "is degraded"} on ${node}`,
    message: degradationText({ resource, node, reason }),
    ...(reason === "" ? {} : { cause: sentence(`Its agent reports: ${reason}`) }),
    resource: baseId(resource),
    node,
  }));
}

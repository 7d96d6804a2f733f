// Decides whether the cluster can spare a node, and whether the node is fit for service again. No I/O. An obstacle is
// temporary if waiting may remove it, and final otherwise.
//
// To drain a node is to put it in standby, so that its services move away. turn.ts calls these checks in the order of a
// patch: `drainObstacle`, `drainedObstacle`, `preflightObstacle`, `returnObstacle`. See docs/internals/patching.md.

import type { QuorumInput } from "../../advice/forecast/survivors.ts";
import { blocks, type Problem, problemLine } from "../../advice/problem.ts";
import { restartFaults } from "../../advice/standbys/restarts.ts";
import { faultProblem, problem, restated } from "../../advice/table.ts";
import { applyEdits } from "../../kernel/cib/edits.ts";
import { baseId } from "../../model/cib/resources.ts";
import { standbyEdits } from "../../model/edits/cluster.ts";
import { bindingText, boundOnlyTo, releaseText } from "../../model/records/data-bindings.ts";
import { cloneOf, runnableOn, targetsOn } from "../../model/records/preflight/targets.ts";
import { isChecked, preflightOf } from "../../model/records/preflight.ts";
import { reportAttribute } from "../../model/records/resource-report.ts";
import { sentence } from "../../model/status/format.ts";
import { promotablePrimitives } from "../../model/status/kinds.ts";
import { type Degradation, degradations, degradationText } from "../../model/status/reports.ts";
import type { NodeStatus } from "../../model/status/schema.ts";
import { parseScore } from "../../model/values/score.ts";
import { orThrow, refused } from "../../os/errors.ts";
import { reportedFailover } from "../../protocol/failover-report.ts";
import { transientAttribute } from "../../services/attributes/edits.ts";
import { riskProblem } from "../change/dangers.ts";
import { risksOf } from "../change/risks.ts";
import { unreadyTargets } from "../change/unready-targets.ts";
import { departureDangers } from "../nodes/departure.ts";
import { final, type Obstacle, temporary } from "../resources/rolling-steps.ts";
import { type Failure, FailureLog } from "../wait/failures.ts";
import { pendingWork } from "../wait/idle.ts";
import type { Snapshot } from "../wait/snapshot.ts";

/** The cluster as the node to be patched sees it. */
export interface State extends QuorumInput {
  readonly node: string;
  readonly now: Snapshot;
}

/** The load of a primary in `loadsOf`: a switchover counts for more than any usual number of moves. */
const PRIMARY_LOAD = 1_000;

/** An obstacle that repeats the attempt without a new message. */
export const RETRY = temporary(problem("still-working", ""));

export function quorumObstacle(node: string): Obstacle {
  return temporary(restated("no-quorum", `${node} has no quorum.`, node));
}

function statusOf({ status }: Snapshot, node: string): NodeStatus | undefined {
  return status.nodes.find(({ name }) => name === node);
}

/** The services, without fence devices, which work even if no node monitors them. */
function servicesOf(now: Snapshot): string[] {
  return now.services.filter((id) => now.configured(id)?.config.attributes["class"] !== "stonith");
}

function servicesOn(now: Snapshot, node: string): string[] {
  return servicesOf(now).filter((id) => now.active(id).some((activity) => now.isOn(activity, node)));
}

function primariesOf(now: Snapshot, id: string): string[] {
  return now.observed(id).flatMap(({ role, node }) => (role === "Promoted" ? node : []));
}

/**
 * A weight for what the drain of each online member would interrupt: PRIMARY_LOAD for each primary, 0 for another
 * instance of a clone, and 1 for any other service.
 */
export function loadsOf(now: Snapshot): Map<string, number> {
  const loadOf = (id: string, node: string): number => {
    if (primariesOf(now, id).some((primary) => now.isOn({ node: primary }, node))) return PRIMARY_LOAD;
    const resource = now.configured(id);
    return resource !== undefined && cloneOf(resource) !== undefined ? 0 : 1;
  };

  const members = now.status.nodes.filter(({ kind, state }) => kind === "member" && state === "online");
  return new Map(
    members.map(({ name }) => [name, servicesOn(now, name).reduce((sum, id) => sum + loadOf(id, name), 0)]),
  );
}

/** The resources whose instance on the node may be promoted, or is. */
export function promotableOn({ now, node, report }: State): string[] {
  const scoreOf = (id: string) => transientAttribute(now.cib, `${report.node.id}`, `master-${id}`) ?? "0";
  const running = servicesOn(now, node);
  return promotablePrimitives(now.status.resources)
    .map(({ id }) => id)
    .filter((id) => running.includes(id) && (parseScore(scoreOf(id)) ?? 0) > 0);
}

function degradationProblem(instance: Degradation): Problem {
  return restated("resource-degraded", sentence(degradationText(instance)));
}

/** Why the node cannot be drained now. The agents' vetoes are not among these. */
export async function drainObstacle(state: State): Promise<Obstacle | undefined> {
  const { now, node } = state;
  const services = servicesOn(now, node);
  const degraded = degradations(now.status.resources).find(
    (instance) => !now.isOn(instance, node) && services.includes(now.primitiveOf(instance.resource)),
  );

  const obstacle = configurationObstacle(state) ?? workObstacle(state) ?? absenceObstacle(state, services);
  if (obstacle !== undefined) return obstacle;
  return degraded === undefined ? await moveObstacle(state) : temporary(degradationProblem(degraded));
}

/** The obstacles that do not depend on the state of other nodes, and so are known even during another node's turn. */
export function configurationObstacle({ now, node, moment }: State): Obstacle | undefined {
  if (now.status.maintenance) return final(restated("override", "The cluster is in maintenance."));
  if (statusOf(now, node)?.maintenance) return final(restated("override", `${node} is in maintenance.`, node));

  const [fault] = restartFaults(now.cib, moment, [node], servicesOn(now, node));
  if (fault !== undefined) return final(faultProblem(fault));

  const bound = boundOnlyTo(now.cib, moment, node).find(({ id }) => servicesOn(now, node).includes(baseId(id)));
  if (bound !== undefined)
    return final(
      problem("node-needed", `${bound.id} ${bindingText(bound)}. Stop it first. ${releaseText(bound)}`, bound.id),
    );

  // One test for each other node: whether a resource may run there. "lasting" ignores the bans that may end by
  // themselves, and those of moves.
  const others = now.status.nodes.flatMap(({ name }) =>
    name === node ? [] : runnableOn(now.cib, name, moment, "lasting"),
  );
  const confined = servicesOn(now, node).find((id) => {
    const resource = now.configured(id);
    return resource !== undefined && !now.primitives.get(id)?.disabled && !others.some((mayRun) => mayRun(resource));
  });
  if (confined === undefined) return undefined;
  return final(
    problem(
      "node-needed",
      `${confined} may run only on ${node}. Allow it on another node, or stop it first.`,
      confined,
    ),
  );
}

/** Waits for the cluster to settle: no node is between online and offline, and no work is pending. */
export function workObstacle({ report, now }: State): Obstacle | undefined {
  const changing = now.status.nodes.find(({ state }) => state !== "online" && state !== "offline");
  if (changing !== undefined)
    return temporary(restated("node-changing", `${changing.name} is ${changing.state}.`, changing.name));
  return pendingWork(report).length === 0
    ? undefined
    : temporary(problem("still-working", "The cluster is still working."));
}

/** Whether all other nodes are in service, without failures or moves. If so, waiting will not remove an obstacle. */
function areOthersInService({ now: { status }, node }: State): boolean {
  const others = status.nodes.filter(({ name, kind }) => name !== node && kind !== "ping");
  return (
    others.every(({ state, standby, maintenance }) => state === "online" && !standby && !maintenance) &&
    status.failures.every(({ isPast }) => isPast) &&
    !status.leftBehind.some(({ kind }) => kind === "move")
  );
}

/**
 * Why the cluster cannot do without the node: the others must keep quorum, fencing, and enough replicas to confirm
 * writes. This applies even without a reboot, because the patch command may restart the node.
 */
function absenceObstacle(state: State, services: readonly string[]): Obstacle | undefined {
  const { now, node, report } = state;
  const { members, backendVotes } = report.standing.view;
  if (members.length === 1 && report.nodes.length > 1)
    return temporary(problem("node-needed", "No other node is online."));

  const danger = departureDangers(state, node).find(blocks("patch"));
  // With an arbiter or a quorum device, a missing vote may yet arrive, so a loss of quorum is never final.
  const mayGainVote = report.arbiter !== undefined || backendVotes?.device !== undefined;
  if (danger !== undefined) {
    const absent = report.nodes.filter(({ id }) => !members.some((member) => member.id === id));
    const text = [...absent.map(({ name }) => `${name} is offline.`), problemLine(danger)].join(" ");
    return {
      problem: { ...danger, message: text },
      isFinal: areOthersInService(state) && !(danger.code === "quorum-lost" && mayGainVote),
    };
  }

  const stalled = services.find((id) => {
    const remaining = now.observed(id).filter((activity) => !now.isOn(activity, node));
    const needed = neededReplicas(now, id);

    // One of the remaining instances is the primary.
    return needed > 0 && remaining.length - 1 < needed;
  });
  if (stalled === undefined) return undefined;
  const text = `Without ${node}, too few replicas of ${stalled} would confirm writes. Add a replica, or require fewer.`;
  return { problem: problem("node-needed", text, stalled), isFinal: areOthersInService(state) };
}

function neededReplicas(now: Snapshot, id: string): number {
  const [primary = ""] = primariesOf(now, id);
  const report = transientAttribute(now.cib, statusOf(now, primary)?.id ?? "", reportAttribute(id));
  return reportedFailover(report)?.writeQuorum?.count ?? 0;
}

/**
 * Plans the node's standby, and finds a service that would not move or start, or a node that would lose its fencing.
 */
async function moveObstacle(state: State): Promise<Obstacle | undefined> {
  const { now, node } = state;
  const edited = applyEdits(now.cib, orThrow(standbyEdits(now.cib, node)).edits);
  if (!edited.ok) throw refused(edited.code, edited.reason);
  const change = { before: now.cib, after: edited.cib };

  const services = servicesOf(now);
  const risks = risksOf(change, { kind: "vacated", node }).filter(
    ({ code, subjects }) => code === "fencing-lost" || subjects.some((id) => services.includes(id)),
  );
  // A missing candidate for promotion is temporary: a replica gets its promotion score some time after its start.
  const isFinal = areOthersInService(state) && !risks.some(({ code }) => code === "not-promoted");
  const found = risks.map(riskProblem).find(blocks("patch")) ?? (await unreadyTargets(change)).find(blocks("patch"));
  return found && { problem: { ...found, message: `Without ${node}, ${problemLine(found)}` }, isFinal };
}

/** The new failures, on other nodes, of the services that the node ran before its drain. */
export function drainFailures(before: Snapshot, now: Snapshot, node: string): Failure[] {
  const moved = servicesOn(before, node);
  const isRelevant = (failure: Failure) => moved.includes(failure.resource) && !before.isOn(failure, node);
  return new FailureLog(before, before).observe(now, isRelevant);
}

/** Why the drained node must not run the command, or reboot. `before`: the cluster before the drain. */
export function drainedObstacle(state: State, before: Snapshot): Obstacle | undefined {
  const { now, node } = state;
  if (!statusOf(now, node)?.standby) return final(problem("not-drained", `${node} was taken out of standby.`, node));
  const work = workObstacle(state);
  if (work !== undefined) return work;

  const [left] = servicesOn(now, node);
  if (left !== undefined) return final(problem("not-drained", `${left} is still active on ${node}.`, left));

  const moved = servicesOn(before, node).filter((id) => now.primitives.get(id)?.disabled === false);
  const down = moved.find(
    (id) => now.observed(id).length === 0 || (primariesOf(before, id).length > 0 && primariesOf(now, id).length === 0),
  );
  if (down !== undefined) return final(problem("not-drained", `${down} does not serve on any other node.`, down));

  // Any obstacle is final here: the cluster may need this node, so it must not wait in standby for a repair.
  const obstacle = configurationObstacle(state) ?? absenceObstacle(state, moved);
  return obstacle && final(obstacle.problem);
}

/** Why the patched node must not leave standby. */
export function preflightObstacle({ now: { cib }, node, moment }: State): Obstacle | undefined {
  for (const [id, { isPaused }] of targetsOn(cib, node, moment)) {
    const result = preflightOf(cib, id, node, moment);
    if (result.state === "not-ready") {
      const text = sentence(`${id} would fail to start on ${node}: ${result.reason}`);
      return final(faultProblem({ code: "preflight", node, text }));
    }
    if (!isPaused && !isChecked(result))
      return temporary(problem("not-returned", `${node} has not checked ${id} yet.`, id));
  }
  return undefined;
}

/** Why the next node must not begin. `promotable`: the result of `promotableOn` before the drain. */
export function returnObstacle(state: State, promotable: readonly string[]): Obstacle | undefined {
  const { now, node } = state;
  const failure = now.status.failedOperations.find((operation) => now.isOn(operation, node));
  if (failure !== undefined) {
    const { operation, resource, reason, result } = failure;
    const text = sentence(`The ${operation} of ${resource} has failed on ${node}: ${reason || result}`);
    return final(problem("not-returned", text, resource));
  }

  if (now.status.maintenance || statusOf(now, node)?.maintenance)
    return temporary(restated("override", `${node} is in maintenance.`, node));
  const degraded = degradations(now.status.resources).find((instance) => now.isOn(instance, node));
  if (degraded !== undefined) return temporary(degradationProblem(degraded));

  const ready = promotableOn(state);
  const behind = servicesOn(now, node).find((id) => promotable.includes(id) && !ready.includes(id));
  if (behind === undefined) return workObstacle(state);
  return temporary(problem("not-returned", `${behind} has not caught up on ${node} yet.`, behind));
}

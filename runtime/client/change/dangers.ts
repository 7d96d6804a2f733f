// Finds the dangers of a change: effects, such as a fence or a stop that will fail, of which an operator is warned
// before the commit, even in a script that shows no plan. The scheduler is large, so each check begins with a cheap
// test, and loads the scheduler only if that test leaves a doubt.

import type { Problem } from "../../advice/problem.ts";
import { problem } from "../../advice/table.ts";
import { isPartialView } from "../../model/acl/partial.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import { baseId } from "../../model/cib/resources.ts";
import { historyPlaces, nodeState, nodeStates } from "../../model/cib/status-section.ts";
import { resourcePlaces } from "../../model/edits/plan.ts";
import { fenceObstacleIn, hasRestartFault, isHeldByMaintenance } from "../../model/fencing/waits.ts";
import { doubtOf } from "../../model/history/doubts.ts";
import { isAssumed, isLastFailure } from "../../model/history/entries.ts";
import { degradations } from "../../model/status/reports.ts";
import type { ResourceStatus } from "../../model/status/schema.ts";
import { clusterStatus } from "../../model/status.ts";
import { momentNow } from "../../os/time-zone.ts";
import { mayRunAnything } from "../../services/footprint.ts";
import type { PlannedAction } from "../../services/scheduler/mod.ts";
import { leftOffline, leftRunning, withoutEnded } from "../left-running.ts";
import { unseenDangers } from "../remote/unseen.ts";
import { isManaged } from "../resources/state.ts";
import type { Goal } from "../wait/goal.ts";
import { lostFencing } from "./fencing-loss.ts";
import type { CibPair, Risk } from "./types.ts";
import { unreadyTargets } from "./unready-targets.ts";
import { newlyUnusableNodes } from "./unusable-nodes.ts";

const STOPPING: ReadonlySet<PlannedAction["kind"]> = new Set(["stop", "restart", "recover", "move"]);

export function riskProblem({ code, subjects, text }: Risk): Problem {
  return problem(code, text, subjects.join(", "));
}

export async function dangersOf(change: CibPair, goal: Goal | undefined): Promise<Problem[]> {
  return [
    ...lostFencing(change, momentNow()).map(riskProblem),
    ...(await unreadyTargets(change)),
    ...(await fencedNodes(change)),
    ...releasedFences(change),
    ...unseenDangers(change).map((text) => problem("node-fenced", text)),
    ...(await endedInGuests(change)),
    ...(await futileStops(change)),
    ...(await resumedRecoveries(change)),
    ...(await missedGoal(change, goal)),
    ...(await newlyUnusableNodes(change)),
  ];
}

/**
 * The nodes that the change gets fenced. A stopped node is fenced once the services that it has left running are
 * managed again. The fence of an unclean member waits for the end of maintenance.
 */
async function fencedNodes({ before, after }: CibPair): Promise<Problem[]> {
  const left = leftOffline(withoutEnded(after)).map(({ node, resources }) => ({
    node,
    cause: `it has stopped and left ${resources.join(", ")} running. To avoid that, start ${node} first`,
  }));
  // `after` also has the nodes whose fence has waited (`releasedFences`).
  const unclean = nodeStates(before)
    .filter(({ attributes }) => attributes["in_ccm"] === "false" && !attributes["remote_node"])
    .filter(({ attributes }) => mayRunAnything(after, attributes["id"] ?? ""))
    .map(({ attributes }) => ({
      node: attributes["uname"] ?? "",
      cause: "it was lost, or has restarted without a clean stop",
    }));
  const candidates = [...left, ...unclean];
  if (candidates.length === 0) return [];

  const { planChange } = await import("./plan.ts");
  const fences = planChange(before, after).actions.filter(({ kind }) => kind === "fence");
  return candidates
    .filter(({ node }) => fences.some(({ nodes }) => nodes.includes(node)))
    .map(({ node, cause }) => problem("node-fenced", `${node} will be fenced, because ${cause}.`, node));
}

/** The fences that have waited only for the maintenance that the change ends. */
function releasedFences({ before, after }: CibPair): Problem[] {
  if (!nodeStates(before).some((state) => fenceObstacleIn(state) === "maintenance")) return [];

  const configuration = configurationAt(after, momentNow());
  return clusterStatus(before, undefined, { epochMs: Date.now() }).nodes.flatMap(({ id, name, waitingFence }) => {
    if (waitingFence?.obstacle !== "maintenance" || isHeldByMaintenance(after, configuration, id)) return [];

    const condition = hasRestartFault(nodeState(before, id), Date.now()) ? "" : ", unless its retry succeeds";
    return problem("node-fenced", `${name} will be fenced, because ${waitingFence.cause}${condition}.`, name);
  });
}

/**
 * The unmanaged services whose guest node the change stops. An unmanaged service ends with the machine or container in
 * which it runs.
 */
async function endedInGuests({ before, after }: CibPair): Promise<Problem[]> {
  const nodes = remoteNodes(before);
  const inGuests = nodes.size === 0 ? [] : leftRunning(after).filter(({ node }) => nodes.get(node)?.host !== undefined);
  if (inGuests.length === 0) return [];

  const { planChange } = await import("./plan.ts");
  const stops = planChange(before, after).actions.filter(({ kind, interrupts }) => interrupts && STOPPING.has(kind));
  return inGuests.flatMap(({ node, resources }) => {
    const host = nodes.get(node)?.host;
    if (!stops.some(({ subject }) => subject === host)) return [];

    const text = `${host} will stop, and with it the unmanaged ${resources.join(", ")}. To avoid that, first run "systole maintenance on --node ${node}".`;
    return problem("unmanaged-ends", text, node);
  });
}

/** The stops that will fail, because their agent cannot be called or cannot confirm them. */
async function futileStops({ before, after }: CibPair): Promise<Problem[]> {
  const isPossible = [...historyPlaces(after)].some(({ history }) =>
    history.children.some((element) => doubtOf(element) === "uncallable" || isAssumed({ element })),
  );
  if (!isPossible) return [];

  const { planChange } = await import("./plan.ts");
  const stops = planChange(before, after).actions.filter(({ kind, blocked }) => !blocked && kind !== "start");
  const unstoppable = degradations(clusterStatus(before).resources).filter(
    ({ isAssumed, isUncallable }) => isAssumed || isUncallable,
  );
  return unstoppable
    .filter(({ resource, node }) =>
      stops.some(({ subject, nodes }) => baseId(subject) === baseId(resource) && nodes.includes(node)),
    )
    .map(({ resource, node, reason }) => {
      const text = `The stop of ${resource} will fail, which by default gets ${node} fenced. ${reason}`;
      return problem("stop-fails", text, `${baseId(resource)} on ${node}`);
    });
}

/**
 * The services that the change restarts by managing them again. A stop by hand of an unmanaged service is recorded as a
 * failure, which the cluster acts on as soon as it manages the service.
 */
async function resumedRecoveries({ before, after }: CibPair): Promise<Problem[]> {
  const isPossible = [...historyPlaces(before)].some(({ history }) => history.children.some(isLastFailure));
  if (!isPossible) return [];

  const unattended = unattendedFailures(clusterStatus(before).resources);
  if (unattended.length === 0) return [];

  const { planChange } = await import("./plan.ts");
  const recoveries = planChange(before, after).actions.filter(
    ({ kind, interrupts }) => interrupts && kind === "recover",
  );
  return unattended
    .filter((id) => recoveries.some(({ subject }) => baseId(subject) === id))
    .map((id) => {
      const text = `${id} has failed while it was unmanaged, and will be restarted. If it runs again, first run "systole resource cleanup ${id}".`;
      return problem("recovery-resumes", text, id);
    });
}

function unattendedFailures(resources: readonly ResourceStatus[]): string[] {
  return resources.flatMap((resource) => {
    const { id, members, activities } = resource;
    if (members.length > 0) return unattendedFailures(members);
    return !isManaged(resource) && activities.some(({ failed }) => failed) ? [id] : [];
  });
}

/** The services that a stop or standby mode will not stop, and those that standby mode leaves without a node. */
async function missedGoal(change: CibPair, goal: Goal | undefined): Promise<Problem[]> {
  const codes = isPartialView(change.before) ? [] : riskCodes(change, goal);
  if (codes.length === 0) return [];

  const { risksOf } = await import("./risks.ts");

  // A fence device works even if no node monitors it.
  const places = resourcePlaces(change.after);
  const isService = (id: string) => !places.get(id)?.isFenceDevice;
  return risksOf(change, goal)
    .filter(({ code, subjects }) => codes.includes(code) && subjects.some(isService))
    .map(riskProblem);
}

/** The risks that would mean that the change misses its goal. */
function riskCodes({ after }: CibPair, goal: Goal | undefined): Risk["code"][] {
  if (goal?.kind === "vacated") return ["not-stopped", "not-running"];

  // A goal that lists what is left running has taken that into account.
  const mayStay = goal?.kind === "stopped" && goal.left === undefined && leftRunning(after).length > 0;
  return mayStay ? ["not-stopped"] : [];
}

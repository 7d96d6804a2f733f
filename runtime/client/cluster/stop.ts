// Stops the whole cluster: first all services in their order, then all nodes.
//
// The first step writes the hold: a property set in the CIB that keeps the services stopped until start.ts removes it.

import { setTimeout as sleep } from "node:timers/promises";
import { applyEdits } from "../../kernel/cib/edits.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { exitNodesEdits, holdEdits } from "../../model/edits/cluster-stop.ts";
import type { ClusterStatus, ResourceStatus } from "../../model/status/schema.ts";
import { refused, SystoleError } from "../../os/errors.ts";
import { byPrimitive } from "../../services/scheduler/mod.ts";
import { Change } from "../change/change.ts";
import { scheduleNow } from "../change/plan.ts";
import type { ApplyOptions } from "../change/types.ts";
import { ignoring } from "../errors.ts";
import { isLeftOn, type LeftRunning, leftRunning, leftRunningText } from "../left-running.ts";
import { FENCE_REMEDY, restartedNodes } from "../nodes/restarted.ts";
import { readStatus } from "../read-status.ts";
import { queryCib, type Session } from "../session.ts";
import { isRunning } from "../wait/snapshot.ts";

/** All services are stopped by then, so the nodes only have to leave the membership. */
const EXIT_TIMEOUT_MS = 2 * 60_000;

export interface StopOptions {
  /** Stop only the services. */
  readonly keepNodes?: boolean;
  /** The services start automatically once all nodes are back. */
  readonly startAgain?: boolean;
  /** Go ahead although unmanaged services keep running. */
  readonly force?: boolean;
}

/** A checked cluster stop that has not begun. Agents cannot veto it. */
export interface ClusterStop {
  /** The services that will stop. */
  readonly services: readonly string[];
  readonly leftRunning: readonly LeftRunning[];
  /** The first step, which stops the services. For a preview. */
  readonly hold: Change;
  /** `nodes` lists the nodes that exit. */
  apply(
    options?: Omit<ApplyOptions, "confirm">,
  ): Promise<{ readonly nodes: readonly string[]; readonly summary: string }>;
}

export async function stopCluster(session: Session, options: StopOptions = {}): Promise<ClusterStop> {
  const { keepNodes = false, startAgain = false } = options;
  if (keepNodes && startAgain) {
    const text =
      "With --keep-nodes no node comes back, so --start-again would start nothing. Leave out one of the two.";
    throw new SystoleError("usage", `${text} Nothing was changed.`);
  }

  const { cib } = await queryCib(session);
  const left = leftRunning(cib);
  refuseUnmanaged(left, options);
  const status = await readStatus(session);
  const { resources } = status;
  refuseRestarted(status);
  if (left.length > 0) refuseBlocked(cib, resources, left);

  const services = resources.filter((resource) => hasToStop(resource, left)).map(({ id }) => id);
  const otherwise = 'The nodes keep running. "systole cluster start" starts everything again.';
  const hold = new Change(session, {
    edit: (now) => {
      // Maintenance may have begun since the check above.
      refuseUnmanaged(leftRunning(now), options);
      return holdEdits(now, startAgain);
    },
    goal: () => ({ kind: "stopped", resources: services, left, otherwise }),
  });

  return {
    services,
    leftRunning: left,
    hold,
    async apply(applyOptions = {}) {
      const { reason, onProgress } = applyOptions;
      const forced = { ...given({ reason }), forceSwitchover: true };
      const held = await hold.apply(forced);
      if (left.length === 0) onProgress?.({ kind: "step", text: held.summary });
      if (services.length > 0) await held.settled(applyOptions);

      const stopped = formatStopped(services, left);
      if (keepNodes) {
        const subject = left.length === 0 ? "They" : "Stopped services";
        return { nodes: [], summary: `${stopped} ${subject} start again with "systole cluster start".` };
      }
      onProgress?.({ kind: "step", text: `${stopped} Now the nodes stop.` });
      return {
        nodes: await stopNodes(session, forced),
        summary: formatNodesStopped(session.hello.node, left, startAgain),
      };
    },
  };
}

function formatStopped(stopped: readonly string[], left: readonly LeftRunning[]): string {
  if (left.length === 0) return stopped.length === 0 ? "No service runs." : "All services are stopped.";
  const managed = stopped.length === 0 ? "No service was stopped." : "The managed services are stopped.";
  const later = 'If one becomes managed before "systole cluster start", the cluster stops it.';
  return `${managed} Still running, unmanaged: ${leftRunningText(left)}. ${later}`;
}

function formatNodesStopped(node: string, left: readonly LeftRunning[], startAgain: boolean): string {
  const power =
    left.length === 0
      ? "You can power off the machines."
      : `Before you power off the machines, stop these services by hand: ${leftRunningText(left)}.`;
  const back = startAgain
    ? "The services start automatically when all nodes are back, or after five minutes with quorum."
    : 'When the nodes are back, "systole cluster start" starts the services where they were.';
  return `${node} has stopped, and all other nodes are stopping. ${power} ${back}`;
}

/** Whether any part is active or failed where the cluster can stop it. Fence devices do not count. */
function hasToStop({ id, agent = "", activities, members }: ResourceStatus, left: readonly LeftRunning[]): boolean {
  if (agent.startsWith("stonith:")) return false;
  return activities.some(({ node }) => !isLeftOn(left, id, node)) || members.some((member) => hasToStop(member, left));
}

/** Refuses unmanaged services without `force`: they would still be running when their machines are powered off. */
function refuseUnmanaged(left: readonly LeftRunning[], { force }: StopOptions): void {
  if (left.length === 0 || force) return;
  const offline = left.filter((entry) => entry.offline).map(({ node }) => node);
  const steps = [
    ...(offline.length > 0 ? [`start ${offline.join(", ")}`] : []),
    ...(offline.length < left.length ? ['end the maintenance ("systole status" names the command)'] : []),
  ];
  const text = `Nothing was changed: the cluster cannot stop services that it does not manage: ${leftRunningText(left)}. First ${steps.join(" and ")}, or add --force to leave them running.`;
  throw refused("unmanaged", text);
}

/**
 * Refuses if a node has restarted without a clean stop. The cluster does not know what runs on such a node, and can
 * stop neither its services nor the node.
 */
function refuseRestarted(status: ClusterStatus): void {
  const [node] = restartedNodes(status);
  if (node === undefined) return;
  const text = `Nothing was changed: ${node} has restarted without a clean stop, so its services cannot be stopped until it is fenced. ${FENCE_REMEDY}`;
  throw refused("fence-failed", text);
}

/**
 * Refuses if a managed service can stop only after an unmanaged service. It would never stop, and its node could not
 * exit.
 */
function refuseBlocked(cib: Element, resources: readonly ResourceStatus[], left: readonly LeftRunning[]): void {
  const hold = holdEdits(cib, false);
  const held = "refused" in hold ? undefined : applyEdits(cib, hold.edits);
  if (!held?.ok) return;

  const plans = byPrimitive(scheduleNow(held.cib));
  const blockedIn = ({ id, kind, agent = "", activities, members }: ResourceStatus): string[] => {
    if (kind !== "primitive") return members.flatMap(blockedIn);
    const runs = activities.some(
      (activity) => isRunning(activity) && activity.pending === undefined && !isLeftOn(left, id, activity.node),
    );
    const stops = plans.get(id)?.actions.some(({ operation }) => operation === "stop");
    return runs && !stops && !agent.startsWith("stonith:") ? [id] : [];
  };

  const blocked = resources.flatMap(blockedIn);
  if (blocked.length === 0) return;
  const text = `Nothing was changed: ${blocked.join(", ")} cannot stop while unmanaged services keep running: ${leftRunningText(left)}. Let the cluster manage these again, or unmanage ${blocked.join(", ")} as well.`;
  throw refused("unmanaged", text);
}

/** Resolves with the names of the online nodes once the connected node has exited. */
async function stopNodes(session: Session, options: ApplyOptions): Promise<readonly string[]> {
  const { nodes } = await readStatus(session);
  await new Change(session, { edit: exitNodesEdits }).apply(options);
  if ((await Promise.race([session.closed, sleep(EXIT_TIMEOUT_MS, undefined, { ref: false })])) === undefined)
    throw new SystoleError(
      "still-stopping",
      'This node has not stopped yet. "systole status" shows what it waits for.',
    );
  // A request repeats why the connection has closed. The end of ssh does not show that the node has stopped.
  if (session.host !== undefined) await readStatus(session).catch(ignoring("connection-lost"));
  return nodes.filter(({ kind, state }) => kind === "member" && state === "online").map(({ name }) => name);
}

// `cluster stop` and `cluster start`: everything down in its order, and up again where it was.

import type { ApiClient } from "../../../client/connection.ts";
import { readStatus } from "../../../client/read-status.ts";
import { applyEdits } from "../../../kernel/cib/edits.ts";
import type { Element } from "../../../kernel/cib/element.ts";
import { momentAt } from "../../../model/cib/moment.ts";
import { findNode } from "../../../model/edits/plan.ts";
import { endNodesEdits, holdEdits, releaseEdits } from "../../../model/edits/standstill.ts";
import { attributesSetBy } from "../../../model/pending-attributes.ts";
import { holdOf, nodesBefore, ranBefore } from "../../../model/records/cluster-stop.ts";
import type { ClusterStatus, ResourceStatus } from "../../../model/status/schema.ts";
import { clusterStatus } from "../../../model/status.ts";
import { EXIT } from "../../../os/errors.ts";
import { localZone } from "../../../os/time-zone.ts";
import { byPrimitive } from "../../../services/scheduler/explain/remedies/goal.ts";
import { askForName } from "../../confirm.ts";
import { CliFailure, refused } from "../../failure.ts";
import type { CliIo } from "../../io.ts";
import { firstReleaseMembers, refuseOlderNodes } from "../../older-nodes.ts";
import { authorOf, type ChangeOptions, change, changeCib, preview, queryCib, tell, withClient } from "../../session.ts";
import { QUERY_TIMEOUT_MS } from "../../timeouts.ts";
import { awaitGoal } from "../../wait/await-goal.ts";
import { isRunning } from "../../wait/snapshot.ts";
import { scheduleNow } from "../cib/plan.ts";
import { isLeftOn, type LeftRunning, leftRunning, leftRunningText } from "./left-running.ts";

const LOOK_EVERY_MS = 500;
/** Nothing runs any more, so the nodes have only to say goodbye. */
const END_TIMEOUT_MS = 2 * 60_000;

/** What the command was asked. */
export interface StopFlags extends ChangeOptions {
  readonly keepNodes?: true;
  readonly startAgain?: true;
  readonly force?: true;
}

/** What the command was asked. */
export interface StartFlags extends ChangeOptions {
  readonly without?: string;
  readonly wait: boolean;
}

/** Stops all services, then all nodes. */
export async function stopCluster(io: CliIo, options: StopFlags): Promise<void> {
  const { keepNodes = false, startAgain = false } = options;
  if (keepNodes && startAgain) {
    const text =
      "With --keep-nodes no node comes back, so --start-again would start nothing. Leave out one of the two.";
    throw new CliFailure("usage", EXIT.usage, `${text} Nothing was changed.`);
  }
  await withClient(io, options, async (client) => {
    const make = (cib: Element) => holdEdits(cib, startAgain);
    // No agent may veto this, and who types the cluster's name below agrees to everything that follows.
    const agreed = { ...options, yes: true, forceSwitchover: true } as const;
    refuseOlderNodes(await firstReleaseMembers(client), "stop the whole cluster", "Upgrade all nodes first.");
    const { cib: before } = await queryCib(client);
    const left = leftRunning(before);
    refuseUnmanaged(left, options);
    const { resources } = await statusOf(client);
    if (left.length > 0) refuseBlocked(before, resources, left);
    if (options.plan) return preview(io, agreed, client, make);
    const ids = resources.filter((one) => hasToStop(one, left)).map(({ id }) => id);
    const { cluster, node } = client.hello;
    const effect = `${ids.length} services of the cluster ${cluster} stop${keepNodes ? "" : ", and all nodes end"}.`;
    if (!options.yes) await askForName(io, "the cluster's name", cluster, effect, "nothing was stopped");
    // Maintenance may have begun while the question was open.
    const { done: held, ...hold } = await changeCib(client, authorOf(io, agreed), (cib) => {
      refuseUnmanaged(leftRunning(cib), options);
      return make(cib);
    });
    if (!options.json && left.length === 0) io.out(`${held.summary}\n`);
    const otherwise = 'The nodes keep running. "systole cluster start" starts everything again.';
    if (ids.length > 0)
      await awaitGoal(io, options, client, hold, { kind: "stopped", resources: ids, left, otherwise });
    const stopped = stoppedText(ids, left);
    const result = { services: ids, leftRunning: left };
    if (keepNodes) {
      const next = `${left.length === 0 ? "They start" : "Stopped services start"} again with "systole cluster start".`;
      return tell(io, options, { ...result, nodes: [] }, `${stopped} ${next}`);
    }
    if (!options.json) io.out(`${stopped} Now the nodes end.\n`);
    const nodes = await endNodes(client, agreed, io);
    const power =
      left.length === 0
        ? "You can switch the machines off."
        : `Before you switch the machines off, stop these services by hand: ${leftRunningText(left)}.`;
    const back = startAgain
      ? "The services start by themselves when all nodes are back."
      : 'When the nodes are back, "systole cluster start" starts the services where they were.';
    tell(io, options, { ...result, nodes }, `${node} has ended, and all other nodes end as well. ${power} ${back}`);
  });
}

function stoppedText(stopped: readonly string[], left: readonly LeftRunning[]): string {
  if (left.length === 0) return stopped.length === 0 ? "No service runs." : "All services are stopped.";
  const managed = stopped.length === 0 ? "No service was stopped." : "The managed services are stopped.";
  const later = 'If one becomes managed before "systole cluster start", the cluster stops it.';
  return `${managed} Still running, unmanaged: ${leftRunningText(left)}. ${later}`;
}

async function statusOf(client: ApiClient): Promise<ClusterStatus> {
  return await readStatus(client, QUERY_TIMEOUT_MS);
}

/** Whether some of it is active or failed where the cluster can stop it. Fence devices do not count. */
function hasToStop({ id, agent = "", activities, members }: ResourceStatus, left: readonly LeftRunning[]): boolean {
  if (agent.startsWith("stonith:")) return false;
  return activities.some(({ node }) => !isLeftOn(left, id, node)) || members.some((member) => hasToStop(member, left));
}

/** What nobody may stop would lose its power while it runs. */
function refuseUnmanaged(left: readonly LeftRunning[], { force }: StopFlags): void {
  if (left.length === 0 || force) return;
  const offline = left.filter((one) => one.offline).map(({ node }) => node);
  const steps = [
    ...(offline.length > 0 ? [`start ${offline.join(", ")}`] : []),
    ...(offline.length < left.length ? ['end the maintenance ("systole status" names the command)'] : []),
  ];
  const text = `Nothing was changed: the cluster cannot stop services that it does not manage: ${leftRunningText(left)}. First ${steps.join(" and ")}, or add --force to leave them running.`;
  throw refused("unmanaged", text);
}

/** A service that has to stop after an unmanaged one never stops, and its node could not end. */
function refuseBlocked(cib: Element, resources: readonly ResourceStatus[], left: readonly LeftRunning[]): void {
  const hold = holdEdits(cib, false);
  const held = "refused" in hold ? undefined : applyEdits(cib, hold.edits);
  if (!held?.ok) return;
  const plans = byPrimitive(scheduleNow(held.cib));
  const blockedIn = ({ id, kind, agent = "", activities, members }: ResourceStatus): string[] => {
    if (kind !== "primitive") return members.flatMap(blockedIn);
    const runs = activities.some((one) => isRunning(one) && one.pending === undefined && !isLeftOn(left, id, one.node));
    const stops = plans.get(id)?.actions.some(({ operation }) => operation === "stop");
    return runs && !stops && !agent.startsWith("stonith:") ? [id] : [];
  };
  const blocked = resources.flatMap(blockedIn);
  if (blocked.length === 0) return;
  const text = `Nothing was changed: ${blocked.join(", ")} cannot stop while unmanaged services keep running: ${leftRunningText(left)}. Let the cluster manage these again, or unmanage ${blocked.join(", ")} as well.`;
  throw refused("unmanaged", text);
}

/** Ends all nodes; returns when the one that answers has gone. Their names. */
async function endNodes(client: ApiClient, options: StopFlags, io: CliIo): Promise<readonly string[]> {
  const { nodes } = await statusOf(client);
  await change(client, authorOf(io, options), endNodesEdits);
  const late = new Promise<undefined>((resolve) => setTimeout(() => resolve(undefined), END_TIMEOUT_MS).unref());
  if ((await Promise.race([client.closed, late])) === undefined) {
    const text = 'This node has not ended yet. "systole status" shows what it waits for.';
    throw new CliFailure("still-stopping", EXIT.unavailable, text);
  }
  return nodes.filter(({ state }) => state === "online").map(({ name }) => name);
}

/** Starts all services where they were, as soon as the nodes are back. */
export async function startCluster(io: CliIo, options: StartFlags): Promise<void> {
  await withClient(io, options, async (client) => {
    const { cib } = await queryCib(client);
    const spared = without(cib, options);
    const make = (now: Element) => releaseEdits(now, [...spared]);
    if (options.plan) {
      const notes: string[] = [];
      return preview(io, options, client, make, async (_now, next) => void notes.push(...awaitedResults(next)), notes);
    }
    // What was deleted or disabled in the meantime is not to start.
    const ran = ranBefore(cib);
    const resources = clusterStatus(cib).resources.flatMap((one) => (ran.includes(one.id) ? enabledParts(one) : []));
    if (holdOf(cib) !== undefined) await awaitNodes(io, options, client, spared);
    const { done, ...release } = await changeCib(client, authorOf(io, options), make);
    if (!done.changed || !options.wait || resources.length === 0) return tell(io, options, done, done.summary);
    if (!options.json) io.out(`${done.summary}\n`);
    const runs = await awaitGoal(io, options, client, release, { kind: "running", resources });
    tell(io, options, { ...done, runs }, runs);
  });
}

/** A plan ends where a rule needs a node attribute that a resource has yet to set. */
function awaitedResults(cib: Element): string[] {
  const starting = [...byPrimitive(scheduleNow(cib))].flatMap(([id, { actions }]) =>
    actions.some(({ operation }) => operation === "start") ? [id] : [],
  );
  return attributesSetBy(cib, momentAt(Date.now(), localZone), starting).map(
    ({ name, source }) =>
      `Resources with a rule on ${name} wait for the first result of ${source}. What starts or moves then is not in this plan.`,
  );
}

/** The resource itself, or its members before the first disabled one: in a group, the later ones depend on that. */
function enabledParts({ id, disabled, members }: ResourceStatus): string[] {
  if (disabled) return [];
  const parts = members.map(enabledParts);
  const end = parts.findIndex((ids, at) => ids[0] !== members[at]?.id);
  return end < 0 ? [id] : parts.slice(0, end + 1).flat();
}

/** The nodes that nobody waits for. */
function without(cib: Element, { without: names = "" }: StartFlags): ReadonlySet<string> {
  const wanted = names.split(",").flatMap((name) => name.trim() || []);
  return new Set(
    wanted.map((name) => {
      const node = findNode(cib, name);
      if ("refused" in node) throw refused("not-found", `${node.refused} Nothing was started.`);
      return node.id;
    }),
  );
}

async function awaitNodes(
  io: CliIo,
  options: StartFlags,
  client: ApiClient,
  spared: ReadonlySet<string>,
): Promise<void> {
  let told = "";
  for (;;) {
    const status = await statusOf(client);
    const { cib } = await queryCib(client);
    const wanted = nodesBefore(cib).filter((id) => !spared.has(id));
    const missing = status.nodes.filter(({ id, state }) => wanted.includes(id) && state !== "online");
    const names = missing.map(({ name }) => name);
    if (names.length === 0) return;
    const all = [...status.nodes.filter(({ id }) => spared.has(id)), ...missing].map(({ name }) => name).join(",");
    const text = `Waiting for ${names.join(", ")}. Start ${names.length === 1 ? "this node" : "these nodes"}, or go on without: systole cluster start --without ${all}`;
    if (text !== told && !options.json) io.err(`${text}\n`);
    told = text;
    if (io.interrupted().aborted) {
      throw new CliFailure(
        "nodes-missing",
        EXIT.unavailable,
        `Nothing was started: ${names.join(", ")} ${names.length === 1 ? "is" : "are"} not here.`,
      );
    }
    await new Promise((resolve) => setTimeout(resolve, LOOK_EVERY_MS));
  }
}

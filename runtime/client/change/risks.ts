// Finds the outcomes of a change that a list of actions hides: what will not move, stop or run, and which nodes lose
// their fencing.

import { isPartialView } from "../../model/acl/partial.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import type { Reason } from "../../services/scheduler/mod.ts";
import { type Goal, type MoveGoal, namedBy } from "../wait/goal.ts";
import { isRunning, type Snapshot, snapshotOf } from "../wait/snapshot.ts";
import { lostFencing } from "./fencing-loss.ts";
import type { CibPair, Risk } from "./types.ts";

/** Further resources with the same risk are only counted. */
const MAX_EXPLAINED = 5;
const STARTS: ReadonlySet<string> = new Set(["start", "migrate_from"]);

/** The risks of a change, the most severe first. */
export function risksOf(change: CibPair, goal: Goal = { kind: "settled" }): Risk[] {
  if (isPartialView(change.before)) return [];

  const epochMs = Date.now();
  const before = snapshotOf(change.before, epochMs);
  const after = change.after === change.before ? before : snapshotOf(change.after, epochMs);
  return [
    ...lostFencing(change, after.moment),
    ...(goal.kind === "moved" ? notMoved(goal, after) : []),
    ...notStopped(goal, after),
    ...notRunning(goal, before, after),
    ...notPromoted(before, after),
  ];
}

/** The nodes on which a resource runs, or was left running by a node that has stopped. */
function currentNodes(snapshot: Snapshot, id: string): string[] {
  return snapshot
    .activities(id)
    .flatMap((activity) => (isRunning(activity) || activity.leftRunning ? [activity.node] : []));
}

/**
 * The nodes on which a resource runs when the plan is done. An assignment alone does not count: the start may be
 * blocked.
 */
function plannedNodes(snapshot: Snapshot, id: string): string[] {
  const { actions } = snapshot.planned(id);
  const nodesOf = (isMeant: (operation: string) => boolean) =>
    actions.flatMap(({ operation, node }) => (isMeant(operation) && node !== undefined ? [node] : []));
  const left = nodesOf((operation) => operation === "stop");
  const kept = currentNodes(snapshot, id).filter((node) => !left.includes(node));
  return [...new Set([...kept, ...nodesOf((operation) => STARTS.has(operation))])].sort();
}

function promotedNodes(snapshot: Snapshot, id: string): string[] {
  const { actions } = snapshot.planned(id);
  const has = (wanted: string, node: string) =>
    actions.some((action) => action.operation === wanted && action.node === node);
  const isPromoted = (node: string) =>
    snapshot.running(id).some((activity) => activity.node === node && activity.role === "Promoted");
  return plannedNodes(snapshot, id).filter(
    (node) => has("promote", node) || (isPromoted(node) && !has("demote", node)),
  );
}

/** The node that the container will be on if `node` is a replica of a bundle, and otherwise `node`. */
function plannedHost(snapshot: Snapshot, node: string): string {
  const { bundle, host = "" } = remoteNodes(snapshot.cib).get(node) ?? {};
  return bundle === undefined ? node : (snapshot.planned(host).placements[0]?.node ?? node);
}

function notMoved(goal: MoveGoal, after: Snapshot): Risk[] {
  const { resource, node, place, promoted } = goal;
  const nodesOf = (id: string) =>
    (promoted ? promotedNodes : plannedNodes)(after, id).map((planned) =>
      planned === node ? planned : plannedHost(after, planned),
    );

  // Find a part that is still on the node that it should leave, or not on the node that it should reach.
  const id = namedBy(goal, after).find((part) => nodesOf(part).includes(node) === (place === "absent"));
  if (id === undefined) return [];

  const what = place === "absent" ? `move off ${node}` : promoted ? `be promoted on ${node}` : `move to ${node}`;
  const there = after
    .explained(id)
    .flatMap(({ nodes }) => nodes.find((candidate) => candidate.node === node)?.excluded ?? []);
  const cause = hindrance(after, id) ?? unavailability(after, node) ?? there[0]?.text ?? causeOf(after, id);
  const instead =
    nodesOf(id).length === 0 ? "" : ` It will ${promoted ? "be promoted" : "run"} on ${nodesOf(id).join(", ")}.`;
  return [
    { code: "not-moved", subjects: [resource], text: `${resource} will not ${what}${because(cause)}.${instead}` },
  ];
}

function notStopped(goal: Goal, after: Snapshot): Risk[] {
  if (goal.kind !== "stopped" && goal.kind !== "vacated") return [];
  const node = goal.kind === "vacated" ? goal.node : undefined;
  const ids = node === undefined ? namedBy(goal, after) : after.services;

  // For a stop, any node counts; for a node that is vacated, only that node.
  const staying = ids.filter((id) => plannedNodes(after, id).some((planned) => planned === (node ?? planned)));

  const what = (id?: string): string => {
    if (node !== undefined) return `will not leave ${node}`;
    // Other instances of a clone may stop.
    return id === undefined ? "will not stop" : `will not stop on ${plannedNodes(after, id).join(", ")}`;
  };
  return explained("not-stopped", staying, what, (id) => hindrance(after, id) ?? blockage(after, id));
}

function notRunning(goal: Goal, before: Snapshot, after: Snapshot): Risk[] {
  const requested = new Set(goal.kind === "running" || goal.kind === "restarted" ? namedBy(goal, after) : []);
  const idle = [...after.primitives.values()].filter(
    ({ id, orphan, disabled }) => !orphan && (!disabled || requested.has(id)) && plannedNodes(after, id).length === 0,
  );
  const ids = idle.map(({ id }) => id);
  const lost = ids.filter((id) => before.running(id).length > 0 && plannedNodes(before, id).length > 0);
  const due = ids.filter((id) => !lost.includes(id) && (requested.has(id) || !before.primitives.has(id)));

  const cause = (id: string) => hindrance(after, id) ?? causeOf(after, id);
  return [
    ...explained("not-running", lost, () => "will stop and run nowhere", cause),
    ...explained("not-running", due, () => "will not run", cause),
  ];
}

function notPromoted(before: Snapshot, after: Snapshot): Risk[] {
  const ids = [...after.primitives.keys()].filter(
    (id) =>
      promotedNodes(before, id).length > 0 &&
      promotedNodes(after, id).length === 0 &&
      plannedNodes(after, id).length > 0,
  );
  return explained("not-promoted", ids, () => "will be demoted, and no other instance can be promoted now");
}

/**
 * One risk with its cause for each of the first ids, and one that counts the rest. `what` gets no id for the latter.
 */
function explained(
  code: Risk["code"],
  ids: readonly string[],
  what: (id?: string) => string,
  cause?: (id: string) => string | undefined,
): Risk[] {
  const rest = ids.slice(MAX_EXPLAINED);
  return [
    ...ids
      .slice(0, MAX_EXPLAINED)
      .map((id) => ({ code, subjects: [id], text: `${id} ${what(id)}${because(cause?.(id))}.` })),
    ...(rest.length === 0 ? [] : [{ code, subjects: rest, text: `${rest.length} more ${what()}.` }]),
  ];
}

function because(cause: string | undefined): string {
  return cause === undefined ? "" : `, because ${cause}`;
}

/** Why the cluster leaves a resource as it is. */
function hindrance(after: Snapshot, id: string): string | undefined {
  const { maintenance, nodes } = after.status;
  if (maintenance) return "the cluster is in maintenance";
  const hosts = nodes.filter(({ name }) => currentNodes(after, id).includes(name));
  const stopped = hosts.find(({ leftRunning }) => leftRunning !== undefined);
  if (stopped !== undefined) return `${stopped.name} has stopped and left it running. Start ${stopped.name} first`;
  const host = hosts.find(({ maintenance }) => maintenance);
  if (host !== undefined) return `${host.name} is in maintenance`;
  const resource = after.primitives.get(id);
  if (resource?.maintenance || resource?.managed === false) return "it is not managed";
  return resource?.disabled && after.running(id).length === 0 ? "it is disabled" : undefined;
}

function unavailability({ status }: Snapshot, name: string): string | undefined {
  const node = status.nodes.find((candidate) => candidate.name === name);
  if (node === undefined) return undefined;
  if (node.state !== "online") return `${name} is ${node.state}`;
  if (node.standby) return `${name} is in standby`;
  return node.maintenance ? `${name} is in maintenance` : undefined;
}

function blockage(after: Snapshot, id: string): string | undefined {
  const blocked = after.explained(id).flatMap(({ actions }) => actions.filter(({ state }) => state === "blocked"));
  return reasonsText(blocked[0]?.because);
}

function causeOf(after: Snapshot, id: string): string | undefined {
  return blockage(after, id) ?? reasonsText(after.explained(id)[0]?.because);
}

function reasonsText(reasons: readonly Reason[] = []): string | undefined {
  const texts = [...new Set(reasons.map(({ text }) => text))];
  const more = texts.length > MAX_EXPLAINED ? `; and ${texts.length - MAX_EXPLAINED} more reasons` : "";
  return texts.length === 0 ? undefined : `${texts.slice(0, MAX_EXPLAINED).join("; ")}${more}`;
}

// The goals that operations wait for, and their evaluation against the cluster's state.

import { hostOf } from "../../model/edits/move.ts";
import { isRestartDue } from "../../model/edits/restart.ts";
import { unknownStateText } from "../../model/history/unknown-state.ts";
import { cannotTell, isObserved } from "../../model/status/kinds.ts";
import type { Activity } from "../../model/status/schema.ts";
import { listed } from "../../model/values/wording.ts";
import type { ErrorCode } from "../../os/errors.ts";
import { reportOn } from "../explain.ts";
import { isLeftOn, type LeftRunning } from "../left-running.ts";
import { isOnlyProbed } from "../resources/state.ts";
import { isRunning, type Snapshot } from "./snapshot.ts";

export interface MoveGoal {
  readonly kind: "moved";
  readonly resource: string;
  readonly node: string;
  /** It is to run on the node, be promoted there, or leave it. */
  readonly place: "runs" | "promoted" | "absent";
  /** Only the promoted instance is meant. */
  readonly promoted: boolean;
}

export type Goal = (
  | /** Only what follows from the change. */ { readonly kind: "settled" }
  | { readonly kind: "running" | "restarted"; readonly resources: readonly string[] }
  | { readonly kind: "stopped"; readonly resources: readonly string[]; readonly left?: readonly LeftRunning[] }
  | /** Nothing runs on the node. */ { readonly kind: "vacated"; readonly node: string }
  | /** The connected node has exited. */ { readonly kind: "shut-down"; readonly node: string }
  | MoveGoal
) & {
  /** What holds if the goal is not reached, as a sentence. By default: the change stays in force. */
  readonly otherwise?: string;
  /** Instead of "Done.", for a goal that has no sentence of its own. */
  readonly doneText?: string;
  /** It is no shortfall that an unmanaged service gets the change later. */
  readonly mayBeDeferred?: true;
};

/** A difference between the requested state and the real one. */
export interface Shortfall {
  /** The primitive. */
  readonly resource: string;
  readonly text: string;
  /** The text has the cause and the remedy. */
  readonly isExplained?: true;
}

/** The primitives that the goal names. */
export function namedBy(goal: Goal, now: Snapshot): string[] {
  // The containers of a bundle have no roles.
  if (goal.kind === "moved")
    return now.partsOf([goal.resource]).filter((id) => !goal.promoted || now.primitives.get(id)?.kind !== "bundle");
  return "resources" in goal ? now.partsOf(goal.resources) : [];
}

/** Empty when the goal is reached. */
export function unmet(goal: Goal, now: Snapshot): Shortfall[] {
  const named = namedBy(goal, now);
  switch (goal.kind) {
    case "settled":
    case "shut-down":
      return [];
    case "running":
      return named.flatMap((id) => notRunning(now, id));
    case "restarted":
      return named.flatMap((resource) => {
        const isDue = now.observed(resource).length > 0 && isRestartDue(now.cib, new Set([resource]));
        return isDue ? [{ resource, text: `${resource} was not restarted.` }] : notRunning(now, resource);
      });
    case "stopped":
      return named.flatMap((id) =>
        notStopped(
          now,
          id,
          (activity) => goal.left === undefined || !(isLeftOn(goal.left, id, activity.node) || isOnlyProbed(activity)),
        ),
      );
    case "vacated":
      return now.services.flatMap((id) =>
        notStopped(now, id, (activity) => activity.node === goal.node && !isOnlyProbed(activity)),
      );
    case "moved":
      return notMoved(goal, now);
  }
}

export function notRunning(now: Snapshot, resource: string): Shortfall[] {
  if (now.observed(resource).length > 0) return [];
  const unknown = now.activities(resource).find((activity) => !isObserved(activity));
  if (unknown === undefined) return [{ resource, text: `${resource} does not run.` }];

  const { node, unclean, leftRunning, degraded = "" } = unknown;
  if (cannotTell(unknown)) return [{ resource, text: unknownStateText(resource, node, degraded), isExplained: true }];
  if (!unclean) {
    const text = `The state of ${resource} on ${node} is unknown, because a connection is down. "systole status" says why.`;
    return [{ resource, text, isExplained: true }];
  }

  const remedy = `Start ${node}. If it cannot come back, run "systole fence ${node}".`;
  if (!leftRunning) return [{ resource, text: `${resource} is UNCLEAN on ${node}: it may still run there. ${remedy}` }];
  const text = `${resource} was left running on ${node}, which is offline, so its state cannot be checked. ${remedy}`;
  return [{ resource, text, isExplained: true }];
}

export function notStopped(now: Snapshot, resource: string, isMeant: (activity: Activity) => boolean): Shortfall[] {
  const active = now.active(resource).filter(isMeant);
  return active.length === 0 ? [] : [{ resource, text: `${resource} has not stopped on ${nodesText(active)}.` }];
}

/** A resource that is stopped on purpose moves with its next start. */
function isMoveDeferred(goal: MoveGoal, now: Snapshot): boolean {
  return namedBy(goal, now).every((id) => now.primitives.get(id)?.disabled && now.activities(id).length === 0);
}

/**
 * The shortfall of a move, with the scheduler's reason. A move to a node is done when every part is seen there. A move
 * off a node is done when every part has left it cleanly and is seen elsewhere: a service that has only stopped has not
 * moved.
 */
function notMoved(goal: MoveGoal, now: Snapshot): Shortfall[] {
  if (isMoveDeferred(goal, now)) return [];
  const { resource, node, place, promoted } = goal;
  const missing = namedBy(goal, now).find((id) => {
    const meant = now.observed(id).filter(({ role }) => !promoted || role === "Promoted");
    const isThere = meant.some((activity) => now.isOn(activity, node));
    const isStuck = now
      .active(id)
      .some((activity) => now.isOn(activity, node) && !(isRunning(activity) && isObserved(activity)));
    return place === "absent" ? isThere || isStuck || meant.length === 0 : !isThere;
  });
  if (missing === undefined) return [];
  const what = `does not move ${place === "absent" ? "off" : "to"} ${node}`;
  // Give no reason for a resource inside a bundle. It is excluded from every node but its replica, which explains
  // nothing.
  if (now.configured(missing)?.parent?.config.name === "bundle")
    return [{ resource: missing, text: `"${resource}" ${what}.` }];

  const [instance] = now.isPartial ? [] : reportOn(now.cib, now.moment.nowEpochSeconds, { resource, node }).instances;
  const [there] = instance?.nodes ?? [];
  const blocked = (now.isPartial ? [] : now.explained(missing))
    .flatMap(({ actions }) => actions)
    .find(({ operation, state }) => state === "blocked" && operation === (promoted ? "demote" : "stop"));
  // The reason for a placement on the wanted node does not explain why it is not there.
  const placement = place !== "absent" && !promoted && instance?.node === node ? undefined : instance?.because[0];
  const cause = blocked?.because[0] ?? (place === "absent" ? undefined : there?.excluded) ?? placement;
  const because = cause === undefined ? "" : `, because ${cause.text}`;

  const change = there?.changes.find((option) => option.goal === place)?.change;
  const commands = (change?.parts ?? []).map(({ command, text }) => command ?? text);
  const next = commands.length === 0 ? "" : ` To allow it: ${commands.join("; ")}.`;
  return [{ resource: missing, text: `"${resource}" ${what}${because}.${next}`, isExplained: true }];
}

export function reachedText(goal: Goal, now: Snapshot): string {
  const where = hostsText(
    now,
    namedBy(goal, now).flatMap((id) => now.observed(id)),
  );

  switch (goal.kind) {
    case "settled":
    case "vacated":
      return goal.doneText ?? "Done.";
    case "shut-down":
      return `${goal.node} has stopped.`;
    case "running":
    case "restarted": {
      const { resources } = goal;
      return resources.length === 1
        ? `"${resources[0]}" runs on ${where} now.`
        : `All ${resources.length} run now, on ${where}.`;
    }
    case "stopped":
      return goal.resources.length === 1
        ? `"${goal.resources[0]}" is stopped.`
        : `All ${goal.resources.length} are stopped.`;
    case "moved": {
      const { resource, node, place } = goal;
      if (isMoveDeferred(goal, now)) return `"${resource}" is stopped. The move takes effect when it is started again.`;
      if (place === "promoted") return `"${resource}" is promoted on ${node} now.`;
      if (goal.promoted) {
        const primaries = namedBy(goal, now).flatMap((id) => primariesOf(now, id));
        return `"${resource}" is promoted on ${hostsText(now, primaries)} now.`;
      }
      return `"${resource}" runs on ${place === "absent" ? where : node} now.`;
    }
  }
}

/** A sentence for each primary that has moved as a side effect. Empty if moving the primary is the goal. */
export function newPrimaries(goal: Goal, ids: readonly string[], before: Snapshot, now: Snapshot): string[] {
  const isSideEffect =
    goal.kind === "settled" || goal.kind === "restarted" || (goal.kind === "moved" && !goal.promoted);
  return (isSideEffect ? ids : []).flatMap((id) => {
    const [old, present] = [before, now].map((at) => nodesText(primariesOf(at, id)));
    return old === "" || present === "" || old === present
      ? []
      : `${id} is promoted on ${present}, no longer on ${old}.`;
  });
}

function primariesOf(snapshot: Snapshot, id: string): Activity[] {
  return snapshot.running(id).filter(({ role }) => role === "Promoted");
}

export function otherwiseText(goal: Goal): string {
  if (goal.otherwise !== undefined) return goal.otherwise;
  if (goal.kind === "moved") return `The move stays in force until "systole resource clear ${goal.resource}".`;
  return "The change stays in force.";
}

/** The error code when the wait ends early. */
export const UNFINISHED: Readonly<Record<Goal["kind"], ErrorCode>> = {
  settled: "still-working",
  vacated: "still-working",
  running: "still-starting",
  restarted: "still-starting",
  stopped: "still-stopping",
  "shut-down": "still-stopping",
  moved: "still-moving",
};

function hostsText({ status }: Snapshot, activities: readonly Activity[]): string {
  return nodesText(activities.map(({ node }) => ({ node: hostOf(status, node) })));
}

function nodesText(activities: readonly Pick<Activity, "node">[]): string {
  return listed([...new Set(activities.map(({ node }) => node))].sort());
}

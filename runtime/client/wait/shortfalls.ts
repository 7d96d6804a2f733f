// Checks the postconditions of every change, by comparing the idle cluster with the plan that followed from the change.
//
// A shortfall is a difference between the requested state and the real one (goal.ts). verdict.ts fails the wait if one
// lasts.

import { roleLimitOf } from "../../model/cib/resource-settings.ts";
import type { ConfiguredResource } from "../../model/cib/resources.ts";
import { promotedMaxOf } from "../../model/clone-requirements.ts";
import type { InstanceExplanation, Reason } from "../../services/scheduler/mod.ts";
import { isOnlyProbed } from "../resources/state.ts";
import { type Failure, failuresIn } from "./failures.ts";
import { notRunning, notStopped, type Shortfall } from "./goal.ts";
import type { Snapshot } from "./snapshot.ts";

/** One primitive in the scope of a wait. */
export interface Subject {
  readonly id: string;
  /** The goal names it as one that has to run. */
  readonly isRequested: boolean;
  /** `Scope.enabled` has it. */
  readonly isEnabled: boolean;
  /** Its failures since the change. */
  readonly failures: readonly Failure[];
}

export interface Timeline {
  readonly before: Snapshot;
  /** With the change, before the cluster has acted on it. */
  readonly after: Snapshot;
  readonly now: Snapshot;
}

/**
 * The codes of the scheduler's reasons that mean that an operator keeps a resource stopped or unpromoted on purpose.
 */
const INTENDED: ReadonlySet<string> = new Set(["target-role", "ticket", "stop-all"]);
const STARTING: ReadonlySet<string> = new Set(["start", "migrate_from"]);

export function shortfallsOf(subject: Subject, timeline: Timeline): Shortfall[] {
  const { id: resource, failures } = subject;
  const { after, now } = timeline;
  const stops = after.planned(resource).actions.filter(({ operation }) => operation === "stop");
  const isStuck = ({ node }: { readonly node: string }): boolean =>
    [...stops, ...failures].some((entry) => entry.operation === "stop" && entry.node === node) &&
    now.activities(resource).some((entry) => entry.node === node && entry.failed && !isOnlyProbed(entry));
  // A reload for an earlier change may have failed, and a later one succeeded.
  const isStillFailed = ({ attempt }: Failure): boolean => failuresIn(now).some((entry) => entry.attempt === attempt);
  const reloads = failures.filter((failure) => failure.keepsRunning && isStillFailed(failure));
  return [
    ...notStopped(now, resource, isStuck),
    ...missingInstances(subject, timeline),
    ...missingPromotion(subject, timeline),
    ...reloads.map(
      ({ node }): Shortfall => ({
        resource,
        text: `${resource} keeps running on ${node} with its previous configuration.`,
        isExplained: true,
      }),
    ),
  ];
}

/**
 * The shortfall of a primitive that has too few instances. If some instance runs, missing ones count only after a
 * failure since the change. If none runs, that also counts when the change has enabled the primitive or planned its
 * start. It never counts if none runs because an operator wants that (INTENDED).
 */
function missingInstances({ id, isEnabled, failures }: Subject, { after, now }: Timeline): Shortfall[] {
  const { placements, actions } = after.planned(id);
  const running = now.observed(id);
  const planned = placements.filter(({ node, role }) => node !== undefined && role !== "Stopped").length;
  // An instance is lost if it has failed on a node where it was to stay, and nothing has replaced it. Compare with the
  // present plan, because the first plan lacks the instances that wait for a promotion or an attribute.
  const isLeaving = (node: string) => actions.some((action) => action.operation === "stop" && action.node === node);
  const isLost =
    failures.some(
      ({ operation, node }) =>
        operation !== "probe" && !isLeaving(node) && !running.some((activity) => activity.node === node),
    ) && running.length < now.planned(id).placements.length;
  const isShort = isLost || (failures.length > 0 && running.length < planned);
  if (running.length > 0) {
    const text = `${id} runs only on ${running.map(({ node }) => node).join(" and ")}.`;
    return isShort ? [{ resource: id, text }] : [];
  }
  const isDue = isEnabled || actions.some(({ operation }) => STARTING.has(operation));
  return (isShort || isDue) && !now.explained(id).some(isIntended) ? notRunning(now, id) : [];
}

/** The shortfall of a running promotable primitive that has fewer primaries than were planned, or none. */
function missingPromotion({ id, isRequested, failures }: Subject, { before, after, now }: Timeline): Shortfall[] {
  if (!wantsPrimary(now.configured(id)) || now.running(id).length === 0) return [];
  const { placements, actions } = after.planned(id);
  const isPlanned = [...actions, ...failures].some(({ operation }) => operation === "promote");
  // A clone that has yet to start has no promotion scores, so its first plan promotes nothing.
  const wanted = Math.max(1, isPlanned ? placements.filter(({ role }) => role === "Promoted").length : 0);
  const promoted = promotedCount(now, id);
  if (promoted >= wanted) return [];
  const hadNone =
    wantsPrimary(before.configured(id)) && before.running(id).length > 0 && promotedCount(before, id) === 0;

  // Without a planned promotion, a primary is still expected if the goal names the resource, unless it is unpromoted on
  // purpose; or if only its agent's score is missing, unless it ran without a primary before the change.
  const isExpected = isRequested ? !now.explained(id).some(isIntended) : !hadNone && lacksPromotionScore(now, id);
  if (!isPlanned && !isExpected) return [];
  const text = `${id} is ${promoted === 0 ? "not promoted" : `promoted on ${promoted} of ${wanted} planned nodes`}.`;
  return [{ resource: id, text }];
}

/** Whether it runs without a primary only because its agent has not chosen one. */
export function lacksPromotionScore(now: Snapshot, id: string): boolean {
  if (!wantsPrimary(now.configured(id)) || now.running(id).length === 0 || promotedCount(now, id) > 0) return false;
  const isByAgent = ({ code, because }: Reason): boolean =>
    code === "no-promotion-score" || (code === "promotion-forbidden" && because === undefined);
  return now.explained(id).some((instance) => reasonsOf(instance).some(isByAgent));
}

function promotedCount(snapshot: Snapshot, id: string): number {
  return snapshot.observed(id).filter(({ role }) => role === "Promoted").length;
}

function wantsPrimary(primitive: ConfiguredResource | undefined): boolean {
  // A bundle itself is never promoted, only the resource inside it.
  if (primitive === undefined || primitive.config.name === "bundle") return false;
  return roleLimitOf(primitive.meta) === undefined && promotedMaxOf(primitive) > 0;
}

function isIntended(instance: InstanceExplanation): boolean {
  return reasonsOf(instance).some(({ code }) => INTENDED.has(code));
}

function reasonsOf({ because }: InstanceExplanation): Reason[] {
  const withCauses = (reason: Reason): Reason[] => [reason, ...(reason.because ?? []).flatMap(withCauses)];
  return because.flatMap(withCauses);
}

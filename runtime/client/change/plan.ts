// Plans a change. The scheduler runs on the changed and on the current CIB, so that what would happen anyway is not
// attributed to the change.

import { scheduleOptionsAt } from "../../advice/schedule-options.ts";
import { runTransition } from "../../formats/simulate/run-transition.ts";
import { diffElements } from "../../kernel/cib/diff.ts";
import { applyEdits } from "../../kernel/cib/edits.ts";
import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { versionOf, withVersion } from "../../kernel/cib/version.ts";
import type { CibChange } from "../../kernel/messages.ts";
import { isPartialView } from "../../model/acl/partial.ts";
import { idOf } from "../../model/cib/elements.ts";
import { implicitResource } from "../../model/cib/implicit-resources.ts";
import { baseId } from "../../model/cib/resources.ts";
import { resourcePlaces } from "../../model/edits/plan.ts";
import { hasNodeParameters } from "../../model/files/configured.ts";
import { problemText, validateCib } from "../../model/validate.ts";
import { invalidData } from "../../os/errors.ts";
import { md5Hex } from "../../os/md5.ts";
import { momentNow } from "../../os/time-zone.ts";
import { clearingEdits, correctedFailures } from "../../services/controller/planning/corrections.ts";
import { Related } from "../../services/controller/planning/related.ts";
import { clearFailureEdits, forgetFailureEdits } from "../../services/controller/status/results.ts";
import { isProbe } from "../../services/controller/transition/operations.ts";
import { type PlannedAction, type Schedule, schedule } from "../../services/scheduler/mod.ts";
import { requireWholeCib } from "../cib/whole.ts";
import { withoutEnded } from "../left-running.ts";
import { deferredRestarts, hasNewParameters } from "./deferred-restarts.ts";
import { causedRollouts } from "./rollouts.ts";
import type { CibPair, Plan } from "./types.ts";

/** @throws SystoleError `not-allowed` if ACLs hide a part of the CIB */
export function scheduleNow(cib: Element): Schedule {
  requireWholeCib(cib);
  return schedule(cib, scheduleOptionsAt(Date.now()));
}

/** The CIB once the cluster has carried out its plan without a failure. */
export function settledCib(cib: Element): Element {
  const options = { nowEpochSeconds: Math.floor(Date.now() / 1000), md5Hex };
  const rules = { failures: [], startFailureFatal: true };
  return runTransition(cib, scheduleNow(cib).graph, { ...options, ...rules }).cib;
}

/**
 * The plan for `after`, as the next version of `before`. It anticipates the coordinator, which first clears the
 * failures that the change corrects, and drops the histories that have ended with a member's process.
 */
export function scheduleChanged(before: Element, after: Element): Schedule {
  const version = versionOf(before);
  const cleared = correctedFailures(before, after, momentNow()).flatMap((failure) => clearingEdits(after, failure));
  const corrected = applyEdits(after, cleared);
  const next = withoutEnded(corrected.ok ? corrected.cib : after);
  return scheduleNow(withVersion(next, { ...version, epoch: version.epoch + 1, numUpdates: 0 }));
}

/**
 * `next`, the plan for `after`, with the later steps of the rollouts that the change causes. A rollout replaces the
 * containers of a bundle one at a time, so a single plan shows only its first step.
 */
export function withRollouts({ before, after }: CibPair, present: Schedule, next: Schedule): Schedule {
  const rollouts = causedRollouts({ ...present, cib: before }, { ...next, cib: after });
  const replacedAtOnce = rollouts.filter(({ state }) => state === "running").map(({ bundle }) => bundle);
  if (replacedAtOnce.length === 0) return { ...next, rollouts };
  return { ...schedule(after, { ...scheduleOptionsAt(Date.now()), replacedAtOnce }), rollouts };
}

/** Splits the plan for `after` into the actions that the change causes, and those that `before` has too. */
export function planChange(before: Element, after: Element): Plan {
  if (isPartialView(before))
    return { actions: [], alreadyPlanned: [], deferred: [], probesPending: false, isUnknown: true };

  const present = scheduleNow(before);
  const planned = new Set(present.summary.flatMap(asPerformed).map(keyOf));
  const guesses = new Set(guessedActions(before, present).flatMap(asPerformed).map(keyOf));
  const changed = withRollouts({ before, after }, present, scheduleChanged(before, after));
  const halted = changed.rollouts?.filter(({ state }) => state === "halted") ?? [];
  const all = [...changed.summary, ...afterClearedFailures(after, changed)].flatMap(asPerformed);
  return {
    actions: all.filter((action) => !planned.has(keyOf(action))),
    alreadyPlanned: all.filter((action) => planned.has(keyOf(action)) && !guesses.has(keyOf(action))),
    deferred: [...deferredRestarts(before, after), ...halted].map(({ text }) => text),
    probesPending: guesses.size > 0,
  };
}

/**
 * The actions of the following transition. New parameters clear the failures that the old parameters caused, but a
 * resource that those failures have banned starts only in the transition after the clearing.
 */
function afterClearedFailures(cib: Element, { graph, summary }: Schedule): PlannedAction[] {
  const clearings = graph.synapses.filter(({ action }) => action.operation === "clear_failcount");
  if (clearings.length === 0) return [];

  const cleared = clearings.reduce((now, { action: { nodeId = "", primitive } }) => {
    const id = primitive?.id ?? "";
    const edited = applyEdits(now, [...clearFailureEdits(now, nodeId, id), ...forgetFailureEdits(now, nodeId, id)]);
    return edited.ok ? edited.cib : now;
  }, settledCib(cib));
  const subjects = new Set(summary.map(({ subject }) => subject));
  return scheduleNow(cleared).summary.filter(({ subject }) => !subjects.has(subject));
}

/** If a service runs on several nodes and keeps one copy, turns its restart or move into stops of the other copies. */
function asPerformed(action: PlannedAction): PlannedAction[] {
  const { subject, surplusOn } = action;
  if (surplusOn === undefined) return [action];

  const stop = { kind: "stop", interrupts: action.interrupts, reason: "due to a copy on another node" } as const;
  return surplusOn.map((node) => ({ verb: "Stop", subject, detail: node, nodes: [node], ...stop }));
}

/** Whether the action interrupts a service, or migrates it live, which an operator also wants to be asked about. */
export function isDisruptive({ kind, interrupts, blocked }: PlannedAction): boolean {
  return interrupts || (kind === "migrate" && !blocked);
}

/** The actions that stop or move services. Fence devices do not count. */
export function disruptions(before: Element, after: Element): PlannedAction[] {
  const places = resourcePlaces(before);
  const isDevice = (id: string) => places.get(id)?.isFenceDevice === true;
  return planChange(before, after).actions.filter((action) => isDisruptive(action) && !isDevice(action.subject));
}

/**
 * Warns of each primary that restarts. The plan assumes that the promotion scores stay, but an agent sets them again
 * when its instance restarts, so another instance may be promoted.
 */
export function reelectionWarnings(actions: readonly PlannedAction[]): string[] {
  const restarts = actions.filter(({ promoted }) => promoted);
  return [...new Set(restarts.map(({ subject }) => baseId(subject)))].map(
    (id) =>
      `The primary of ${id} restarts. Another instance may be promoted instead; what runs with the primary then moves there.`,
  );
}

/** Says what new parameters mean for the running instances. */
export function parameterNotes(before: Element, after: Element, actions: readonly PlannedAction[]): string[] {
  const moment = momentNow();
  const changed = [...new Set(actions.map(({ subject }) => baseId(subject)))].filter((id) =>
    hasNewParameters(before, after, id, moment),
  );

  const bundles = new Set(actions.flatMap(({ subject }) => implicitResource(after, subject)?.bundle ?? []));
  const rollouts = bundles.size === 0 && !hasNodeParameters(after) ? [] : (scheduleNow(after).rollouts ?? []);
  const running = rollouts.flatMap(({ bundle, state }) => (state === "running" ? bundle : []));
  const rolling = running.filter((id) => bundles.has(id));
  const isRolling = (id: string) =>
    resourcePlaces(after)
      .get(id)
      ?.parents.some((parent) => running.includes(idOf(parent)));

  const notes = changed.flatMap((id) => {
    const kinds = actions.filter(({ subject }) => baseId(subject) === id).map(({ kind }) => kind);
    if (kinds.every((kind) => kind === "reload")) return `${id} applies the change without a restart.`;
    const restarts = kinds.filter((kind) => kind === "restart").length;
    if (restarts < 2 || (isRolling(id) && rolling.length > 0)) return [];
    return `The ${restarts} instances of ${id} restart ${isRolling(id) ? "one at a time" : "together, not one at a time"}.`;
  });
  return [...notes, ...rolling.map((id) => `The replicas of ${id} are replaced one at a time. A failure halts that.`)];
}

/** The resources that these actions interrupt, and the nodes that they fence. */
export function interruptedBy(actions: readonly PlannedAction[]): string[] {
  return [...new Set(actions.flatMap(({ interrupts, subject }) => (interrupts ? [subject] : [])))];
}

/** @throws SystoleError if the cluster would refuse this CIB */
export function requireValid(cib: Element): void {
  // References to hidden elements would count as errors.
  if (isPartialView(cib)) return;

  const error = validateCib(cib).find(({ severity }) => severity === "error");
  if (error !== undefined) throw invalidData({ relayed: error.code }, `It would be refused: ${problemText(error)}`);
}

export function diffConfigurations(before: Element, after: Element): readonly CibChange[] {
  const [old, next] = [before, after].map((cib) => childNamed(cib, "configuration"));
  return old === undefined || next === undefined ? [] : diffElements(old, next);
}

/** Two actions are the same if the operator would see the same line, with the same nodes and roles. */
function keyOf({ kind, subject, detail }: PlannedAction): string {
  return JSON.stringify([kind, subject, detail]);
}

/**
 * The speculative actions of a plan. The scheduler assumes that an unprobed resource is stopped, as after a cleanup, so
 * it plans a start and the restart of all dependents. The coordinator does neither if the probe finds the resource
 * running. Plain starts are left out, because they mislead nobody.
 */
function guessedActions(cib: Element, { graph, summary }: Schedule): PlannedAction[] {
  const probed = new Set(
    graph.synapses.flatMap(({ action }) => (isProbe(action) ? baseId(action.primitive?.id ?? "") : [])),
  );
  const unknown = summary.filter(
    ({ kind, subject }) => (kind === "start" || kind === "promote") && probed.has(baseId(subject)),
  );
  const related = new Related(cib);
  const sets = new Set(unknown.map(({ subject }) => related.setOf(subject)));
  return summary.filter(({ kind, subject }) => kind !== "start" && sets.has(related.setOf(subject)));
}

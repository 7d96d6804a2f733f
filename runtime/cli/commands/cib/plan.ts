// What the cluster would do if the configuration were another one: the scheduler is asked with the changed CIB, and with the running
// one, so that what would happen anyway is not taken for a consequence of the change.

import { deferredRestarts } from "../../../client/change/deferred-restarts.ts";
import { guessedActions } from "../../../client/change/pending-probes.ts";
import { plannedLines } from "../../../compat/simulate/report.ts";
import { diffElements } from "../../../kernel/cib/diff.ts";
import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import { versionOf, withVersion } from "../../../kernel/cib/version.ts";
import { resourcePlaces } from "../../../model/edits/plan.ts";
import { problemText, validateCib } from "../../../model/validate.ts";
import { EXIT } from "../../../os/errors.ts";
import { md5Hex } from "../../../os/md5.ts";
import { localZone } from "../../../os/time-zone.ts";
import type { PlannedAction, Schedule } from "../../../services/scheduler/result.ts";
import { schedule } from "../../../services/scheduler/schedule.ts";
import { CliFailure } from "../../failure.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { describeChanges } from "../../render/changes.ts";

/** What would follow, for people and as data. */
export interface PlanAfter {
  readonly lines: readonly string[];
  readonly data: {
    readonly actions: readonly PlannedAction[];
    /** What the cluster is about to do with the running configuration already. */
    readonly alreadyPlanned: readonly PlannedAction[];
  };
}

/** The plan for a running CIB with another configuration. */
export function planAfter(cib: Element, configuration: Element): PlanAfter {
  return planFor(cib, withConfiguration(cib, configuration));
}

export function withConfiguration(cib: Element, configuration: Element): Element {
  return { ...cib, children: cib.children.map((child) => (child.name === "configuration" ? configuration : child)) };
}

/** The services that another CIB would stop or move, and the lines that say so. Nobody misses a fence device. */
export function disturbances(
  cib: Element,
  next: Element,
): { readonly actions: readonly PlannedAction[]; readonly lines: readonly string[] } {
  const places = resourcePlaces(cib);
  const isDevice = (id: string) => places.get(id)?.element.attributes["class"] === "stonith";
  const actions = planFor(cib, next).data.actions.filter(
    ({ verb, subject }) => (INTERRUPTS.test(verb) || verb === "Migrate") && !isDevice(subject),
  );
  return { actions, lines: plannedLines(actions) };
}

/** What the cluster would do now with this CIB. */
export function scheduleNow(cib: Element): Schedule {
  return schedule(cib, { nowEpochSeconds: Math.floor(Date.now() / 1000), md5Hex, timeZoneOffsetMinutes: localZone });
}

/** The plan for a whole CIB that would be the next. */
function planFor(cib: Element, next: Element): PlanAfter {
  const version = versionOf(cib);
  const changed = withVersion(next, { ...version, epoch: version.epoch + 1, numUpdates: 0 });
  const present = scheduleNow(cib);
  const now = new Set(present.summary.map(keyOf));
  const guesses = new Set(guessedActions(cib, present).map(keyOf));
  const all = scheduleNow(changed).summary;
  const actions = all.filter((action) => !now.has(keyOf(action)));
  const alreadyPlanned = all.filter((action) => now.has(keyOf(action)) && !guesses.has(keyOf(action)));
  const lines = actions.length === 0 ? ["No action follows from this."] : ["What follows:", ...plannedLines(actions)];
  if (alreadyPlanned.length > 0) lines.push("Under way or planned already:", ...plannedLines(alreadyPlanned));
  lines.push(...deferredRestarts(cib, next).map(({ text }) => text));
  if (guesses.size > 0) lines.push("Probes are pending. What they find may change this plan.");
  return { lines, data: { actions, alreadyPlanned } };
}

/** What a service's users would notice. */
const INTERRUPTS = /^(Stop|Restart|Move|Demote|Re-promote|Fence)\b/;

/** Resources that would not be there for a moment or longer, and nodes that would be fenced. */
export function interruptedBy(actions: readonly PlannedAction[]): string[] {
  return [...new Set(actions.flatMap(({ verb, subject }) => (INTERRUPTS.test(verb) ? [subject] : [])))];
}

/** What a command would change, and what the cluster would do then. */
export interface Preview extends Pick<PlanAfter, "lines"> {
  readonly data: PlanAfter["data"] & { readonly changes: readonly string[] };
}

/**
 * What a command would change, and what the cluster would do then.
 * @throws CliFailure when the cluster would refuse it
 */
export function previewOf(io: CliIo, cib: Element, next: Element): Preview {
  const wrong = validateCib(next).find(({ severity }) => severity === "error");
  if (wrong !== undefined) throw new CliFailure(wrong.code, EXIT.data, `It would be refused: ${problemText(wrong)}`);
  const [running, wanted] = [cib, next].map((one) => childNamed(one, "configuration"));
  const changes = running === undefined || wanted === undefined ? [] : diffElements(running, wanted);
  const words = describeChanges(changes, running, renderOptions(io));
  const planned = planFor(cib, next);
  return { lines: [...words.lines, ...planned.lines], data: { changes: words.plain, ...planned.data } };
}

function keyOf({ verb, subject, detail }: PlannedAction): string {
  return JSON.stringify([verb, subject, detail]);
}

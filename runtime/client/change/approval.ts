// Ties a change to its preview: to the configuration that the operator has seen, and to the harm that they have
// accepted.

import { distinct } from "../../advice/problem.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { baseId } from "../../model/cib/resources.ts";
import { resourcePlaces } from "../../model/edits/plan.ts";
import { refused } from "../../os/errors.ts";
import type { PlannedAction } from "../../services/scheduler/mod.ts";
import { isUndisturbed } from "../cib/history.ts";
import type { Connection } from "../connection.ts";
import type { VersionedCib } from "../session.ts";
import type { Goal } from "../wait/goal.ts";
import { riskProblem } from "./dangers.ts";
import { planChange } from "./plan.ts";
import { risksOf } from "./risks.ts";
import { type Edit, planAfterStep } from "./step-preview.ts";
import type { Approval, Base, Draft, Preview, ReviewedPreview, Risk } from "./types.ts";

/** An interruption or another unwanted outcome of a change. An approval lists the keys of the harms that were shown. */
export interface Harm {
  readonly key: string;
  readonly text: string;
}

/** Adds to a preview its risks, and the approval with which it can be applied. */
export function reviewOf(preview: Preview, goal: Goal | undefined): ReviewedPreview {
  const risks = risksOf(preview, goal);
  const actions = uniqueBy(preview.actions, actionText);
  const { adminEpoch, epoch } = preview.version;
  const harms = harmsOf(preview, risks).map(({ key }) => key);
  const problems = distinct([...preview.problems, ...risks.map(riskProblem)]);
  return { ...preview, actions, risks, problems, approval: { base: { adminEpoch, epoch }, harms } };
}

/**
 * The review of a change that follows the step `first`, such as the stop before a deletion. `alone` is its review as if
 * it had no step. The change is planned again, from the state that the step leaves.
 */
export async function reviewAfterStep(
  first: ReviewedPreview,
  alone: ReviewedPreview,
  edit: Edit,
): Promise<ReviewedPreview> {
  if (first.edits.length === 0) return { ...alone, ...combined(first, alone) };
  const { after, actions } = await planAfterStep(first, edit);
  const risks = risksOf({ before: alone.before, after });
  // What the step stops or demotes may come back with the change.
  const lasting = first.risks.filter(({ code }) => code !== "not-running" && code !== "not-promoted");
  return { ...alone, ...combined({ ...first, risks: lasting }, { ...alone, actions, risks }) };
}

function combined(first: ReviewedPreview, second: ReviewedPreview) {
  const risks = uniqueBy([...first.risks, ...second.risks], ({ code, subjects }) => `${code} ${subjects}`);
  const actions = uniqueBy([...first.actions, ...second.actions], actionText);
  const interruptions = uniqueBy([...first.interruptions, ...second.interruptions], ({ resource }) => resource);
  const shown = harmsOf({ before: second.before, actions }, risks).map(({ key }) => key);
  // Keep the harms of the change alone too: `applyApproved` checks the change once before the step has run.
  const harms = [...new Set([...first.approval.harms, ...second.approval.harms, ...shown])];
  const problems = distinct([...second.problems, ...risks.map(riskProblem)]);
  return {
    ...given({ veto: first.veto }),
    actions,
    interruptions,
    risks,
    problems,
    approval: { ...second.approval, harms },
  };
}

/**
 * Requires that the configuration is the one that was reviewed, and that the change does no further harm.
 * @throws SystoleError `stale`
 */
export async function requireApproved(
  connection: Connection,
  { base, harms }: Approval,
  draft: Draft,
  goal: Goal | undefined,
): Promise<void> {
  await requireBase(connection, base, { version: draft.version, cib: draft.before });
  requireNoNewHarm(harms, harmsOf({ ...draft, ...planChange(draft.before, draft.after) }, risksOf(draft, goal)));
}

/**
 * Requires that no operator has changed the configuration since `base`. Writes of agents and of the cluster's own
 * records do not count.
 * @throws SystoleError `stale`
 */
export async function requireBase(connection: Connection, base: Base, { version, cib }: VersionedCib): Promise<void> {
  if (await isUndisturbed(connection, base, { version, cib })) return;
  const text = `Not applied: the configuration has changed from version ${base.adminEpoch}.${base.epoch} to ${version.adminEpoch}.${version.epoch} meanwhile.`;
  throw refused("stale", text);
}

/** @throws SystoleError `stale` */
export function requireNoNewHarm(accepted: readonly string[], harms: readonly Harm[]): void {
  const known = new Set(accepted);
  const added = new Set(harms.flatMap(({ key, text }) => (known.has(key) ? [] : text)));
  if (added.size === 0) return;
  throw refused("stale", "Not applied: the cluster's state has changed, and the preview did not show this:", [
    ...added,
  ]);
}

export function harmsOf({ before, actions }: Pick<Preview, "before" | "actions">, risks: readonly Risk[] = []): Harm[] {
  return [
    ...actions
      .filter((action) => interrupts(before, action))
      .map((action) => ({ key: actionText(action), text: actionText(action) })),
    ...risks.flatMap(({ code, subjects, text }) => subjects.map((subject) => ({ key: `${code} ${subject}`, text }))),
  ];
}

/** Whether the users of a service notice the action. A fence device has no users. */
export function interrupts(cib: Element, action: PlannedAction): boolean {
  const isDevice = resourcePlaces(cib).get(baseId(action.subject))?.isFenceDevice === true;
  return action.interrupts && !isDevice;
}

/** Describes an action without the number of its clone instance, which may differ between two plans. */
function actionText({ verb, subject, detail }: PlannedAction): string {
  return `${verb} ${baseId(subject)}${detail === "" ? "" : ` (${detail})`}`;
}

function uniqueBy<Item>(items: readonly Item[], keyOf: (item: Item) => string): Item[] {
  return [...new Map(items.map((item) => [keyOf(item), item])).values()];
}

// The preview of a change that has a first step, such as the stop before a deletion. The change alone would hide what
// that step interrupts.

import { applyEdits } from "../../kernel/cib/edits.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import type { EditResult } from "../../model/edits/plan.ts";
import { orThrow, refused } from "../../os/errors.ts";
import type { PlannedAction } from "../../services/scheduler/mod.ts";
import { planChange, settledCib } from "./plan.ts";
import type { Preview } from "./types.ts";

export type Edit = (cib: Element) => EditResult | Promise<EditResult>;

/** Plans the change again, from the state that its step leaves. */
export async function planAfterStep(first: Preview, edit: Edit) {
  const between = settledCib(first.after);
  const edited = applyEdits(between, orThrow(await edit(between)).edits);
  if (!edited.ok) throw refused(edited.code, edited.reason);
  return { after: edited.cib, actions: planChange(between, edited.cib).actions };
}

/** Joins the preview of the step (`first`) with that of the change as if it had no step (`alone`). */
export async function previewAfterStep(first: Preview, alone: Preview, edit: Edit): Promise<Preview> {
  if (first.edits.length === 0) return alone;

  // Where both plans have an action, prefer the change's version: its reason is "due to removal", whereas the step's
  // reason is the target role that the step sets.
  const reworded = (action: PlannedAction) =>
    alone.actions.find(({ kind, subject }) => kind === action.kind && subject === action.subject) ?? action;
  return {
    ...alone,
    ...given({ veto: first.veto }),
    actions: [...first.actions.map(reworded), ...(await planAfterStep(first, edit)).actions],
    cautions: [...(first.cautions ?? []), ...(alone.cautions ?? [])],
    dangers: [...new Set([...(first.dangers ?? []), ...(alone.dangers ?? [])])],
    // No downtime is shown: an estimate covers one transition, and this change takes two.
    interruptions: [],
  };
}

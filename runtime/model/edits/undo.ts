// Reverts one configuration change while keeping later ones, by a three-way merge. The change leads from `before` to
// `after`, later changes from `after` to `now`. On any conflict the whole undo is refused, with the conflicting paths.

import { diffElements } from "../../kernel/cib/diff.ts";
import { childNamed, type Element, withChildren } from "../../kernel/cib/element.ts";
import { merge, mergeAttributes } from "../../kernel/cib/merge.ts";
import { stepOf } from "../../kernel/cib/version.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { withoutBindings } from "../records/data-bindings.ts";
import { keepDrbdFences } from "../records/drbd/kept-fences.ts";
import { withoutFormerFiles } from "../records/former-files.ts";
import { withoutNeverRun } from "../records/never-run.ts";
import { isOfLock, keepSafetyState, recordEdits, safetyChanges } from "../records/safety-state.ts";
import { withWithdrawals } from "./files.ts";
import { type EditResult, plan, resourcePlaces } from "./plan.ts";
import { isStopped } from "./resource.ts";

const MAX_CONFLICTS_SHOWN = 5;
/** Root attributes that every change updates. */
const STAMPS: ReadonlySet<string> = new Set([
  "epoch",
  "num_updates",
  "cib-last-written",
  "update-origin",
  "update-client",
  "update-user",
  "have-quorum",
  "dc-uuid",
]);

export interface UndoTrees {
  readonly before: Element;
  readonly after: Element;
  readonly now: Element;
}

/** No edits if the change is already reverted. Refused if later changes conflict with it. */
export function undoEdits(number: number, { before, after, now }: UndoTrees): EditResult {
  const conflicts: string[] = [];
  // The base of the merge is `after`: from there, one side leads back to `before`, and the other on to `now`.
  const attributes = mergeAttributes([unstamped(after), unstamped(before), unstamped(now)], [], conflicts);
  // These records are no part of the change to undo.
  const withoutRecords = (cib: Element) => withoutFormerFiles(withoutBindings(withoutNeverRun(cib)));
  const [was, created, runs] = [withoutRecords(before), withoutRecords(after), now].map((tree) =>
    childNamed(tree, "configuration"),
  );
  if (was === undefined || created === undefined || runs === undefined) {
    return {
      refused: `One of the documents around change ${number} has no configuration, so it cannot be undone.`,
    };
  }

  const merged = merge(created, was, runs, [stepOf(runs)], { conflicts });
  if (attributes["admin_epoch"] !== undefined) {
    return { refused: `Change ${number} has raised admin_epoch, which cannot be lowered. Nothing was changed.` };
  }
  if (conflicts.length > 0) return { refused: conflictText(number, conflicts), code: "overlap" };

  const edits: CibEdit[] = [];
  if (Object.keys(attributes).length > 0) edits.push({ edit: "set", path: [], attributes });
  // An undo must not roll back safety state (records/safety-state.ts) or DRBD's fence constraints, except the plugin
  // lock.
  const safe = keepSafetyState(withChildren(now, [merged]), now, isOfLock);
  const { cib, kept: fences } = keepDrbdFences(withWithdrawals(now, safe.cib), now);
  const kept = [...safe.kept, ...fences];
  const [wanted = runs] = cib.children;
  if (diffElements(runs, wanted).length > 0)
    edits.push({ edit: "replace-configuration", element: wanted }, ...lockEdits(now, cib));

  if (edits.length > 0) return plan(edits, `Change ${number} is undone.`, disabledNotes(now, cib));
  if (kept.length === 0) return plan([], `Nothing of change ${number} is left to undo.`);
  return {
    code: "protected",
    refused: `Change ${number} cannot be undone: it only changed records that the cluster keeps itself (${kept.join(", ")}).`,
  };
}

/**
 * A note for each resource that comes back disabled. That happens because a deletion first disables the resource, in a
 * separate change.
 */
function disabledNotes(now: Element, next: Element): string[] {
  const present = resourcePlaces(now);
  return [...resourcePlaces(next)]
    .filter(([id, { element }]) => !present.has(id) && isStopped(element))
    .map(([id]) => `"${id}" comes back disabled. To enable it: systole resource start ${id}`);
}

/** Replacing the configuration never changes the plugin lock, so its entries are edited individually. */
function lockEdits(now: Element, wanted: Element): CibEdit[] {
  const { from, to } = safetyChanges(now, wanted);
  return recordEdits(wanted, from, to);
}

/** The attributes of <cib>, without the STAMPS. */
function unstamped(cib: Element): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(cib.attributes).filter(([name]) => !STAMPS.has(name)));
}

function conflictText(number: number, conflicts: readonly string[]): string {
  const shown = conflicts.slice(0, MAX_CONFLICTS_SHOWN).join("; ");
  const more =
    conflicts.length > MAX_CONFLICTS_SHOWN ? ` and ${conflicts.length - MAX_CONFLICTS_SHOWN} more places` : "";
  return (
    `Change ${number} cannot be undone by itself, so nothing was changed: later changes conflict with it (${shown}${more}). ` +
    `See "systole cib history", undo the later changes first, or edit the configuration.`
  );
}

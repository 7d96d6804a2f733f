// Protects concurrent changes from an outdated input of cibadmin. Tools such as pcs read the CIB, edit their copy, and
// replace the cluster's CIB with it. Pacemaker then silently undoes whatever has changed in between.
//
// This file finds the base, the version of the CIB from which the input was made, and checks what has changed since.
// Changes by agents and by the cluster are merged. Changes by operators lead to a warning or a refusal.

import { readDocument, readDocumentOfVersion, readHistory, readUndisturbedBase } from "../../client/cib/history.ts";
import { queryCib, type Session } from "../../client/session.ts";
import { diffElements } from "../../kernel/cib/diff.ts";
import { type Element, element, sameElement } from "../../kernel/cib/element.ts";
import { configurationOf, rebase, withConfiguration } from "../../kernel/cib/rebase.ts";
import { compareVersions, formatLastWritten, formatVersion, versionOf } from "../../kernel/cib/version.ts";
import type { CibChange, CibVersion } from "../../kernel/messages.ts";
import { constraintsOf, filterChildren, mapChildren } from "../../model/cib/sections.ts";
import { resourcePlaces } from "../../model/edits/plan.ts";
import { keepAgentValues } from "../../model/records/agent-values.ts";
import { callFailed } from "./failures.ts";
import { requireVersion } from "./patch.ts";
import { withoutRecords } from "./presentation.ts";
import { type CibRequest, requireNotOlder, transformed } from "./request.ts";
import { summarize } from "./summary.ts";

/**
 * The attributes of <cib> that the coordinator writes at each change. They identify the base even in a file that was
 * edited offline, because the tools raise such a file's epoch, but keep these attributes.
 */
const STAMPS = ["cib-last-written", "update-origin", "update-client"];
/** The sets to which agents and the cluster write. */
const SETS = ["instance_attributes", "cluster_property_set"];

/**
 * A version without num_updates. Each operation's result raises that counter, although the configuration is the same.
 */
export const epochsOf = (version: CibVersion): CibVersion => ({ ...version, numUpdates: 0 });
const compareEpochs = (a: CibVersion, b: CibVersion): number => compareVersions(epochsOf(a), epochsOf(b));

/** The stored CIB from which the input was made; undefined if the input has no version, or the history lacks it. */
export async function findBase(session: Session, { origin, source }: CibRequest): Promise<Element | undefined> {
  const version = source ?? (origin && versionOf(origin.cib));
  if (version === undefined) return undefined;
  const { cib, version: present } = await queryCib(session);
  const same = compareEpochs(version, present) === 0 ? cib : await readDocumentOfVersion(session, version);
  if (origin === undefined) return same;
  const { attributes } = origin.cib;
  if (same !== undefined && STAMPS.every((name) => same.attributes[name] === attributes[name])) return same;

  // The input's version does not lead to its base. Look for the single change in the history that has its stamps.
  const [only, other] = (await readHistory(session)).filter(
    ({ who, epochMs }) =>
      who === attributes["update-client"] && formatLastWritten(epochMs) === attributes["cib-last-written"],
  );
  if (only === undefined || other !== undefined) return undefined;
  // A change that was too large for the history hides the versions before it.
  return readDocument(session, only.number).catch(() => undefined);
}

/**
 * Whether the configuration has changed since `base`, but only by agents and the cluster. This asks the history, which
 * knows the author of every change, even where the CIB does not mark it.
 */
export async function isUndisturbed(session: Session, base: Element, stored: Element): Promise<boolean> {
  const version = versionOf(base);
  if (compareEpochs(version, versionOf(stored)) === 0) return false;
  return (await readUndisturbedBase(session, version, stored)) !== undefined;
}

/**
 * Applies the request to `base`, and adds the changes since then. Returns undefined if both change the same element.
 * `shown` and `base` are in the form that cibadmin shows (presentation.ts).
 */
export function mergedResult(shown: Element, request: CibRequest, base: Element): Element | undefined {
  if (request.kind === "replace" && request.force) return transformed(shown, request);

  const wanted = transformed(withConfiguration(shown, configurationOf(base)), request);
  const rebased = rebase({ base, wanted, head: shown }, []);
  return "conflict" in rebased ? undefined : withConfiguration(wanted, rebased.configuration);
}

/**
 * Returns a warning if the input may undo what operators have changed since `base`.
 * @throws ToolError if that cannot be intended: for a patch of another version, an older whole CIB, or piped input
 */
export function checkOutdated(
  stored: Element,
  { origin, source, force }: CibRequest,
  base: Element | undefined,
): string[] {
  const present = epochsOf(versionOf(stored));
  const isCurrent = base !== undefined && compareEpochs(versionOf(base), present) === 0;
  const since = base === undefined || isCurrent ? undefined : changesSince(base, stored);
  if (base !== undefined && since === undefined) return [];

  if (source !== undefined) requireVersion(epochsOf(source), present);
  if (origin?.isWhole) requireNotOlder(epochsOf(versionOf(origin.cib)), present);
  if (base === undefined || origin === undefined) return [];
  const text = `The input was made from version ${formatVersion(epochsOf(versionOf(base)))}`;
  // pcs pipes back the CIB that it has just read, so outdated piped input means a race. A file only gets a warning,
  // because that is the documented way to restore an old configuration with pcs.
  if (origin.isPiped && compareEpochs(versionOf(origin.cib), versionOf(base)) === 0 && !force)
    throw callFailed(
      "old",
      `${text}, and would undo these later changes: ${since}.`,
      "Nothing was changed. Run the command again. To restore an old configuration, give it with --xml-file, or add --force.",
    );
  return [`${text}. These later changes are undone, unless it has them too: ${since}.`];
}

/**
 * Refuses a file that was edited offline, if it would delete resources or constraints that were created after it was
 * saved. Its author cannot have meant that, and pcs would hide a warning. An unedited file passes, as a backup.
 * @throws ToolError
 */
export function refuseUnseenDeletions(
  { origin, force }: CibRequest,
  { base, stored, wanted }: { readonly base: Element | undefined; readonly stored: Element; readonly wanted: Element },
): void {
  if (force || base === undefined || origin === undefined) return;
  if (compareEpochs(versionOf(origin.cib), versionOf(base)) === 0) return;
  const known = new Set([base, wanted].flatMap(objectIds));
  const unseen = objectIds(stored).filter((id) => !known.has(id));
  if (unseen.length === 0) return;
  throw callFailed(
    "old",
    `The input would delete what was created after it was saved: ${unseen.join(", ")}.`,
    'Nothing was changed. Edit a new copy, or push only your edits with "pcs cluster cib-push FILE diff-against=ORIGINAL".',
  );
}

function objectIds(cib: Element): string[] {
  return [...resourcePlaces(cib).keys(), ...constraintsOf(cib).flatMap(({ attributes }) => attributes["id"] ?? [])];
}

/** The operators' changes since `base`, in words; undefined if there are none. */
function changesSince(base: Element, stored: Element): string | undefined {
  const comparable = (cib: Element): Element => withoutEmptySets(configurationOf(withoutRecords(cib)));
  const then = comparable(keepAgentValues(base, stored, base).cib);
  const now = comparable(stored);
  const isReordering = ({ operation, path }: CibChange): boolean =>
    operation === "move" && ["nvpair", ...SETS].includes(path.at(-1)?.name ?? "");
  return diffElements(then, now).every(isReordering) ? undefined : summarize(then, now);
}

/** Removes empty attribute sets. An agent leaves such a set behind when it deletes its last value. */
function withoutEmptySets(parent: Element): Element {
  const isEmptySet = (child: Element): boolean =>
    SETS.includes(child.name) && sameElement(child, element(child.name, { id: child.attributes["id"] }));
  return mapChildren(
    filterChildren(parent, (child) => !isEmptySet(child)),
    withoutEmptySets,
  );
}

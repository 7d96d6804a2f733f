// Finds the version of the cluster's CIB from which an input was made, and checks what has changed since. A replacement
// cannot be merged with a concurrent change, and Pacemaker silently undoes that.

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

/** The coordinator writes these at each change. A tool that changes a file raises its epoch, but leaves them. */
const STAMPS = ["cib-last-written", "update-origin", "update-client"];
/** The sets to which agents and the cluster write. */
const SETS = ["instance_attributes", "cluster_property_set"];

/** Each result of an operation raises num_updates, so that is no reason to refuse a change of the configuration. */
export const epochsOf = (version: CibVersion): CibVersion => ({ ...version, numUpdates: 0 });
const compareEpochs = (a: CibVersion, b: CibVersion): number => compareVersions(epochsOf(a), epochsOf(b));

/** The stored CIB from which the input was made; undefined if it does not say, or the history does not have it. */
export async function findBase(session: Session, { origin, source }: CibRequest): Promise<Element | undefined> {
  const version = source ?? (origin && versionOf(origin.cib));
  if (version === undefined) return undefined;
  const { cib, version: present } = await queryCib(session);
  const same = compareEpochs(version, present) === 0 ? cib : await readDocumentOfVersion(session, version);
  if (origin === undefined) return same;
  const { attributes } = origin.cib;
  if (same !== undefined && STAMPS.every((name) => same.attributes[name] === attributes[name])) return same;
  const [only, other] = (await readHistory(session)).filter(
    ({ who, epochMs }) =>
      who === attributes["update-client"] && formatLastWritten(epochMs) === attributes["cib-last-written"],
  );
  if (only === undefined || other !== undefined) return undefined;
  // A change that was too large for the history hides the versions before it.
  return readDocument(session, only.number).catch(() => undefined);
}

/**
 * True if the configuration has changed since `base`, but by no operator. The history knows that of every change, also
 * of one that leaves no mark.
 */
export async function isUndisturbed(session: Session, base: Element, stored: Element): Promise<boolean> {
  const version = versionOf(base);
  if (compareEpochs(version, versionOf(stored)) === 0) return false;
  return (await readUndisturbedBase(session, version, stored)) !== undefined;
}

/**
 * The request's result with the changes since `base`; undefined if both write the same element. Both CIBs are as
 * cibadmin shows them.
 */
export function mergedResult(shown: Element, request: CibRequest, base: Element): Element | undefined {
  if (request.kind === "replace" && request.force) return transformed(shown, request);

  const wanted = transformed(withConfiguration(shown, configurationOf(base)), request);
  const rebased = rebase({ base, wanted, head: shown }, []);
  return "conflict" in rebased ? undefined : withConfiguration(wanted, rebased.configuration);
}

/**
 * Returns a warning if the input may undo what operators have changed since `base`. @throws ToolError where that cannot
 * be intended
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
  // That is how pcs returns the CIB that it has just read. A file is its documented way to restore an old
  // configuration.
  if (origin.isPiped && compareEpochs(versionOf(origin.cib), versionOf(base)) === 0 && !force)
    throw callFailed(
      "old",
      `${text}, and would undo these later changes: ${since}.`,
      "Nothing was changed. Run the command again. To restore an old configuration, give it with --xml-file, or add --force.",
    );
  return [`${text}. These later changes are undone, unless it has them too: ${since}.`];
}

/**
 * A file that was edited offline is no backup, and its author cannot have meant to delete what did not exist yet. pcs
 * would hide a warning.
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

/** An agent leaves one behind when it deletes its last value. */
function withoutEmptySets(parent: Element): Element {
  const isEmptySet = (one: Element): boolean =>
    SETS.includes(one.name) && sameElement(one, element(one.name, { id: one.attributes["id"] }));
  return mapChildren(
    filterChildren(parent, (one) => !isEmptySet(one)),
    withoutEmptySets,
  );
}

// The coordinator's check of a request against the changes since its base version. The request is applied to the newest
// CIB, rebased onto it, or refused as stale (concurrent-writes.md).

import { assert } from "../assert.ts";
import type { ChangeRequest, CibVersion, LogEntry } from "../messages.ts";
import { isByAgent } from "./authors.ts";
import { applyEdits, type EditResult } from "./edits.ts";
import type { Element } from "./element.ts";
import { documentAfter } from "./history.ts";
import type { LogState } from "./log.ts";
import { configurationOf, rebase, withConfiguration } from "./rebase.ts";
import { formatVersion, versionOf } from "./version.ts";

interface Stale {
  readonly ok: false;
  readonly code: "stale";
  readonly reason: string;
}

/** The stored log, and the entries that are ordered but not yet committed. */
export interface HeadLog {
  readonly log: Pick<LogState, "document" | "history">;
  readonly uncommitted: readonly { readonly entry: LogEntry }[];
}

/** Applies the request's edits to `head`, unless its precondition fails. */
export function applyRequest(head: Element, request: ChangeRequest, log: HeadLog): EditResult | Stale {
  const { base, edits } = request;
  if (base === undefined || isSameConfiguration(base, versionOf(head))) return applyEdits(head, edits);

  const stale = (what: string): Stale => ({
    ok: false,
    code: "stale",
    reason:
      `${what} has changed since: the change was made for version ${base.adminEpoch}.${base.epoch}, now it is ` +
      `${formatVersion(versionOf(head))}. Review the current configuration and make the change again.`,
  });
  const origin = base.adminEpoch === versionOf(head).adminEpoch ? toleratedBase(base, request, log) : undefined;
  const edited = applyEdits(origin === undefined ? head : withConfiguration(head, configurationOf(origin)), edits);
  if (!edited.ok) return edited;
  if (origin === undefined) return stale("The configuration");

  assert(isSameConfiguration(base, versionOf(origin)), "a change is rebased from the version that its author has seen");
  const rebased = rebase({ base: origin, wanted: edited.cib, head }, edits);
  if ("conflict" in rebased) return stale(rebased.conflict);
  return { ok: true, cib: withConfiguration(edited.cib, rebased.configuration) };
}

export function isSameConfiguration(one: Omit<CibVersion, "numUpdates">, other: CibVersion): boolean {
  return one.adminEpoch === other.adminEpoch && one.epoch === other.epoch;
}

/** The document of `base`, if the history has it and the request tolerates the authors of all later changes. */
function toleratedBase(base: CibVersion, { tolerates }: ChangeRequest, { log, uncommitted }: HeadLog) {
  if (tolerates === undefined) return undefined;

  const { document, history } = log;
  const later = history.slice(history.findLastIndex(({ version }) => version.epoch <= base.epoch) + 1);
  const newest = uncommitted.flatMap(({ entry }) =>
    entry.durable && entry.patchset.target.epoch > base.epoch ? entry : [],
  );
  if (tolerates === "agents" && ![...later, ...newest].every(isByAgent)) return undefined;

  const [first] = later;
  const found = first === undefined ? { document } : documentAfter(document, history, first.number - 1);
  return "document" in found && isSameConfiguration(base, versionOf(found.document)) ? found.document : undefined;
}

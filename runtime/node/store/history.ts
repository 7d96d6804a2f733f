// Queries of the configuration history.

import type { Element } from "../../kernel/cib/element.ts";
import { documentAfter } from "../../kernel/cib/history.ts";
import { versionOf } from "../../kernel/cib/version.ts";
import type { LogSnapshot, PastChange } from "../../kernel/messages.ts";
import { SystoleError } from "../../os/errors.ts";
import type { ApiResult } from "../../protocol/control/schema.ts";
import { operatorReason } from "../../protocol/older-texts.ts";

/** The stored log, and the committed CIB. */
export interface HistorySource {
  readonly stored: LogSnapshot;
  readonly cib: Element;
}

/** The latest changes, oldest first, without their patches. */
export function historyOf(source: HistorySource, limit: number): PastChange[] {
  return committed(source)
    .slice(-limit)
    .map(({ patch: _patch, ...summary }) => summary);
}

/** The stored log may be ahead of the committed configuration. */
function committed({ stored, cib }: HistorySource): readonly PastChange[] {
  const { adminEpoch, epoch } = versionOf(cib);
  return stored.history.filter(
    ({ version }) => version.adminEpoch < adminEpoch || (version.adminEpoch === adminEpoch && version.epoch <= epoch),
  );
}

/**
 * The document after a change.
 * @throws SystoleError `not-found` when the history does not have it.
 */
export function documentAt(source: HistorySource, number: number): ApiResult<"cib-document"> {
  const newest = committed(source).at(-1)?.number ?? 0;
  if (number > newest) {
    throw new SystoleError("not-found", `There is no change ${number} yet; the last one is ${newest}.`);
  }
  const found = documentAfter(source.stored.cib, source.stored.history, number);
  if ("refused" in found) throw new SystoleError("not-found", found.refused);
  return { version: versionOf(found.document), element: found.document };
}

/** Cached, because every status request needs it. */
const lastChangeCache = new WeakMap<readonly PastChange[], Map<string, PastChange | undefined>>();

/** When each element was last changed, and the operator's reason. Omits elements that the history does not mention. */
export function lastChanges({ stored }: HistorySource, ids: readonly string[]) {
  const changes = lastChangeCache.get(stored.history) ?? new Map<string, PastChange | undefined>();
  lastChangeCache.set(stored.history, changes);

  const changedAt: Record<string, number> = {};
  const reasons: { element: string; reason: string }[] = [];
  for (const id of ids) {
    if (!changes.has(id))
      changes.set(
        id,
        stored.history.findLast((change) => touches(change, id)),
      );
    const change = changes.get(id);
    if (change === undefined) continue;

    changedAt[id] = change.epochMs;
    const reason = operatorReason(change.why);
    if (reason !== undefined) reasons.push({ element: id, reason });
  }
  return { changedAt, ...(reasons.length > 0 && { reasons }) };
}

/** Whether a change created or modified the element with that id. */
function touches({ patch }: PastChange, id: string): boolean {
  const isIn = (element: Element): boolean => element.attributes["id"] === id || element.children.some(isIn);
  return (patch?.forth.changes ?? []).some(
    (change) => change.path.at(-1)?.id === id || ("element" in change && isIn(change.element)),
  );
}

// Queries of the configuration history.

import type { Element } from "../../kernel/cib/element.ts";
import { documentAfter } from "../../kernel/cib/history.ts";
import { versionOf } from "../../kernel/cib/version.ts";
import type { LogSnapshot, PastChange } from "../../kernel/messages.ts";
import { SystoleError } from "../../os/errors.ts";
import type { ApiResult } from "../../protocol/control/schema.ts";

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
const changeTimeCache = new WeakMap<readonly PastChange[], Map<string, number | undefined>>();

/** When each element was last changed. Omits elements that the history does not mention. */
export function changedAt({ stored }: HistorySource, ids: readonly string[]): Record<string, number> {
  const times = changeTimeCache.get(stored.history) ?? new Map<string, number | undefined>();
  changeTimeCache.set(stored.history, times);

  const found: Record<string, number> = {};
  for (const id of ids) {
    if (!times.has(id)) times.set(id, stored.history.findLast((change) => touches(change, id))?.epochMs);
    const epochMs = times.get(id);
    if (epochMs !== undefined) found[id] = epochMs;
  }
  return found;
}

/** Whether a change created or modified the element with that id. */
function touches({ patch }: PastChange, id: string): boolean {
  const isIn = (element: Element): boolean => element.attributes["id"] === id || element.children.some(isIn);
  return (patch?.forth.changes ?? []).some(
    (change) => change.path.at(-1)?.id === id || ("element" in change && isIn(change.element)),
  );
}

// When failures stop counting: failure-timeout, and a remote connection's reconnect_interval.

import { type Entry, STATUS } from "../../../model/history/entries.ts";
import { verdictOf } from "../../../model/history/verdict.ts";
import type { Primitive } from "../define/definitions.ts";
import { type ObservationDraft, recheckAt } from "./drafts.ts";
import type { FailCount } from "./fail-counts.ts";
import type { Node } from "./state.ts";

export interface Expiry {
  /** The fail count that still holds. */
  readonly failCount: number;
  /** The recorded failures are to be cleared. */
  readonly due: boolean;
  readonly hasExpired: (failure: Entry) => boolean;
}

/**
 * Which failures of a primitive on one node have expired. `remote` is the node that the primitive connects to, if any.
 */
export function expiryOf(
  draft: ObservationDraft,
  primitive: Primitive,
  entries: readonly Entry[],
  { count, lastEpochSeconds }: FailCount,
  remote: Node | undefined,
): Expiry {
  const { nowEpochSeconds, properties } = draft.definitions;
  const { reconnectMs } = primitive;
  const timeoutSeconds = Math.round(primitive.settings.failureTimeoutMs / 1000);
  const neverExpires = timeoutSeconds === 0 || (count > 0 && isBlocked(primitive, entries));
  if (neverExpires) return { failCount: count, due: false, hasExpired: () => false };

  const isTimed = count > 0 && lastEpochSeconds > 0;
  const failCount = isTimed && nowEpochSeconds > lastEpochSeconds + timeoutSeconds ? 0 : count;
  if (isTimed) recheckAt(draft, lastEpochSeconds + timeoutSeconds + 1);

  // A lost remote node is fenced before the connection is tried again.
  const awaitsFence = reconnectMs > 0 && properties.fencingEnabled && remote?.fenced === false;
  // A missing agent does not come back with time.
  const isOld = (entry: Entry): boolean =>
    entry.epochSeconds > 0 &&
    entry.status !== STATUS.notInstalled &&
    nowEpochSeconds >= entry.epochSeconds + timeoutSeconds &&
    !(awaitsFence && entry.intervalMs > 0);

  const hasExpired = (failure: Entry): boolean => failCount === 0 && isOld(failure);
  const isRecorded = count > 0 || (reconnectMs > 0 && entries.some((entry) => isFailure(entry) && isOld(entry)));
  return { failCount, due: isRecorded && entries.some(hasExpired), hasExpired };
}

function isFailure(entry: Entry): boolean {
  return verdictOf(entry, true) === "failed";
}

/** A failure with an explicit on-fail=block waits for the administrator. */
function isBlocked({ operations }: Primitive, entries: readonly Entry[]): boolean {
  return operations.some(
    ({ name, intervalMs, element }) =>
      element?.attributes["on-fail"] === "block" &&
      entries.some((entry) => entry.operation === name && entry.intervalMs === intervalMs && isFailure(entry)),
  );
}

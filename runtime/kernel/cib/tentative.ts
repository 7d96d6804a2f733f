// Tentative changes: those that a lone node of the unfenced mode logs without a primary view, at the request of an operator who accepts their loss.
//
// Their entries have the primary number 0, and the node's adopted number stays. So they are a tail like an uncommitted one, and lose against any log that a
// primary view has adopted since. See docs/internals/unfenced.md.

import type { LogPosition, LogSnapshot, PastChange } from "../messages.ts";
import type { LogState } from "./log.ts";

export function endsTentatively({ primaryNumber, index }: Pick<LogPosition, "primaryNumber" | "index">): boolean {
  return primaryNumber === 0 && index > 0;
}

/** After an interrupted catch-up the log lacks changes of its adopted number. A longer tail would let it win against a log that has them. */
export function mayAppendTentatively({ wholePrimary, adoptedPrimary, intact }: LogPosition): boolean {
  return intact && wholePrimary === adoptedPrimary;
}

export interface Discarded {
  /** Oldest first, as far as the history goes back. */
  readonly changes: readonly PastChange[];
  /** The file in which the store keeps the whole document. */
  readonly file: string;
}

export const DISCARDED_PREFIX = "discarded-";

/** The tentative changes that are lost if `replacement` replaces the log; undefined if there are none. */
export function discardedBy(replacement: LogSnapshot, log: LogState): Discarded | undefined {
  if (!endsTentatively(log.position)) return undefined;

  const kept = new Set(replacement.recentRequests.map(({ id }) => id));
  const requests = [...log.recent];
  const [first] = requests.slice(requests.findLastIndex(([id]) => kept.has(id)) + 1);
  if (first === undefined) return undefined;

  const changes = log.history.filter(({ version }) => version.epoch >= first[1].epoch);
  return { changes, file: `${DISCARDED_PREFIX}${log.position.index}-${changes.at(-1)?.epochMs ?? 0}.xml` };
}

const MAX_NAMED = 5;

export function formatDiscarded({ changes, file }: Discarded): string {
  const named = changes.slice(-MAX_NAMED).map(({ who, why }) => `${who}: ${why}`);
  const earlier = changes.length > MAX_NAMED ? `, and ${changes.length - MAX_NAMED} earlier ones` : "";
  return (
    `The configuration of another node replaces the one that this node changed alone. These changes are discarded: ${named.join("; ")}${earlier}. ` +
    `The discarded configuration is kept in the state directory, as cib/${file}.`
  );
}

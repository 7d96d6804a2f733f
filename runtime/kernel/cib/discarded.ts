// Finds and reports changes that were acknowledged and are lost all the same, because an operator has accepted that:
// tentative changes, and those that a recovery or a restore has left out.
//
// A tentative change is one that a lone node has logged without quorum (tentative.ts).

import type { LogSnapshot, PastChange } from "../messages.ts";
import { eraOf, isRestored } from "../quorum/era.ts";
import { type LogState, RECENT_REQUESTS } from "./log.ts";
import { endsTentatively } from "./tentative.ts";

export interface Discarded {
  readonly cause: "tentative" | "recovery";
  /** The lost changes, oldest first, as far as the history goes back. */
  readonly changes: readonly PastChange[];
  /** The file in which the store keeps the whole document. */
  readonly file: string;
}

export const DISCARDED_PREFIX = "discarded-";

/**
 * The acknowledged changes that are lost if the snapshot `replacement` replaces `log`. The snapshot must carry the
 * promise of the view that adopts it. Undefined unless the log ends tentatively or has missed a recovery: any other
 * lost entries were never acknowledged.
 */
export function discardedBy(replacement: LogSnapshot, log: LogState, isUnfenced: boolean): Discarded | undefined {
  const isTentative = isUnfenced && endsTentatively(log.position);
  const missedRecovery = eraOf(replacement.position.promisedPrimary) > eraOf(log.position.adoptedPrimary);
  if (isRestored(log.position) || (!isTentative && !missedRecovery)) return undefined;

  const { recentRequests } = replacement;
  const kept = new Set(recentRequests.map(({ id }) => id));
  const requests = [...log.recent];
  // This node's requests after the last one that the replacement has too. Each is a pair of its id and its version.
  const lost = requests.slice(requests.findLastIndex(([id]) => kept.has(id)) + 1);
  // A node that is far behind has requests that the others have applied and forgotten.
  const hasForgotten = !isTentative && recentRequests.length >= RECENT_REQUESTS;
  const oldestKnown = hasForgotten ? (recentRequests[0]?.version.epoch ?? 0) : 0;
  const first = lost.find(([, { epoch }]) => epoch >= oldestKnown);
  if (first === undefined) return undefined;

  const changes = log.history.filter(({ version }) => version.epoch >= first[1].epoch);
  const file = `${DISCARDED_PREFIX}${log.position.index}-${changes.at(-1)?.epochMs ?? 0}.xml`;
  return { cause: isTentative ? "tentative" : "recovery", changes, file };
}

const MAX_NAMED = 5;

const CAUSES: Readonly<Record<Discarded["cause"], string>> = {
  tentative: "The configuration of another node replaces the one that this node changed alone.",
  recovery: "The cluster was recovered or restored without this node, and its configuration replaces the one here.",
};

export function formatDiscarded({ cause, changes, file }: Discarded): string {
  const named = changes.slice(-MAX_NAMED).map(({ who, why }) => `${who}: ${why}`);
  const earlier = changes.length > MAX_NAMED ? `, and ${changes.length - MAX_NAMED} earlier ones` : "";
  return (
    `${CAUSES[cause]} These changes are discarded: ${named.join("; ")}${earlier}. ` +
    `The discarded configuration is kept in the state directory, as cib/${file}.`
  );
}

// Tentative changes: those that a lone node of the unfenced mode logs without a primary view, at the request of an
// operator who accepts their loss.
//
// Their entries have the primary number 0, and the node's adopted number stays. So they look like uncommitted entries,
// and lose against any log that a primary view has adopted since. See ../quorum/README.md.

import type { LogPosition } from "../messages.ts";

export function endsTentatively({ primaryNumber, index }: Pick<LogPosition, "primaryNumber" | "index">): boolean {
  return primaryNumber === 0 && index > 0;
}

/**
 * True if the log may take tentative changes: it is intact, and its last adoption completed. After an interrupted
 * catch-up it lacks changes of its adopted number, and more entries would let it win against a log that has them.
 */
export function mayAppendTentatively({ wholePrimary, adoptedPrimary, intact }: LogPosition): boolean {
  return intact && wholePrimary === adoptedPrimary;
}

// Finds the lost writes that violate a guarantee of docs/operate/replication.md.

import type { Acknowledgement } from "../../lab/client.ts";

/** The agents' default. */
export const MAX_LAG_MS = 20_000;
/** An acknowledgement can be read a moment after the crash that followed it. */
const READ_DELAY_MS = 1_000;

/**
 * Asynchronous replication may lose a write only if the primary crashed within `maxLag` after it. So a planned move may
 * lose none. `crashesMs`: when a machine failed that may have been the primary.
 */
export function forbiddenLosses(
  lost: readonly Acknowledgement[],
  crashesMs: readonly number[],
  isAsynchronous: boolean,
): readonly Acknowledgement[] {
  const isExcused = ({ atMs }: Acknowledgement) =>
    crashesMs.some((crashMs) => crashMs >= atMs - READ_DELAY_MS && crashMs <= atMs + MAX_LAG_MS);
  return isAsynchronous ? lost.filter((write) => !isExcused(write)) : lost;
}

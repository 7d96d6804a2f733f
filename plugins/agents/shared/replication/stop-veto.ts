// Counts the replicas that a primary would lack after a planned stop. Agents veto a stop that would block writes.

import type { Measurement } from "./measurement.ts";

/** What a write needs. */
export interface WriteQuorum {
  readonly needed: number;
  /** The connected replicas that count for it. */
  readonly replicas: readonly string[];
}

/**
 * The number of replicas that would be missing after the nodes in `stopping` stop. If `primary` is among them, one
 * replica takes its place.
 */
export function missingReplicas(
  primary: string,
  stopping: readonly string[],
  { needed, replicas }: WriteQuorum,
  { caughtUp }: Pick<Measurement, "caughtUp">,
): number {
  // The stop of a replica that does not count changes nothing, and may be its repair.
  if (needed === 0 || ![primary, ...replicas].some((node) => stopping.includes(node))) return 0;

  // A connection alone proves nothing: it outlives a cut cable.
  const left = replicas.filter((node) => caughtUp.includes(node) && !stopping.includes(node)).length;
  const successors = stopping.includes(primary) ? 1 : 0;
  return Math.min(needed, Math.max(0, needed + successors - left));
}

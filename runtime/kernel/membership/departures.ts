// Tracks why nodes left. Accepts carry each member's observations to the proposer, and the view carries the union to
// all, so every member knows which nodes left cleanly and need no fencing.

import type { Departure, DepartureCause, NodeId, ViewMember } from "./view.ts";

/** Certain causes override suspicions. */
const WEIGHT: Readonly<Record<DepartureCause, number>> = { left: 3, restarted: 2, silent: 1, unreachable: 0 };

export type DepartureMap = Map<NodeId, Departure>;

/** Records a departure. A later incarnation replaces an earlier one; for the same one, the more certain cause wins. */
export function learnDeparture(known: DepartureMap, departure: Departure): void {
  const before = known.get(departure.id);
  const newer =
    before === undefined ||
    departure.incarnation > before.incarnation ||
    (departure.incarnation === before.incarnation && WEIGHT[departure.cause] > WEIGHT[before.cause]);
  if (newer) known.set(departure.id, departure);
}

/** The known departures of nodes that are not among `members`, sorted by id. */
export function listDepartures(known: DepartureMap, members: readonly Pick<ViewMember, "id">[]): readonly Departure[] {
  if (known.size === 0) return [];
  const present = new Set(members.map((member) => member.id));
  return [...known.values()].filter((departure) => !present.has(departure.id)).sort((a, b) => a.id - b.id);
}

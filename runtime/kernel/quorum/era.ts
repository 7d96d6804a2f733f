// Eras: ranges of primary numbers. A view that owes its quorum to `cib recover --accept-loss` begins a new one.
//
// The lost nodes may have gone on under numbers that this view cannot know. Skipping those lets its log win against
// theirs, so that nothing acknowledged after the recovery is lost. To an earlier release it is just a high number.

const NUMBERS_PER_ERA = 100_000;

export function eraOf(primaryNumber: number): number {
  return Math.floor(primaryNumber / NUMBERS_PER_ERA);
}

/** Skips at least one whole era. Coordinators with a different `rank` among `nodes` never begin the same era. */
export function numberAfterRecovery(highest: number, { rank, nodes } = { rank: 0, nodes: 1 }): number {
  const round = Math.ceil((eraOf(highest) + 2) / nodes);
  return (round * nodes + rank) * NUMBERS_PER_ERA;
}

// Lets a sound copy go before a defective (damaged or unreachable) one in an election. It only delays promotion scores;
// rules.ts decides who may be promoted. See docs/internals/replication.md.

import { type Condition, type Instance, isDefective, type Peer } from "./peers.ts";
import type { Position, ReplicationRecord } from "./record.ts";
import { competitorsOf, type Positions, reachOf, refusalOf } from "./rules.ts";

/** State key: the term, and since when this candidate has waited for a sound copy to fetch the last writes. */
const WAITING_SINCE = "awaits-sound-copy";
/** A replica that was in sync fetches the rest in a second or two. */
const FETCH_MS = 10_000;
/**
 * A sound copy that fetches writes waits this much longer than its damaged source. The source would otherwise lose to
 * older data.
 */
const MARGIN_MS = 5_000;

interface Election {
  readonly record: ReplicationRecord;
  readonly peers: readonly Peer[];
  readonly positions: Positions;
}

/** `withheld`: no score for now. `second`: a sound copy has the same data. */
export type Precedence = "withheld" | "second" | "normal";

/**
 * Begins the wait, or tells whether it still lasts. A candidate waits once in each term, the time between promotions.
 */
async function isWaiting({ state }: Instance, { term }: ReplicationRecord, limitMs: number): Promise<boolean> {
  const [waitedTerm, sinceMs] = (await state.get(WAITING_SINCE))?.split(" ").map(Number) ?? [];
  if (waitedTerm === term) return Math.abs(Date.now() - Number(sinceMs)) < limitMs;

  await state.set(WAITING_SINCE, `${term} ${Date.now()}`, { lazy: true });
  return true;
}

/** Allows another wait. Called at a start, because a restart of all nodes holds a new election in the same term. */
export async function resetWait({ state }: Instance): Promise<void> {
  if ((await state.get(WAITING_SINCE)) !== undefined) await state.remove(WAITING_SINCE);
}

/**
 * Whether a copy that may be promoted has to wait or to step back for another.
 *
 * - A sound copy waits while it can fetch newer writes from a damaged one. Otherwise it could win without them.
 * - A defective copy waits while a sound one has its data, or may still get it. After the wait, it stands second if a
 *   sound copy has its data, and as usual if none has.
 *
 * Each wait is limited, because the agent cannot see whether a constraint bans the other copy.
 */
export async function precedenceOf(
  ctx: Instance,
  { record, peers, positions }: Election,
  position: Position,
  condition: Condition,
): Promise<Precedence> {
  const replicas = peers.filter(({ notice }) => notice?.role === "replica" && !notice.isUnfit);
  const competitors = competitorsOf(record, positions);
  // How many more bytes of the last primary's log a peer has than this copy.
  const leadOf = ({ node }: Peer) => reachOf(record, competitors.get(node)) - reachOf(record, position);
  const qualifies = ({ node }: Peer, all = positions) => refusalOf(record, node, all) === undefined;

  if (!isDefective(condition)) {
    const isFetching = replicas.some((peer) => peer.notice?.condition === "damaged" && leadOf(peer) > 0);
    return isFetching && (await isWaiting(ctx, record, FETCH_MS + MARGIN_MS)) ? "withheld" : "normal";
  }

  const sound = replicas.filter(({ notice }) => !isDefective(notice?.condition));
  const isMatched = sound.some((peer) => leadOf(peer) >= 0 && qualifies(peer));
  // A sound peer may yet match this copy if it has published no position, or would qualify after fetching from here.
  const mayMatch = (peer: Peer) =>
    !positions.has(peer.node) ||
    (condition === "damaged" && qualifies(peer, new Map(positions).set(peer.node, position)));

  if ((isMatched || sound.some(mayMatch)) && (await isWaiting(ctx, record, FETCH_MS))) return "withheld";
  return isMatched ? "second" : "normal";
}

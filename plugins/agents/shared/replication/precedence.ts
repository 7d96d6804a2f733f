// Lets a sound copy go before a defective one in an election, unless that would lose a write. It only delays scores;
// rules.ts decides who may be promoted. See docs/internals/replication.md.

import { type Condition, type Instance, isDefective, type Peer } from "./peers.ts";
import type { Position, ReplicationRecord } from "./record.ts";
import { competitorsOf, type Positions, reachOf, refusalOf } from "./rules.ts";

/** For how long a candidate withholds its score, once in each term. The names are also state keys. */
const WAITS_MS = {
  /** A server that works publishes its position at once. */
  "awaits-position": 5_000,
  /** A replica that was in sync fetches the rest in a second or two. */
  "awaits-sound-copy": 10_000,
  /** It outlasts the wait of the newer copy, which would otherwise lose to older data. */
  "awaits-newer-copy": 20_000,
  /** For the restart of the last primary, whose node is online. */
  "awaits-primary": 60_000,
  /** For its crash recovery, which can take as long as the time between two checkpoints. */
  "awaits-recovery": 600_000,
} as const;
type Wait = keyof typeof WAITS_MS;

interface Election {
  readonly record: ReplicationRecord;
  readonly peers: readonly Peer[];
  readonly positions: Positions;
}

/** `withheld`: no score for now. `second`: a sound copy has the same data. */
export type Precedence = "withheld" | "second" | "normal";

async function isWaiting({ state }: Instance, { term }: ReplicationRecord, wait: Wait): Promise<boolean> {
  const [waitedTerm, sinceMs] = (await state.get(wait))?.split(" ").map(Number) ?? [];
  if (waitedTerm === term) return Math.abs(Date.now() - Number(sinceMs)) < WAITS_MS[wait];

  await state.set(wait, `${term} ${Date.now()}`, { lazy: true });
  return true;
}

/** A restart of all nodes holds a new election in the same term. */
export async function resetWaits({ state }: Instance): Promise<void> {
  for (const wait of Object.keys(WAITS_MS)) if ((await state.get(wait)) !== undefined) await state.remove(wait);
}

/** Whether the last primary may be about to start again, as after a crash of its server. */
async function mayReturn(ctx: Instance, { record: { primary }, peers }: Election): Promise<boolean> {
  if (primary === ctx.node || peers.some(({ node, notice }) => node === primary && notice !== undefined)) return false;
  return (await ctx.cluster.nodes()).some(({ name, online }) => name === primary && online);
}

/** Whether a damaged copy leaves the role to the last primary, which is on its way back. */
async function awaitsPrimary(ctx: Instance, election: Election): Promise<boolean> {
  const { record, peers, positions } = election;
  if (positions.has(record.primary)) return false;

  const notice = peers.find(({ node }) => node === record.primary)?.notice;
  if (notice?.role === "replica" && !notice.isUnfit) return await isWaiting(ctx, record, "awaits-recovery");
  return (await mayReturn(ctx, election)) && (await isWaiting(ctx, record, "awaits-primary"));
}

/** For a copy that may be promoted. */
export async function precedenceOf(
  ctx: Instance,
  election: Election,
  position: Position,
  condition: Condition,
): Promise<Precedence> {
  const { record, peers, positions } = election;
  const replicas = peers.filter(({ notice }) => notice?.role === "replica" && !notice.isUnfit);
  const competitors = competitorsOf(record, positions);
  const leadOf = ({ node }: Peer) => reachOf(record, competitors.get(node)) - reachOf(record, position);
  const qualifies = ({ node }: Peer, all = positions) => refusalOf(record, node, all) === undefined;

  const defective = replicas.filter(({ notice }) => isDefective(notice?.condition));
  const isUndecided = !record.isClosed && defective.some(({ node }) => !positions.has(node));
  if (isUndecided && (await isWaiting(ctx, record, "awaits-position"))) return "withheld";
  const isBehind = defective.some((peer) => leadOf(peer) > 0);
  if (isBehind && (await isWaiting(ctx, record, "awaits-newer-copy"))) return "withheld";
  if (!isDefective(condition)) return "normal";

  // An older copy would not wait that long.
  const older = peers.filter((peer) => leadOf(peer) < 0 && qualifies(peer));
  if (condition === "damaged" && older.length === 0 && (await awaitsPrimary(ctx, election))) return "withheld";

  const sound = replicas.filter((peer) => !defective.includes(peer));
  const isMatched = sound.some((peer) => leadOf(peer) >= 0 && qualifies(peer));
  const mayMatch = (peer: Peer) =>
    !positions.has(peer.node) ||
    (condition !== "unreachable" && qualifies(peer, new Map(positions).set(peer.node, position)));
  const hasProspect = isMatched || sound.some(mayMatch) || (await mayReturn(ctx, election));

  // An agent of 0.2.0 would not wait for this copy's newer data.
  const risksWrites = older.some(({ notice }) => notice?.condition === undefined);
  if (hasProspect && !risksWrites && (await isWaiting(ctx, record, "awaits-sound-copy"))) return "withheld";
  return isMatched ? "second" : "normal";
}

// The election of a primary. While there is none, each replica publishes its position, checks whether it may be
// promoted (rules.ts), and sets its promotion score. The replica that the cluster promotes claims the role in the
// shared record (record.ts).

import { AgentError, pollUntil } from "systole/sdk";
import { endContact } from "./contact.ts";
import { isUnknownHistory, recordedHistories } from "./histories.ts";
import {
  type Condition,
  type Instance,
  mayFollow,
  type Notice,
  type Peer,
  publish,
  READ_BACKOFF,
  readNotice,
  readPeers,
} from "./peers.ts";
import { type Precedence, precedenceOf } from "./precedence.ts";
import { hasRegressed, provenanceOf, recordRival } from "./provenance.ts";
import {
  forksOf,
  type HistoryEnd,
  nodeSet,
  type Position,
  type ReplicationRecord,
  readRecord,
  updateRecord,
} from "./record.ts";
import {
  chosenNode,
  competitorsOf,
  firstRefusalOf,
  isSoleSuccessor,
  newerThan,
  type Refusal,
  reachOf,
  refusalOf,
  rivalOf,
} from "./rules.ts";

/**
 * The promotion scores. `recorded` is for the record's primary when a probe finds it during maintenance: it beats one
 * that was promoted by hand. `lastPrimary` wins a tie with the replicas. `older` is for a copy that qualifies although
 * another has newer data. `never` is -INFINITY, which also outweighs a constraint of INFINITY such as that of `resource
 * move`.
 */
export const SCORES = {
  recorded: 1_001,
  primary: 1_000,
  lastPrimary: 101,
  replica: 100,
  older: 10,
  never: -1_000_000,
} as const;

/**
 * The penalty of a damaged or unreachable copy when a sound one has the same data. It exceeds any penalty for replay,
 * and leaves the score above `older`.
 */
const DEFECT_PENALTY = 50;
/**
 * How long a candidate waits for the positions of its peers. It is short, since it delays every failover. Later
 * monitors take late positions into account.
 */
const PEERS_TIMEOUT_MS = 1_000;
/** How long a promotion waits to hear that the last primary is demoted. That normally takes milliseconds. */
const DEMOTION_TIMEOUT_MS = 5_000;
/** How long a primary that was demoted without reaching its replicas (link-loss.ts) leaves the role to them. */
const YIELD_MS = 10_000;
/** State key for an operator's choice before the first promotion, when there is no record yet. */
const ACCEPTED = "accepted";

export interface Verdict {
  readonly refusal: Refusal | undefined;
  /** A node with newer data that continues this copy's. */
  readonly newer: string | undefined;
}

export function termOf(record: ReplicationRecord | undefined): number {
  return record?.term ?? 0;
}

/** A peer's published position, if it was read after the primary of the current term had ended. */
function finalPosition(notice: Notice | undefined, record: ReplicationRecord | undefined): Position | undefined {
  return record === undefined || notice?.term === record.term ? notice?.position : undefined;
}

async function offlineNodes({ cluster }: Instance): Promise<readonly string[]> {
  return (await cluster.nodes()).filter(({ online }) => !online).map(({ name }) => name);
}

function publishedPositions(record: ReplicationRecord | undefined, peers: readonly Omit<Peer, "isPromoted">[]) {
  return peers.flatMap(({ node, notice }) => {
    const position = finalPosition(notice, record);
    return position === undefined ? [] : [[node, position] as const];
  });
}

function positionsOf(ctx: Instance, record: ReplicationRecord | undefined, own: Position, peers: readonly Peer[]) {
  return new Map([[ctx.node, own], ...publishedPositions(record, peers)]);
}

/** Whether an operator has chosen the data of this node. */
export async function isAccepted(ctx: Instance, record: ReplicationRecord | undefined): Promise<boolean> {
  if (ctx.params.takeDataOf === ctx.node && record?.taken !== ctx.node) return true;
  return record === undefined ? (await ctx.state.get(ACCEPTED)) !== undefined : chosenNode(record) === ctx.node;
}

/**
 * Whether this copy may stand for election. It may not if it was changed outside the cluster or rolled back, unless it
 * has all writes of a cleanly stopped primary, or the operator has chosen it. A copy with unknown writes does stand, in
 * order to stop the election.
 */
export async function mayStand(ctx: Instance, position: Position): Promise<boolean> {
  const record = await readRecord(ctx.record);
  const provenance = await provenanceOf(ctx);
  if (record === undefined || provenance === "written" || (await isAccepted(ctx, record))) return true;

  const isComplete = record.isClosed && reachOf(record, position) >= record.floor;
  return (isComplete && !isUnknownHistory(record, position)) || (!provenance && !(await hasRegressed(ctx, position)));
}

/**
 * Applies the rules (rules.ts) to this copy, whose position is `own`. The operator's choice overrides them. Before the
 * first promotion there is no record, so the copy is compared with all others, and any node whose position is unknown
 * blocks it.
 */
async function verdictOf(
  ctx: Instance,
  record: ReplicationRecord | undefined,
  own: Position,
  peers: readonly Peer[],
): Promise<Verdict> {
  const all = positionsOf(ctx, record, own, peers);
  // Offsets of different histories say nothing about each other.
  const isComparable = record === undefined || (rivalOf(record, all) ?? (await provenanceOf(ctx))) === undefined;
  const newer = isComparable ? newerThan(record, own, all) : undefined;
  if (await isAccepted(ctx, record)) return { refusal: undefined, newer };
  if (record !== undefined) {
    const refusal = refusalOf(record, ctx.node, all);
    return { refusal, newer: refusal === undefined ? newerThan(record, own, competitorsOf(record, all)) : newer };
  }

  const offline = await offlineNodes(ctx);
  const silent = peers.filter(({ node, notice }) => notice?.role === "replica" && !all.has(node));
  return { refusal: firstRefusalOf(own, all, nodeSet([...offline, ...silent.map(({ node }) => node)])), newer };
}

/** Waits briefly for the positions of the peers, which get the same notification. */
async function untilPeersPublished(ctx: Instance, term: number): Promise<void> {
  await pollUntil(ctx, { interval: READ_BACKOFF, timeoutMs: PEERS_TIMEOUT_MS }, async () =>
    (await readPeers(ctx)).every(({ notice }) => notice?.role === "empty" || notice?.term === term),
  );
}

/** Adopts a copy that has run as a primary outside the cluster, once the peers' positions show that it lacks nothing. */
async function adoptSoleSuccessor(ctx: Instance, own: Position): Promise<void> {
  await updateRecord(ctx.record, async (record) => {
    const peers = await readPeers(ctx);
    const isDecided = ({ notice }: Peer) =>
      notice?.role === "empty" || notice?.isUnfit === true || finalPosition(notice, record) !== undefined;
    if (record === undefined || !peers.every(isDecided)) return undefined;

    const isSole = isSoleSuccessor(record, ctx.node, positionsOf(ctx, record, own, peers));
    return isSole ? { ...record, primaries: [ctx.node] } : undefined;
  });
}

/** Publishes the final position of this copy, undefined if it is not known yet. */
export async function publishPosition(ctx: Instance, own: Position | undefined, condition?: Condition): Promise<void> {
  if ((await provenanceOf(ctx)) === "written") await recordRival(ctx);

  const term = termOf(await readRecord(ctx.record));
  await publish(ctx, { role: "replica", term, ...(own && { position: own }), ...(condition && { condition }) });
}

/** Publishes that this copy has no valid position, so that no peer waits for one. */
export async function publishUnfit(ctx: Instance): Promise<void> {
  await publish(ctx, { role: "replica", term: termOf(await readRecord(ctx.record)), isUnfit: true });
}

/**
 * Whether this is a cut-off primary that a replica may be about to succeed. Its score would otherwise win before theirs
 * are known.
 */
async function isYielding(ctx: Instance, record: ReplicationRecord | undefined): Promise<boolean> {
  if (record?.primary !== ctx.node || record.cutOffAtMs === undefined) return false;
  if (Math.abs(Date.now() - record.cutOffAtMs) > YIELD_MS) return false;

  const { qualified, undecided } = await prospects(ctx);
  return qualified.length + undecided.length > 0;
}

export interface Candidacy {
  /** A promotion is about to begin. */
  readonly isImminent: boolean;
  /** The server could be promoted. */
  readonly isAble: boolean;
  /** Points off its score for the time that its promotion would take. */
  readonly penalty?: number;
  readonly condition: Condition;
}

/**
 * The score of a copy that may be promoted. `best`: its score if nothing counts against it. `precedence` says whether
 * it waits for another copy (`withheld`), or is defective and has a sound equal (`second`); see precedence.ts.
 */
function scoreOf(best: number, { newer }: Verdict, precedence: Precedence, penalty: number): number {
  if (precedence === "withheld") return SCORES.never;
  if (newer !== undefined) return SCORES.older;
  if (precedence === "second") return SCORES.replica - DEFECT_PENALTY;
  return penalty > 0 ? SCORES.replica - penalty : best;
}

/**
 * Makes this copy a candidate: publishes its position, evaluates it against those of the peers, and sets the promotion
 * score. A copy that is refused, cannot be promoted, or yields to its replicas gets `SCORES.never`.
 */
export async function standForElection(
  ctx: Instance,
  own: Position,
  { isImminent, isAble, penalty = 0, condition }: Candidacy,
): Promise<Verdict> {
  await endContact(ctx);
  await publishPosition(ctx, own, condition);
  if ((await provenanceOf(ctx)) === "written") await adoptSoleSuccessor(ctx, own);
  const record = await readRecord(ctx.record);
  const term = termOf(record);
  if (isImminent) await untilPeersPublished(ctx, term);

  const peers = await readPeers(ctx);
  const verdict = await verdictOf(ctx, record, own, peers);
  const isEligible = verdict.refusal === undefined && isAble && !(await isYielding(ctx, record));
  const positions = positionsOf(ctx, record, own, peers);
  const isContested = isEligible && record !== undefined && !(await isAccepted(ctx, record));
  const precedence = isContested ? await precedenceOf(ctx, { record, peers, positions }, own, condition) : "normal";

  const best = record?.primary === ctx.node ? SCORES.lastPrimary : SCORES.replica;
  const score = isEligible ? scoreOf(best, verdict, precedence, penalty) : SCORES.never;
  await ctx.promotionScore(score);
  // Attributes are committed in order, so this notice also waits until the cluster has the lowered score.
  if (isImminent && score !== best) await publish(ctx, { role: "replica", term, position: own, condition, score });
  return verdict;
}

export interface Prospects {
  /** The other copies that may be promoted. */
  readonly qualified: readonly string[];
  /** The other copies that have not published a position yet. */
  readonly undecided: readonly string[];
  /** A node with newer data than this one. */
  readonly newer: string | undefined;
}

/** What the other copies can expect from the election, according to the positions that they have published. */
export async function prospects(ctx: Instance): Promise<Prospects> {
  const record = await readRecord(ctx.record);
  const self = { node: ctx.node, notice: await readNotice(ctx, ctx.node) };
  const replicas = [self, ...(await readPeers(ctx))].filter(({ notice }) => notice?.role === "replica");
  const all = new Map(publishedPositions(record, replicas));
  const others = replicas.filter(({ node, notice }) => node !== ctx.node && !notice?.isUnfit).map(({ node }) => node);
  const offline = await offlineNodes(ctx);

  const qualifies = (node: string, position: Position): boolean =>
    (record === undefined ? firstRefusalOf(position, all, offline) : refusalOf(record, node, all)) === undefined;
  const position = record && rivalOf(record, all) ? undefined : all.get(ctx.node);
  return {
    newer: position && newerThan(record, position, all),
    qualified: [...all].filter(([node, own]) => others.includes(node) && qualifies(node, own)).map(([node]) => node),
    undecided: others.filter((node) => !all.has(node)),
  };
}

export function formatRefusal({ reason }: Refusal): string {
  return `There is no primary, and this copy is not promoted: ${reason}.`;
}

export interface PromotionTerms {
  /** The name of the new history, given the last one. */
  readonly nextHistory: (last: string | undefined) => string;
  /** How many followers each commit will wait for. */
  readonly acks: number;
  /**
   * What the agent knows of the new history. Its `floor` is the point of the fork. That lies before the candidate's
   * position if its log ends in an incomplete record.
   */
  readonly details?: Partial<Pick<ReplicationRecord, "floor" | "forks" | "isUnverified">>;
}

/**
 * The replicas that stay in sync after this node's promotion. If the last primary is promoted again, the replicas that
 * lack its last writes are dropped: they may have been cut off for any length of time.
 */
function inSyncAfter(ctx: Instance, record: ReplicationRecord, own: Position, peers: readonly Peer[]) {
  if (record.primary !== ctx.node) return record.inSync;

  const all = positionsOf(ctx, record, own, peers);
  return record.inSync.filter((node) => reachOf(record, all.get(node)) >= reachOf(record, own));
}

/**
 * What this election proves about the writes that the new primary lacks: there are none (`isLossless`), or they are
 * those of a crashed primary (`failedPrimary`), which may not have acknowledged them (`isSynchronous`). The operator's
 * choice proves nothing.
 */
async function proofOf(
  ctx: Instance,
  record: ReplicationRecord | undefined,
  own: Position,
): Promise<Partial<HistoryEnd>> {
  if (record === undefined || (await isAccepted(ctx, record))) return {};
  if (record.isClosed) return own.history === record.history ? { isLossless: true } : {};

  // A primary that ran at the end of a maintenance has not failed: the cluster has stopped it.
  const hasFailed = record.primary === ctx.node || !record.primaries?.includes(record.primary);
  if (!hasFailed) return {};
  return {
    failedPrimary: record.primary,
    ...(own.history !== record.history && { failedHistory: record.history }),
    ...(record.acks > 0 && { isSynchronous: true }),
  };
}

/** Whether a peer runs as a primary, or has claimed that role and is being promoted. */
function holdsPrimaryRole(record: ReplicationRecord | undefined, { node, isPromoted, notice }: Peer): boolean {
  if (isPromoted) return true;
  if (record?.primary !== node || record.isClosed) return false;
  // Until its promotion is confirmed, a claimant has the notice of the election that it has won.
  return notice?.role === "primary" || notice?.term === record.term - 1;
}

/** Resolves with the peers once no online one is a primary. This node may hear of a demotion after its own promotion. */
async function peersWithoutPrimary(ctx: Instance, record: ReplicationRecord | undefined): Promise<readonly Peer[]> {
  let peers: readonly Peer[] = [];
  let primary: string | undefined;
  await pollUntil(ctx, { interval: READ_BACKOFF, timeoutMs: DEMOTION_TIMEOUT_MS }, async () => {
    peers = await readPeers(ctx);
    const holders = peers.filter((peer) => holdsPrimaryRole(record, peer));
    const offline = holders.length === 0 ? [] : await offlineNodes(ctx);
    primary = holders.find(({ node }) => !offline.includes(node))?.node;
    return primary === undefined;
  });
  if (primary !== undefined) throw new AgentError("generic", `Not promoted: the primary still runs on ${primary}.`);
  return peers;
}

/** Records this node as the primary, before it accepts a write. Rejects if it may not be promoted. */
export async function claimPrimary(ctx: Instance, own: Position, terms: PromotionTerms): Promise<ReplicationRecord> {
  await endContact(ctx);
  const claimed = await updateRecord(ctx.record, async (record) => {
    const peers = await peersWithoutPrimary(ctx, record);
    const { refusal } = await verdictOf(ctx, record, own, peers);
    if (refusal !== undefined) throw new AgentError("generic", formatRefusal(refusal));

    const followers = nodeSet(peers.filter(mayFollow).map(({ node }) => node));
    const inSync = record === undefined ? [] : inSyncAfter(ctx, record, own, peers);
    const { floor = own.offset } = terms.details ?? {};
    // A manual promotion may have used a history that the record does not know.
    const used = [
      ...(record?.database === own.database ? recordedHistories(record) : []),
      ...peers.flatMap(({ notice }) => (notice?.position?.database === own.database ? notice.position.history : [])),
    ];
    const history = terms.nextHistory(used.sort().at(-1));

    return {
      term: termOf(record) + 1,
      primary: ctx.node,
      database: own.database,
      history,
      parent: { history: own.history, offset: floor, ...(await proofOf(ctx, record, own)) },
      forks: forksOf(record, own.database),
      floor,
      isClosed: false,
      inSync: followers.filter((node) => inSync.includes(node)),
      acks: terms.acks,
      followers,
      joins: 0,
      ...terms.details,
      ...(ctx.params.takeDataOf === undefined ? {} : { taken: ctx.params.takeDataOf }),
    };
  });
  if (claimed === undefined) throw new Error("A claim always writes a record.");

  await ctx.state.remove(ACCEPTED);
  return claimed;
}

/** The operator action that allows promoting this copy despite data loss. */
export async function acceptLoss(ctx: Instance): Promise<string> {
  const primary = (await ctx.cluster.instances()).find(({ role }) => role === "promoted");
  if (primary !== undefined)
    throw new AgentError("generic", `There is no loss to accept: ${primary.node} is the primary.`);

  const record = await updateRecord(ctx.record, (last) => last && { ...last, accepted: ctx.node });
  if (record === undefined) await ctx.state.set(ACCEPTED, "yes");
  await ctx.schedule.recheck(100);
  return `The data on ${ctx.node} may be promoted now.`;
}

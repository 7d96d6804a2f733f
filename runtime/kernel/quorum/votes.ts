// Quorum evaluation and split-brain prevention. A pure function of the configuration, the view and the members' states,
// so all members agree.
//
// Quorate: no other view can hold as many votes. Primary: quorate, and every absent member of the previous primary view
// left cleanly, was fenced, or is outvoted by a strict majority of all configured votes. So any two primary views share
// a member or are separated by a fence, and no acknowledged change is lost.
//
// A membership backend counts votes too, and both must agree. With an arbiter, exactly half of the votes are a quorum
// only with its vote (lineage.ts). A fence is then not enough for one of two nodes, because the fenced node may have
// committed changes with the arbiter.
//
// README.md has the argument for each mechanism.

import { assert } from "../assert.ts";
import type { Incarnation, NodeId, View } from "../membership/view.ts";
import { configuredVotes, type EffectiveQuorum, effectiveQuorum, hasRunningMember } from "./effective.ts";
import { hasLastSurvivor, type Resumption, resumptionOf } from "./last-survivor.ts";
import {
  formatRecoveredReason,
  formatRecoverySteps,
  isRecovered,
  type Recovery,
  recoveryOf,
  START_OVERRIDE_COMMAND,
} from "./recovery.ts";
import type { QuorumConfig } from "./types.ts";
import type { AbsenceCause, ArbiterVote, MissingMember, QuorumVerdict, VoterState } from "./verdict.ts";

const LOST_STORES_STEP = ` If no other intact store is left, run "${START_OVERRIDE_COMMAND}" here: this discards changes that only the lost stores had.`;

/**
 * Decides whether the view is quorate and primary, and explains why. Call it once all states have arrived: a member
 * without a state has no vote. `vote` is the arbiter's response, if the arbiter was asked.
 */
export function evaluateQuorum(
  recorded: QuorumConfig,
  view: View,
  states: readonly VoterState[],
  vote?: ArbiterVote,
): QuorumVerdict {
  const config = effectiveQuorum(recorded, view);
  const count = countVotes(config, view, states);
  const recovery = recoveryOf(config, view, states);

  // May the cluster start, if it is not running yet?
  const resumption = isOverridden(view, states) ? undefined : resumptionOf(config, view, states);
  const startBlocker = startObstacle(config, view, states, count, { recovery, resumption });
  const survivors = view.members.map(({ id }) => id).filter((id) => !isRemovedNode(config, id));
  const recovered = startBlocker === undefined && survivors.length > 0 && isRecovered(recovery);

  // Does the backend refuse quorum, and does the arbiter decide?
  const backendRefuses = view.backendQuorate === false;
  const arbiterResult = startBlocker === undefined && !backendRefuses ? arbiterDecides(config, count, vote) : "none";
  // A reachable arbiter honours the same override; one that is lost as well must not block recovery.
  const arbiter = recovered && arbiterResult === "wanted" && vote !== undefined ? "none" : arbiterResult;

  // What has become of the absent members of the previous primary view?
  const outvoted = arbiter === "granted" || count.votes * 2 > config.nodeVotes;
  const missing = resumption?.resumes
    ? [unseenPeer(config, view, states, resumption.peer)]
    : findMissing(config, view, states, outvoted);

  // The verdict. A completed recovery makes up for lacking votes.
  const lacking = arbiter === "none" ? voteObstacle(config, view, count) : arbiterObstacle(arbiter, count, vote);
  const byOverride = recovered && arbiter === "none" && lacking !== undefined;
  const obstacle = startBlocker ?? (byOverride ? undefined : lacking);
  const blocking = missing.filter((member) => member.account === "unaccounted");
  const quorate = obstacle === undefined && !backendRefuses;
  const primary = quorate && blocking.length === 0;
  assert(!quorate || byOverride || excludesOthers(config, count, arbiter), "quorum needs a majority, or a won tie");
  const isMajority = arbiter === "granted" || count.votes * 2 > config.nodeVotes;
  const mayAct = ({ account }: MissingMember) => account === "unaccounted" || (account === "outvoted" && !isMajority);
  assert(!primary || !missing.some(mayAct), "a view is primary only if no member of the previous one can act");

  // The explanation for operators.
  const firstStart = startBlocker === undefined ? undefined : firstStartReason(config, view, states);
  // Some obstacles name the override command themselves, so the steps of a recovery are not appended to them.
  const namesOverride =
    startBlocker === undefined ? arbiter === "wanted" && vote?.advisesOverride === true : recovery === undefined;
  const lacksOnlyStores = recovery === undefined && count.damaged.some((id) => votesOf(config, id) > 0);
  const remedy = lacksOnlyStores ? LOST_STORES_STEP : formatRecoverySteps(recovery);
  const steps = namesOverride ? "" : remedy;
  const found = { obstacle: obstacle && `${obstacle}${steps}`, recovery, byOverride, resumption };
  const reason = firstStart ?? reasonFor(found, primary, config, count, missing, arbiter);
  const isAdvised = namesOverride || lacksOnlyStores || recovery?.lossAccepted === false;
  return {
    quorate,
    primary,
    votes: count.votes,
    expectedVotes: count.expectedVotes,
    quorumVotes: count.quorumVotes,
    arbiter,
    reason: obstacle === undefined && backendRefuses ? refusedReason(count) : reason,
    advisesRecovery: obstacle !== undefined && firstStart === undefined && isAdvised,
    ...(recovered && { survivors }),
    missing,
  };
}

/** True if the view has over half of the expected votes, or half of them and a rule that decides ties. */
function excludesOthers(config: EffectiveQuorum, count: VoteCount, arbiter: QuorumVerdict["arbiter"]): boolean {
  const { twoNode, tieBreaker, deviceVotes } = config;
  const decidesTies = arbiter === "granted" || twoNode || tieBreaker !== undefined || deviceVotes !== undefined;
  const doubled = 2 * (count.votes + count.device);
  return decidesTies ? doubled >= count.expectedVotes : doubled > count.expectedVotes;
}

/**
 * The reason of a new cluster whose nodes are still waiting for each other. It advises no recovery. Undefined for any
 * other view, or once the operator has confirmed a node off.
 */
function firstStartReason(config: EffectiveQuorum, view: View, states: readonly VoterState[]): string | undefined {
  const absent = config.nodes.filter(({ id, votes }) => votes > 0 && !view.members.some((member) => member.id === id));
  if (absent.length === 0 || !states.every(({ empty, fenced }) => empty === true && fenced.length === 0))
    return undefined;
  const verb = view.members.length === 1 ? "is" : "are";
  return `${names(config, view.members)} started and ${verb} waiting for ${names(config, absent)}.`;
}

function reasonFor(
  found: {
    readonly obstacle: string | undefined;
    readonly recovery: Recovery | undefined;
    readonly byOverride: boolean;
    readonly resumption: Resumption | undefined;
  },
  primary: boolean,
  config: EffectiveQuorum,
  count: VoteCount,
  missing: readonly MissingMember[],
  arbiter: QuorumVerdict["arbiter"],
): string {
  const { obstacle, recovery, byOverride, resumption } = found;
  if (obstacle !== undefined) return obstacle;
  if (!primary && resumption?.resumes) return resumingReason(nameOf(config, resumption.peer));
  if (!primary) {
    return blockedReason(
      config,
      missing.filter((member) => member.account === "unaccounted"),
    );
  }

  if (byOverride && recovery !== undefined) return formatRecoveredReason(recovery, count.votes, count.expectedVotes);
  return primaryReason(config, count, missing, arbiter);
}

function refusedReason({ votes, expectedVotes }: VoteCount): string {
  return (
    `No quorum: ${votes} of ${expectedVotes} expected votes are here, which is enough, but the transport's cluster engine reports no quorum, or does not run here. ` +
    `Check it (Corosync: "corosync-quorumtool -s"), and compare its nodes and votes with those of Systole.`
  );
}

interface VoteCount {
  readonly votes: number;
  readonly expectedVotes: number;
  readonly quorumVotes: number;
  /** Votes of the backend's quorum device. Included only in `expectedVotes`. */
  readonly device: number;
  /** Members whose store is not intact. */
  readonly damaged: readonly NodeId[];
}

function countVotes(config: EffectiveQuorum, view: View, states: readonly VoterState[]): VoteCount {
  let votes = 0;
  const damaged: NodeId[] = [];
  const override = isOverridden(view, states);
  for (const member of view.members) {
    const state = states.find((report) => report.id === member.id && report.incarnation === member.incarnation);
    const counts = state?.intact === true || override;
    if (state !== undefined && counts) votes += votesOf(config, member.id);
    else if (state !== undefined) damaged.push(member.id);
  }
  const { expectedVotes, quorumVotes, deviceVotes = 0 } = config;
  return { votes, expectedVotes, quorumVotes, device: deviceVotes, damaged };
}

function votesOf(config: EffectiveQuorum, id: NodeId): number {
  return config.nodes.find((node) => node.id === id)?.votes ?? 0;
}

function isRemovedNode(config: EffectiveQuorum, id: NodeId): boolean {
  return config.nodes.some((node) => node.id === id && node.isRemoved);
}

/** True if the operator's override lifts the rules for a cluster start. In a running cluster it does not. */
function isOverridden(view: View, states: readonly VoterState[]): boolean {
  return !hasRunningMember(view) && states.some((state) => state.startOverride === true);
}

/**
 * Why the cluster cannot start; undefined if it can, or is already running. A start waits in two cases, in which
 * acknowledged changes could be missing: wait_for_all is set and a voter is absent, or a store is damaged and the
 * intact ones are no majority. The operator's override lifts both. last-survivor.ts has an exception for two nodes.
 */
function startObstacle(
  config: EffectiveQuorum,
  view: View,
  states: readonly VoterState[],
  count: VoteCount,
  { recovery, resumption }: { readonly recovery: Recovery | undefined; readonly resumption: Resumption | undefined },
): string | undefined {
  if (hasRunningMember(view) || isOverridden(view, states) || resumption?.resumes) return undefined;

  const present = new Set(view.members.map((member) => member.id));
  // Only committed votes are equal on all members: their node lists may differ in a node that is being added.
  const voters = config.nodes.filter((node) => node.votes > 0 && !present.has(node.id) && !isExcused(config, node.id));
  // A removal may be uncommitted, so only a majority may rely on it: a minority could lack what the removed node has
  // acknowledged since.
  const absent = count.votes * 2 > config.nodeVotes ? voters.filter(({ isRemoved }) => isRemoved !== true) : voters;
  if (config.waitForAll && absent.length > 0) {
    return (
      `wait_for_all: after a start the cluster waits until all nodes have been seen together once; ` +
      `not seen yet: ${names(config, absent)}. ${resumption ? `${resumption.cause} ` : ""}` +
      `Start them${recovery === undefined ? `, or run "${START_OVERRIDE_COMMAND}" here if they are known to be off` : ""}.`
    );
  }

  const all = config.nodeVotes;
  if (
    count.damaged.some((id) => !isExcused(config, id)) &&
    count.votes * 2 <= all &&
    !hasLastSurvivor(config, states)
  ) {
    const hint =
      recovery === undefined ? `, or run "${START_OVERRIDE_COMMAND}" to continue with the available data` : "";
    return (
      `The stores of ${names(config, idsOf(count.damaged))} are ${states.some(({ restored }) => restored) ? "restored" : "new"}, lost or damaged, so only ${count.votes} of ${all} votes have a store that ` +
      `can be trusted: acknowledged changes could be missing, and nothing is started. Bring back the other nodes${hint}.`
    );
  }

  return undefined;
}

/**
 * True if a start need not wait for this node: it has no machine at present, and the arbiter knows whether a half has
 * gone on.
 */
function isExcused({ arbiter, nodes }: EffectiveQuorum, id: NodeId): boolean {
  return arbiter !== undefined && nodes.some((node) => node.id === id && node.isVacant);
}

/** Explains that the view lacks votes. Undefined if it has enough. */
function voteObstacle(config: EffectiveQuorum, view: View, count: VoteCount): string | undefined {
  if (count.votes + count.device >= count.quorumVotes && count.votes > 0) return undefined;
  const holdsTieBreaker = view.members.some(({ id }) => id === config.tieBreaker);
  if (holdsTieBreaker && count.votes * 2 === count.expectedVotes) return undefined;

  const remedy = voteRemedy(config, view);
  const damaged =
    count.damaged.length > 0 ? ` (${names(config, idsOf(count.damaged))} cannot vote until resynchronized)` : "";
  return (
    `No quorum: ${count.votes} of ${count.expectedVotes} expected votes are here${damaged} and ${count.quorumVotes} are needed. ` +
    `${view.backendQuorate === true ? `The transport's cluster engine reports a quorum, but both have to agree. ` : ""}` +
    `${remedy ? `${remedy} Until then` : "Meanwhile"}, no-quorum-policy decides what keeps running.`
  );
}

function voteRemedy(config: EffectiveQuorum, view: View): string | undefined {
  const present = view.members.reduce((sum, { id }) => sum + votesOf(config, id), 0);
  if (present >= config.expectedVotes) return undefined;

  const listed = configuredVotes({ nodes: config.nodes });
  if (present < listed || listed === config.nodeVotes) return "Start the missing nodes.";
  return 'All voters are here: check "quorum.expectedVotes" in the files, and restart a node whose file is wrong.';
}

/**
 * Whether the arbiter's vote is needed, and granted. It is needed only by a view with exactly half of both the node
 * votes and the expected votes.
 */
function arbiterDecides(
  config: EffectiveQuorum,
  count: VoteCount,
  vote: ArbiterVote | undefined,
): QuorumVerdict["arbiter"] {
  const all = config.nodeVotes;
  if (config.arbiter === undefined || count.votes === 0 || count.votes * 2 !== all) return "none";
  if (count.expectedVotes !== all) return "none";
  return vote !== undefined && vote.register === config.arbiter && vote.number > 0 ? "granted" : "wanted";
}

function arbiterObstacle(
  arbiter: QuorumVerdict["arbiter"],
  count: VoteCount,
  vote: ArbiterVote | undefined,
): string | undefined {
  if (arbiter === "granted") return undefined;
  const text = vote?.text ?? "It has not been asked yet.";
  return `No quorum: exactly half, ${count.votes} of ${count.expectedVotes} expected votes, is here, and the arbiter has not given its vote. ${text}`;
}

/**
 * The absent members of the newest promised primary view, which counts whether or not it was established. A node that
 * is present in a later incarnation is not missing: probes find what the earlier one left.
 */
function findMissing(
  config: EffectiveQuorum,
  view: View,
  states: readonly VoterState[],
  outvoted: boolean,
): MissingMember[] {
  let newest = 0;
  for (const state of states) newest = Math.max(newest, state.promisedPrimary);
  const present = new Set(view.members.map((member) => member.id));
  const previous = new Map<NodeId, Incarnation>();
  for (const state of states) {
    if (state.promisedPrimary !== newest || newest === 0) continue;
    for (const { id, incarnation } of state.promisedMembers) {
      if (!present.has(id)) previous.set(id, Math.max(incarnation, previous.get(id) ?? 0));
    }
  }
  const missing: MissingMember[] = [];
  for (const [id, incarnation] of [...previous].sort(([a], [b]) => a - b)) {
    missing.push({ id, incarnation, account: absenceCauseOf(config, view, states, id, incarnation, outvoted) });
  }
  return missing;
}

/**
 * The absent peer of a last survivor, as a missing member. Its incarnation is unknown unless it has come and left, so
 * any fence since this node's start counts.
 */
function unseenPeer(config: EffectiveQuorum, view: View, states: readonly VoterState[], id: NodeId): MissingMember {
  const leave = view.departures.find((departure) => departure.id === id && departure.cause === "left");
  const incarnation = leave?.incarnation ?? 0;
  if (config.nodes.some((node) => node.id === id && node.isVacant)) return { id, incarnation, account: "fenced" };
  return { id, incarnation, account: absenceCauseOf(config, view, states, id, incarnation, false) };
}

function absenceCauseOf(
  config: EffectiveQuorum,
  view: View,
  states: readonly VoterState[],
  id: NodeId,
  incarnation: Incarnation,
  outvoted: boolean,
): AbsenceCause {
  const sameOrLater = (node: { id: NodeId; incarnation: Incarnation }) =>
    node.id === id && node.incarnation >= incarnation;
  // Only this incarnation's own leave counts; a later one may never have probed for its resources.
  const isLeave = (departure: View["departures"][number]) =>
    departure.cause === "left" && departure.id === id && departure.incarnation === incarnation;
  if (view.departures.some(isLeave)) return "left";
  if (states.some((state) => state.fenced.some(sameOrLater))) return "fenced";
  if (outvoted && !config.pair?.includes(id)) return "outvoted";
  // Without a fence device nothing can ever confirm it, and the operator has accepted the loss.
  if (config.acceptLoss && !config.fencing) return "loss-accepted";
  return "unaccounted";
}

function primaryReason(
  config: EffectiveQuorum,
  count: VoteCount,
  missing: readonly MissingMember[],
  arbiter: QuorumVerdict["arbiter"],
): string {
  const away = missing.map((member) => `; ${nameOf(config, member.id)} ${ABSENCE_TEXT[member.account]}`);
  const device = count.device > 0 ? `, ${count.device} more from the quorum device,` : "";
  const vote =
    arbiter === "granted"
      ? ", and the arbiter's vote makes it a majority"
      : `${device} and ${count.quorumVotes} are needed`;
  return `Quorum: ${count.votes} of ${count.expectedVotes} expected votes are here${vote}${away.join("")}.`;
}

const ABSENCE_TEXT: Readonly<Record<AbsenceCause, string>> = {
  left: "has left cleanly",
  fenced: "is confirmed off",
  outvoted: "is absent, and cannot have quorum",
  "loss-accepted": "is assumed off, because acceptLoss is set",
  unaccounted: "may still be active",
};

function blockedReason(config: EffectiveQuorum, blocking: readonly MissingMember[]): string {
  const nodes = names(config, blocking);
  const commands = blocking.map(({ id }) => `"systole fence confirm ${nameOf(config, id)}"`).join(", ");
  const confirm = `make sure that ${blocking.length === 1 ? "it is" : "they are"} off and confirm it with ${commands}`;
  const next = config.fencing
    ? `Waiting for the confirmed fence; if it cannot succeed, ${confirm}.`
    : `There is no fence device to confirm that: start ${nodes} again, or ${confirm}.`;
  return `Nothing is started yet: ${nodes} may still run resources, and the nodes that are here have no majority without them. ${next}`;
}

function resumingReason(peer: string): string {
  return (
    `Nothing is started yet: this node ran last, and resumes when ${peer} has joined or is fenced. ${peer} has dc-deadtime to join. ` +
    `A fence that fails is retried; if it cannot succeed, make sure that ${peer} is off and confirm it with "systole fence confirm ${peer}".`
  );
}

export function nameOf(config: Pick<EffectiveQuorum, "nodes">, id: NodeId): string {
  return config.nodes.find((node) => node.id === id)?.name ?? `node ${id}`;
}

function names(config: EffectiveQuorum, nodes: readonly { readonly id: NodeId }[]): string {
  return nodes.map((node) => nameOf(config, node.id)).join(", ");
}

function idsOf(ids: readonly NodeId[]): { id: NodeId }[] {
  return ids.map((id) => ({ id }));
}

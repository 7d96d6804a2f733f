// The way out for those who are left when the others are lost for good: the operator confirms that each absent voter is off, and accepts
// that changes which only they have are lost. Then what is here may go on, however few it is.
//
// Both are needed. Without the first, two parts of a cluster could both be told to go on; without the second, acknowledged changes could
// vanish unawares. In which order they come makes no difference, and the reason of a view says what is still missing.

import type { Incarnation, NodeId, View } from "../membership/view.ts";
import { type EffectiveQuorum, hasRunningMember } from "./effective.ts";
import type { MemberState, QuorumNode } from "./terms.ts";

/** The command that lets a cluster go on without a majority of intact stores. */
export const START_OVERRIDE_COMMAND = "systole cib recover --accept-loss";

/** From this feature level on nodes judge so. All members of a view must judge alike, or it never comes about. */
const LEVEL = 2;

/** How far the operator is. */
export interface Recovery {
  /** Voters that are not here and not confirmed off since they were last seen. */
  readonly unconfirmed: readonly QuorumNode[];
  readonly confirmed: readonly QuorumNode[];
  readonly lossAccepted: boolean;
}

/**
 * How far the way has been gone in this view. Undefined where it is not needed, because a majority of the votes is here, and where it does not
 * lead on, because a member is of an older release.
 */
export function recoveryOf(config: EffectiveQuorum, view: View, states: readonly MemberState[]): Recovery | undefined {
  const isHere = (id: NodeId) => view.members.some((member) => member.id === id);
  const absent = config.nodes.filter(({ id, votes }) => votes > 0 && !isHere(id));
  const votesOf = (nodes: readonly QuorumNode[]) => nodes.reduce((sum, { votes }) => sum + votes, 0);
  if (votesOf(absent) * 2 < votesOf(config.nodes) || view.members.some(({ featureLevel }) => featureLevel < LEVEL))
    return undefined;
  const isOff = ({ id }: QuorumNode) => {
    const seen = lastSeen(id, view, states);
    return states.some(({ fenced }) => fenced.some((life) => life.id === id && life.incarnation >= seen));
  };
  return {
    unconfirmed: absent.filter((node) => !isOff(node)),
    confirmed: absent.filter(isOff),
    lossAccepted: states.some(({ startOverride }) => startOverride === true),
  };
}

/** The last life of a node that a member knows of: that an earlier one is off says nothing of it. */
function lastSeen(id: NodeId, view: View, states: readonly MemberState[]): Incarnation {
  const lives = [...view.departures, ...states.flatMap(({ promisedMembers }) => promisedMembers)];
  return lives.reduce((last, life) => (life.id === id ? Math.max(last, life.incarnation) : last), 0);
}

/** Whether the operator has done all of it. */
export function isRecovered(recovery: Recovery | undefined): boolean {
  return recovery?.lossAccepted === true && recovery.unconfirmed.length === 0;
}

/**
 * Whether this view goes on from one that went on by the operator's word: each of those members is here, in the same life, with its store. Who
 * has joined since takes nothing away, though a new store counts no vote and the word was for that one view.
 */
export function goesOnWhole(config: EffectiveQuorum, view: View, states: readonly MemberState[]): boolean {
  // What half of the votes may do is settled with the arbiter.
  if (config.arbiter !== undefined || view.members.some(({ featureLevel }) => featureLevel < LEVEL)) return false;
  const newest = Math.max(0, ...states.map(({ promisedPrimary }) => promisedPrimary));
  const before = states.filter(({ promisedPrimary }) => promisedPrimary === newest);
  const isHere = (life: { readonly id: NodeId; readonly incarnation: Incarnation }) =>
    before.some(({ id, incarnation, intact }) => intact && id === life.id && incarnation === life.incarnation) &&
    view.members.some(
      ({ id, incarnation, seniority }) => id === life.id && incarnation === life.incarnation && seniority > 0,
    );
  return (
    newest > 0 && before.every(({ promisedMembers }) => promisedMembers.length > 0 && promisedMembers.every(isHere))
  );
}

/** For people, when a view acts because of that. */
export function wholeReason(votes: number, expectedVotes: number): string {
  return (
    `${votes} of ${expectedVotes} expected votes are here, and go on by the operator's word ("${START_OVERRIDE_COMMAND}"), ` +
    `because no member of the view before is missing.`
  );
}

/** The steps that are left, for the reason of a view that may not act. */
export function wayOut(recovery: Recovery | undefined): string {
  if (recovery === undefined || isRecovered(recovery)) return "";
  const { unconfirmed, confirmed, lossAccepted } = recovery;
  const accept = `run "${START_OVERRIDE_COMMAND}" here: changes that only the lost nodes have are lost then`;
  if (unconfirmed.length === 0) {
    return ` ${names(confirmed)} ${confirmed.length === 1 ? "is" : "are"} confirmed off. If lost for good, one step is left: ${accept}.`;
  }
  const commands = unconfirmed.map(({ name }) => `"systole fence confirm ${name}"`).join(", ");
  const confirm = `make sure that ${names(unconfirmed)} ${unconfirmed.length === 1 ? "is" : "are"} off, and confirm it with ${commands}`;
  return lossAccepted
    ? ` The loss of changes is accepted. One step is left: ${confirm}.`
    : ` If lost for good: 1. ${confirm}. 2. ${accept.charAt(0).toUpperCase()}${accept.slice(1)}.`;
}

/** Whether the reason of a view names these steps although the cluster may only be starting. */
export function advisesRecoveryAtStart(reason: string, view: View): boolean {
  return !hasRunningMember(view) && reason.includes(START_OVERRIDE_COMMAND);
}

/** For a refusal. Only the status knows how long the wait has lasted. */
export function withoutRecoveryAtStart(reason: string, view: View): string {
  if (!advisesRecoveryAtStart(reason, view)) return reason;
  return 'The cluster has not started yet. "systole status" says what it is waiting for.';
}

/** For people, when a view acts because of it. */
export function recoveredReason({ confirmed }: Recovery, votes: number, expectedVotes: number): string {
  return (
    `${votes} of ${expectedVotes} expected votes are here, and go on by the operator's word ("${START_OVERRIDE_COMMAND}"): ${names(confirmed)} ` +
    `${confirmed.length === 1 ? "is" : "are"} confirmed off. Start them only where they reach this node, or take them out of "nodes" in the configuration file.`
  );
}

function names(nodes: readonly QuorumNode[]): string {
  return nodes.map(({ name }) => name).join(", ");
}

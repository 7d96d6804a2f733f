// Disaster recovery: lets a minority continue after the operator has confirmed every absent voter off and accepted data
// loss.
//
// Both steps are needed, in any order. Without the first there could be a split brain; without the second, acknowledged
// changes could vanish unnoticed. The view then founds an era in which only its members vote (cib/founding.ts).

import type { Incarnation, NodeId, View } from "../membership/view.ts";
import { type EffectiveQuorum, hasRunningMember } from "./effective.ts";
import type { QuorumNode } from "./types.ts";
import type { QuorumVerdict, VoterState } from "./verdict.ts";

/** The command that lets a cluster go on without a majority of intact stores. */
export const START_OVERRIDE_COMMAND = "systole cib recover --accept-loss";

/** Which steps of a recovery the operator has taken. */
export interface Recovery {
  /** Absent voters not confirmed off since they were last seen. */
  readonly unconfirmed: readonly QuorumNode[];
  readonly confirmed: readonly QuorumNode[];
  readonly lossAccepted: boolean;
}

/** The state of a recovery in this view. Undefined if none is needed: all voters, or a majority, are present. */
export function recoveryOf(config: EffectiveQuorum, view: View, states: readonly VoterState[]): Recovery | undefined {
  const isHere = (id: NodeId) => view.members.some((member) => member.id === id);
  const absent = config.nodes.filter(({ id, votes }) => votes > 0 && !isHere(id));
  const votesOf = (nodes: readonly QuorumNode[]) => nodes.reduce((sum, { votes }) => sum + votes, 0);
  if (absent.length === 0 || (votesOf(config.nodes) - votesOf(absent)) * 2 > config.nodeVotes) return undefined;

  const isOff = ({ id, isRemoved }: QuorumNode) => {
    // A removed node counts as off: it was down when it was removed, and no command accepts its name.
    if (isRemoved === true) return true;
    const seen = lastSeen(id, view, states);
    return states.some(({ fenced }) => fenced.some((node) => node.id === id && node.incarnation >= seen));
  };
  return {
    unconfirmed: absent.filter((node) => !isOff(node)),
    confirmed: absent.filter(isOff),
    lossAccepted: states.some(({ startOverride }) => startOverride === true),
  };
}

/** The latest known incarnation of a node. A fence of an earlier one says nothing about it. */
function lastSeen(id: NodeId, view: View, states: readonly VoterState[]): Incarnation {
  const known = [...view.departures, ...states.flatMap(({ promisedMembers }) => promisedMembers)];
  return known.reduce((last, node) => (node.id === id ? Math.max(last, node.incarnation) : last), 0);
}

export function isRecovered(recovery: Recovery | undefined): boolean {
  return recovery?.lossAccepted === true && recovery.unconfirmed.length === 0;
}

/** The remaining recovery steps, to append to a view's reason. */
export function formatRecoverySteps(recovery: Recovery | undefined): string {
  if (recovery === undefined || isRecovered(recovery)) return "";
  const { unconfirmed, confirmed, lossAccepted } = recovery;
  const accept = `run "${START_OVERRIDE_COMMAND}" here: this discards changes that only the lost nodes have`;
  if (unconfirmed.length === 0) {
    return ` ${names(confirmed)} ${confirmed.length === 1 ? "is" : "are"} confirmed off. If lost for good, one step is left: ${accept}.`;
  }
  const commands = unconfirmed.map(({ name }) => `"systole fence confirm ${name}"`).join(", ");
  const confirm = `make sure that ${names(unconfirmed)} ${unconfirmed.length === 1 ? "is" : "are"} off, and confirm it with ${commands}`;
  return lossAccepted
    ? ` The loss of changes is accepted. One step is left: ${confirm}.`
    : ` If lost for good: 1. ${confirm}. 2. ${accept.charAt(0).toUpperCase()}${accept.slice(1)}.`;
}

/**
 * The reason of a view with both intact and restored stores, where a recovery keeps the store of the node on which it
 * is run.
 */
export function formatStoreChoice(intact: string, restored: string, recovery: Recovery | undefined): string {
  const commands = recovery?.unconfirmed.map(({ name }) => `"systole fence confirm ${name}"`).join(", ");
  const confirm = commands ? `make sure that the absent nodes are off, confirm it with ${commands}, and ` : "";
  return (
    `No quorum: the cluster's configuration is on ${intact}, and only a backup on ${restored}. Start any other node that has it. ` +
    `If there is none, ${confirm}run "${START_OVERRIDE_COMMAND}" on ${intact}. ` +
    `On ${restored}, that command goes back to the backup instead, and discards all later changes.`
  );
}

/** Why a view is not primary. */
export type QuorumReason = Pick<QuorumVerdict, "reason" | "advisesRecovery">;

/**
 * The reason to give when a change is refused. While the cluster may only be starting, it omits the advice to recover:
 * only `systole status` knows how long the wait has lasted.
 */
export function withoutRecoveryAtStart({ reason, advisesRecovery }: QuorumReason, view: View): string {
  if (!advisesRecovery || hasRunningMember(view)) return reason;
  return 'The cluster has not started yet. "systole status" says what it is waiting for.';
}

export function formatRecoveredReason({ confirmed }: Recovery, votes: number, expectedVotes: number): string {
  return (
    `${votes} of ${expectedVotes} expected votes are here, and continue by operator override ("${START_OVERRIDE_COMMAND}"): ${names(confirmed)} ` +
    `${confirmed.length === 1 ? "is" : "are"} confirmed off. Start them only if they can reach this node, or remove them.`
  );
}

function names(nodes: readonly QuorumNode[]): string {
  return nodes.map(({ name }) => name).join(", ");
}

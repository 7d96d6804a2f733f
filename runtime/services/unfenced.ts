// Admits or refuses changes that concern the unfenced mode: the quorum mode in which every partition runs the services
// and nothing is fenced. The check runs on the coordinator, so it holds for every front end.

import { applyEdits } from "../kernel/cib/edits.ts";
import { childNamed, type Element } from "../kernel/cib/element.ts";
import type { View } from "../kernel/membership/view.ts";
import type { ConfigurationProblem, QuorumState } from "../kernel/messages.ts";
import { effectiveQuorum } from "../kernel/quorum/effective.ts";
import type { QuorumConfig } from "../kernel/quorum/types.ts";
import { isModeChanging, quorumRequestOf, recordedRules, rulesEdit } from "../model/records/quorum.ts";
import { isUnfenced, unfencedObstacle } from "../model/unfenced.ts";
import { committedArbiter, votersText } from "./controller/voters.ts";
import { absentVoters, fenceObstacle, modeObstacle, requestEdit, wantedRules } from "./roster/mode-changes.ts";
import { expectedVotesText } from "./validation.ts";

interface CibChange {
  readonly previous: Element;
  readonly next: Element;
}

/** Returns the CIB to use, or a refusal. */
export function admitUnfenced(
  change: CibChange,
  standing: QuorumState | undefined,
  quorum: (cib: Element) => QuorumConfig,
): Element | ConfigurationProblem {
  const { previous, next } = change;
  if (standing === undefined || childNamed(previous, "configuration") === childNamed(next, "configuration"))
    return next;

  const admitted =
    (standing.unfenced === true ? refusedVotes(change) : undefined) ??
    unfencedObstacle(next, previous) ??
    (isUnfenced(previous) && !isUnfenced(next) ? admitExit(change, quorum(next), standing.view) : next);
  return typeof admitted === "string" ? { code: "unfenced-mode", text: admitted } : admitted;
}

/**
 * Checks a change that ends the unfenced mode, and returns the CIB to use or the reason for a refusal. All voters must
 * be online. A two-node cluster must also keep its failover, unless `cluster quorum` has chosen its next mode: it
 * changes to the mode `fence` if it can, and otherwise the change is refused.
 */
function admitExit({ previous, next }: CibChange, quorum: QuorumConfig, view: View): Element | string {
  const facts = { cib: next, quorum, view };
  const absent = absentVoters(facts).map(({ name }) => name);
  if (absent.length > 0)
    return `The unfenced mode cannot end without ${absent.join(", ")}: a node that misses this still runs services when it is alone. Start all nodes first, or remove a lost one with "systole member remove".`;

  if (isModeChanging(next)) return 'The quorum mode is changing. "systole cluster quorum" shows when that has ended.';
  const { nodes, twoNode, arbiter, deviceVotes, acceptLoss } = effectiveQuorum(quorum, view);
  const isPair = nodes.filter(({ votes }) => votes > 0).length === 2;
  const needsNoFence = arbiter !== undefined || deviceVotes !== undefined || (twoNode && acceptLoss);
  if (!isPair || needsNoFence || quorumRequestOf(previous)?.endsUnfenced) return next;

  const refusal = (cause: string) =>
    `The unfenced mode stays on, because nothing would fail over between these two nodes. ${cause} To give up failover: systole cluster quorum majority`;
  const choice = { mode: "fence" } as const;
  const obstacle = twoNode ? fenceObstacle(next, nodes) : modeObstacle(choice, facts);
  const useCommand = refusal('To keep it by fencing, run "systole cluster quorum fence".');
  if (obstacle !== undefined) return modeObstacle(choice, { ...facts, cib: previous }) ? refusal(obstacle) : useCommand;
  // The pair is in the mode `fence` already.
  if (twoNode) return next;

  // In the unfenced mode, a pair under `majority` already counts votes as under `fence`. So the mode can change at
  // once, without the intermediate mode `changing`.
  const rules = wantedRules(choice, facts);
  const edited = applyEdits(next, [rulesEdit(rules), requestEdit(next, rules)]);
  return edited.ok && recordedRules(next)?.mode === "majority" ? edited.cib : useCommand;
}

/** Refuses a change of the votes by a lone node, which could otherwise vote itself into a primary view. */
function refusedVotes({ previous, next }: CibChange): string | undefined {
  if ([votersText, committedArbiter, expectedVotesText].every((read) => read(previous) === read(next)))
    return undefined;
  return "A node that is alone cannot change the votes, not even with --accept-loss. Start the other nodes first.";
}

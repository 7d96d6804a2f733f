// The unfenced mode: a view that is not primary runs services all the same. It promises and adopts nothing, so the log
// is as safe as in any other mode.
//
// "The unfenced mode" in README.md has the argument.

import type { View } from "../membership/view.ts";
import type { QuorumState } from "../messages.ts";
import { effectiveQuorum } from "./effective.ts";
import { type Recovery, recoveryOf, START_OVERRIDE_COMMAND } from "./recovery.ts";
import type { QuorumConfig } from "./types.ts";
import type { ArbiterVote, QuorumVerdict, VoterState } from "./verdict.ts";
import { evaluateQuorum } from "./votes.ts";

/** Whether the view may start resources. Only a primary one may also commit changes. */
export function runsServices(standing: Pick<QuorumState, "primary" | "unfenced"> | undefined): boolean {
  return standing?.primary === true || standing?.unfenced === true;
}

/** `evaluateQuorum`, with the unfenced mode where it is on. */
export function evaluateView(
  config: QuorumConfig,
  view: View,
  states: readonly VoterState[],
  vote?: ArbiterVote,
): QuorumVerdict {
  const verdict = evaluateQuorum(config, view, states, vote);
  if (verdict.primary || config.unfenced !== true) return verdict;

  return withoutMajority(verdict, config, view, recoveryOf(effectiveQuorum(config, view), view, states));
}

/** Turns the verdict of a view that is not primary into one that runs services, and explains the risk. */
function withoutMajority(
  verdict: QuorumVerdict,
  { nodes }: QuorumConfig,
  view: View,
  recovery: Recovery | undefined,
): QuorumVerdict {
  const present = nodes.filter(({ id }) => view.members.some((member) => member.id === id));
  // Nodes that have not been admitted yet, or have been removed, run nothing by themselves.
  if (present.every(({ votes, isRemoved }) => votes === 0 || isRemoved === true)) return verdict;

  const absent = nodes.filter((node) => node.votes > 0 && !present.includes(node)).map(({ name }) => name);
  const change = view.members.length === 1 ? "changes only with --accept-loss" : "cannot be changed";
  const confirmations = absent.map((name) => `"systole fence confirm ${name}"`).join(", ");
  const risk =
    recovery?.unconfirmed.length === 0
      ? `A node that is confirmed off may still have newer changes: start it, or discard them with "${START_OVERRIDE_COMMAND}".`
      : `A node that is only cut off runs them too. If lost for good, make sure that it is off, and run ${confirmations}.`;
  // A majority is here, so no confirmation can be enough.
  const remedy =
    recovery === undefined && verdict.advisesRecovery
      ? ` To change it, start the absent nodes, or discard what only they have with "${START_OVERRIDE_COMMAND}".`
      : "";
  const reason =
    absent.length === 0
      ? `Unfenced mode: services run, but the configuration cannot be changed. ${verdict.reason}`
      : `Unfenced mode: services run here without ${absent.join(", ")}. ${risk} Meanwhile the configuration ${change}.${remedy}`;
  return { ...verdict, quorate: true, unfenced: true, reason, advisesRecovery: false };
}

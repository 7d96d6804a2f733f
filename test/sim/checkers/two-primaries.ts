// Violation: two primary views with one number, a primary view without a majority, consecutive primary views without a
// common member, or two that coexist for longer than detection takes.

import type { QuorumState } from "../../../runtime/kernel/messages.ts";
import { fewestOfMajority } from "../dials.ts";
import type { Checker, Facts, Observation } from "../observations.ts";
import { isTwoNode } from "../setups.ts";
import { formatView, viewName } from "../trace-lines.ts";

/** After so many detection times a member of an older primary view must know that it is out. */
const DETECTIONS_TO_NOTICE = 8;

interface Primary {
  readonly viewId: string;
  readonly members: ReadonlySet<number>;
  readonly sinceMs: number;
}

export class TwoPrimaries implements Checker {
  readonly name = "two-primaries";
  readonly sees = ["standing", "second"] as const;
  readonly #byNumber = new Map<number, Primary>();
  #reported = false;

  see(seen: Observation, facts: Facts): string | undefined {
    if (seen.seen === "standing") return this.#checkQuorumState(seen.node.name, seen.standing, facts);
    if (seen.seen === "second" && !this.#reported) return this.#sideBySide(facts);
    return undefined;
  }

  #checkQuorumState(who: string, quorumState: QuorumState, facts: Facts): string | undefined {
    if (!quorumState.primary || !quorumState.established) return undefined;
    const { view, primaryNumber } = quorumState;
    const viewId = viewName(view);
    const known = this.#byNumber.get(primaryNumber);
    if (known !== undefined && known.viewId !== viewId) {
      return `${who}: primary view ${primaryNumber} is ${formatView(view)}, elsewhere it is ${known.viewId}`;
    }
    if (known !== undefined) return undefined;
    const members = new Set(view.members.map((member) => member.id));
    this.#byNumber.set(primaryNumber, { viewId, members, sinceMs: facts.nowMs });
    // One of two nodes may continue alone once the other was fenced. Other checkers detect resources that then run
    // twice.
    const { setup } = facts.dials;
    if (isTwoNode(setup)) return undefined;
    if (members.size < fewestOfMajority(facts.dials, facts.fewestVoters)) {
      return `${who}: ${formatView(view)} is primary with ${members.size} of ${facts.members.length} nodes`;
    }
    const before = this.#byNumber.get(primaryNumber - 1);
    if (before !== undefined && ![...members].some((id) => before.members.has(id))) {
      return `primary views ${primaryNumber - 1} and ${primaryNumber} share no member`;
    }
    return undefined;
  }

  #sideBySide(facts: Facts): string | undefined {
    const boundMs = DETECTIONS_TO_NOTICE * facts.dials.detectionTimeoutMs;
    let newest = 0;
    for (const { life } of facts.nodes) newest = Math.max(newest, primaryNumberOf(life?.standing));
    const since = this.#byNumber.get(newest)?.sinceMs ?? facts.nowMs;
    if (facts.nowMs - since < boundMs) return undefined;
    for (const { name, life } of facts.nodes) {
      const number = primaryNumberOf(life?.standing);
      const awake = life?.runningSinceMs !== undefined && facts.nowMs - life.runningSinceMs > boundMs;
      if (awake && number > 0 && number < newest) {
        this.#reported = true;
        return `${name} still takes primary view ${number} for the present one, ${newest} has been there for ${facts.nowMs - since} ms`;
      }
    }
    return undefined;
  }
}

function primaryNumberOf(quorumState: QuorumState | undefined): number {
  return quorumState?.primary && quorumState.established ? quorumState.primaryNumber : 0;
}

// Violation, whatever fence devices report: a primitive runs on two members of one view for long. A lying device can
// cause a second start, but that must be detected once both nodes are reachable.

import { singleResources } from "../configuration.ts";
import { type Checker, canWrite, type Facts, type NodeFacts, type Observation } from "../observations.ts";

/** Time to connect, report and stop; an agent may hang until its deadline. */
const BOUND_MS = 30_000;

export class TwiceInOneView implements Checker {
  readonly name = "twice-in-one-view";
  readonly sees = ["second"] as const;
  /** Since when a resource runs twice on members that share a view. */
  readonly #since = new Map<string, number>();

  see(_: Observation, facts: Facts): string | undefined {
    for (const resource of singleResources(facts.dials)) {
      const where = facts.nodes.filter(
        (node) => node.state(resource) !== "stopped" && isWell(node) && canWrite(facts, node),
      );
      const [first, second] = where;
      if (first === undefined || second === undefined || !shareView(first, second)) {
        this.#since.delete(resource);
        continue;
      }
      const sinceMs = this.#since.get(resource) ?? facts.nowMs;
      this.#since.set(resource, sinceMs);
      if (facts.nowMs - sinceMs < BOUND_MS) continue;
      this.#since.set(resource, Number.POSITIVE_INFINITY);
      return `${resource} has run on ${first.name} and ${second.name} for ${BOUND_MS / 1000} s, which are in one view`;
    }
    return undefined;
  }
}

function isWell({ life }: NodeFacts): boolean {
  return life?.runningSinceMs !== undefined && life.standing?.established === true && life.standing.primary;
}

function shareView(one: NodeFacts, other: NodeFacts): boolean {
  const a = one.life?.view?.id;
  const b = other.life?.view?.id;
  return a !== undefined && a.number === b?.number && a.proposer === b.proposer;
}

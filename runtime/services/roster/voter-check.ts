// Refuses changes of the voters after which two partitions could both have quorum. The voters are the nodes and votes
// by which quorum is counted (controller/voters.ts).

import type { Element } from "../../kernel/cib/element.ts";
import { erasOf } from "../../model/records/eras.ts";
import {
  ARBITER,
  committedArbiter,
  committedVoters,
  formatVoters,
  parseVoters,
  VOTERS,
  type Votes,
  votersText,
  votesBetween,
} from "../controller/voters.ts";

/** Why the change is refused, if it is. `wanted`, the votes in this node's file, stand in for a CIB without voters. */
export function refusedVoterChange(next: Element, previous: Element, wanted: Votes): string | undefined {
  // The beginning of an era may change several votes at once, and only the coordinator can begin one (eras.ts).
  if (erasOf(next).at(-1) !== erasOf(previous).at(-1)) return undefined;
  return refusedVoters(next, previous, wanted) ?? refusedArbiter(next, previous);
}

/** Refuses a change of more than one vote. */
function refusedVoters(next: Element, previous: Element, wanted: Votes): string | undefined {
  const before = votersText(previous);
  const after = votersText(next);
  if (before === after) return undefined;
  const from = committedVoters(previous) ?? wanted;
  const to = after === undefined ? wanted : parseVoters(after);
  const how = `The cluster changes it automatically to match "nodes" in the configuration files, one vote at a time: change these files on all nodes, and restart the nodes one at a time.`;
  if (to === undefined) return `${VOTERS} is "${after}", and should be ids with votes, such as "1:1 2:1 3:1". ${how}`;
  if (![...to.values()].some((votes) => votes > 0))
    return `With ${VOTERS} "${after}", no node would have a vote, and the cluster could never have quorum again. ${how}`;
  if (votesBetween(from, to) <= (after === undefined ? 0 : 1)) return undefined;
  return `${VOTERS} would go from "${before ?? formatVoters(wanted)}" to "${after ?? formatVoters(wanted)}", more than one vote at once, which could give both sides of a partition a majority (split brain). ${how}`;
}

/** The arbiter's vote must not change together with the voter list, nor the list while the arbiter has a vote. */
function refusedArbiter(next: Element, previous: Element): string | undefined {
  const before = committedArbiter(previous);
  const after = committedArbiter(next);
  const sameVoters = votersText(previous) === votersText(next);
  if (before === after && (before === undefined || sameVoters)) return undefined;
  if (sameVoters && (before === undefined || after === undefined)) return undefined;
  const what =
    before === after || !sameVoters
      ? `${VOTERS} would change while ${ARBITER} is set or changes too`
      : `${ARBITER} would go from "${before}" to "${after}", to another register at once`;
  return `${what}, which could give both sides of a partition a majority (split brain). The cluster changes both automatically, to match "nodes" and "quorum.arbiter" in the configuration files.`;
}

// Violation in the unfenced mode: a view with a voter of the cluster may not run services.

import { isUnfenced } from "../../../runtime/model/cib/unfenced-mode.ts";
import { rosterOf } from "../../../runtime/model/records/roster.ts";
import { committedVoters } from "../../../runtime/services/controller/voters.ts";
import type { Checker, Observation } from "../observations.ts";

export class LoneNodeIdle implements Checker {
  readonly name = "lone-node-idle";
  readonly sees = ["standing"] as const;

  see(seen: Observation): string | undefined {
    if (seen.seen !== "standing") return undefined;
    const { standing, node } = seen;
    const cib = node.life?.cib;
    if (!standing.established || standing.primary || standing.unfenced || cib === undefined) return undefined;

    const isRemoved = rosterOf(cib)?.removed.some(({ id }) => id === node.id) === true;
    if (!isUnfenced(cib) || isRemoved || committedVoters(cib)?.has(node.id) !== true) return undefined;
    return `${node.name} may not run services: ${standing.reason}`;
  }
}

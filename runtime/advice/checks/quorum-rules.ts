// Finds the problems of the recorded quorum rules: an unfinished change, files that disagree, a pair without failover.

import type { Element } from "../../kernel/cib/element.ts";
import type { BackendVotes } from "../../kernel/membership/view.ts";
import { engineRemedy } from "../../kernel/quorum/backend-votes.ts";
import { isUnfenced } from "../../model/cib/unfenced-mode.ts";
import { isModeChanging, quorumRequestOf } from "../../model/records/quorum.ts";
import { rosterOf } from "../../model/records/roster.ts";
import type { Problem } from "../../model/status/problem-schema.ts";
import { nodeName } from "../../model/values/wording.ts";
import { problem } from "../table.ts";

/**
 * `isPairStuck`: the cluster has two voters, and one has no quorum alone. `engine`: the votes as Corosync counts them.
 */
export function quorumRuleProblems(cib: Element, isPairStuck: boolean, engine?: BackendVotes): Problem[] {
  const request = quorumRequestOf(cib);
  if (request === undefined) return [];

  // `outdated`: the nodes that have yet to write the wanted rules to their files. `differing`: other nodes whose files
  // have other rules.
  const { wanted, outdated, differing } = request;
  if (wanted !== undefined && isModeChanging(cib)) return [problem("quorum-changing", wanted.mode)];

  const { nodes = [], differingLists = [] } = rosterOf(cib) ?? {};
  const nameOf = (id: number) => nodeName(nodes, id);
  const names = [...outdated, ...differing].map(nameOf);
  const engineFix = wanted === undefined || isUnfenced(cib) ? undefined : engineRemedy(wanted.mode, engine);
  return [
    ...(names.length > 0
      ? [problem("quorum-files-differ", names, wanted && (isUnfenced(cib) ? "unfenced" : wanted.mode))]
      : []),
    ...(differingLists.length > 0 ? [problem("node-lists-differ", differingLists.map(nameOf))] : []),
    ...(engineFix === undefined ? [] : [problem("engine-refuses-half", engineFix)]),
    ...(isPairStuck ? [problem("no-failover")] : []),
  ];
}

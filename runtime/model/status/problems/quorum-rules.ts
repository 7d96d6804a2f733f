// Finds the problems of the recorded quorum rules: an unfinished change, files that disagree, a pair without failover.

import type { Element } from "../../../kernel/cib/element.ts";
import { isUnfenced } from "../../cib/unfenced-mode.ts";
import { isModeChanging, quorumRequestOf } from "../../records/quorum.ts";
import { rosterOf } from "../../records/roster.ts";
import { nodeName } from "../../values/wording.ts";
import type { Problem } from "./problem.ts";
import { problem } from "./table.ts";

/** `isPairStuck`: one of two voters has no quorum without the other. */
export function quorumRuleProblems(cib: Element, isPairStuck: boolean): Problem[] {
  const request = quorumRequestOf(cib);
  if (request === undefined) return [];
  const { wanted, outdated, differing } = request;
  if (wanted !== undefined && isModeChanging(cib)) return [problem("quorum-changing", wanted.mode)];

  const names = [...outdated, ...differing].map((id) => nodeName(rosterOf(cib)?.nodes ?? [], id));
  return [
    ...(names.length > 0
      ? [problem("quorum-files-differ", names, wanted && (isUnfenced(cib) ? "unfenced" : wanted.mode))]
      : []),
    ...(isPairStuck ? [problem("no-failover")] : []),
  ];
}

// One thing that could be changed to get what is wished for.

import type { CibEdit } from "../../../../kernel/messages.ts";
import { given } from "../../../../kernel/objects.ts";
import type { EditResult } from "../../../../model/edits/plan.ts";

/** One thing that could be changed to get what is wished for. */
export interface Proposal {
  readonly edits: readonly CibEdit[];
  /** What it is, as a clause: "clear the fail-count of db on n1". */
  readonly text: string;
  /** The command that does it (and perhaps a little more). */
  readonly command?: string;
  /** Id of the constraint that it deletes. */
  readonly deletes?: string;
  /** Makes room for more, which something else may take as well: together with everything else it can do harm. */
  readonly widens?: boolean;
  /** Of those with the same word, each takes the others back. */
  readonly instead?: string;
}

/** A proposal, with how much a person gives up by it: 1 for what passes anyway, 20 for what puts data at risk. */
export interface Candidate extends Proposal {
  readonly weight: number;
}

/** Gives each the same weight. */
export function weighed(weight: number, proposals: readonly Proposal[]): Candidate[] {
  return proposals.map((proposal) => ({ ...proposal, weight }));
}

/** Adds a proposal, where the edits are possible and change something. */
export function offer(list: Proposal[], result: EditResult, text: string, command?: string, instead?: string): void {
  if ("refused" in result || result.edits.length === 0) return;
  list.push({ edits: result.edits, text, ...given({ command, instead }) });
}

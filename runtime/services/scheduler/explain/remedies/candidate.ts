// Candidate changes for the remedy search.

import type { CibEdit } from "../../../../kernel/messages.ts";
import { given } from "../../../../kernel/objects.ts";
import type { EditResult } from "../../../../model/edits/plan.ts";

export interface Proposal {
  readonly edits: readonly CibEdit[];
  /** As a clause: "clear the fail-count of db on n1". */
  readonly text: string;
  /** The command that makes this change, and possibly more. */
  readonly command?: string;
  /** Id of the constraint that it deletes. */
  readonly deletes?: string;
  /** Raises a limit, which other resources may use too: harmful in combination with everything else. */
  readonly widens?: boolean;
  /** Proposals with the same key are mutually exclusive. */
  readonly instead?: string;
}

/** A proposal with its cost: from 1 for transient state to 20 for a risk to data. */
export interface Candidate extends Proposal {
  readonly weight: number;
}

export function withWeight(weight: number, proposals: readonly Proposal[]): Candidate[] {
  return proposals.map((proposal) => ({ ...proposal, weight }));
}

/** Adds a proposal unless its edits are refused or empty. */
export function offer(list: Proposal[], result: EditResult, text: string, command?: string, instead?: string): void {
  if ("refused" in result || result.edits.length === 0) return;
  list.push({ edits: result.edits, text, ...given({ command, instead }) });
}

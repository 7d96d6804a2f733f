// Proposals: the changes that the remedy search tries.

import type { Element } from "../../../../kernel/cib/element.ts";
import type { CibEdit } from "../../../../kernel/messages.ts";
import { commandLine } from "../../../../model/command-line.ts";
import type { AnyNode, Refused } from "../../../../model/edits/plan.ts";
import type { Neighbour } from "./neighbours.ts";

/** One step for the operator. */
export interface ChangePart {
  /** As a clause: "clear the fail-count of db on n1". */
  readonly text: string;
  /** The command that makes this change, and possibly more. */
  readonly command?: string;
  /** Id of the constraint that it deletes. */
  readonly deletes?: string;
  readonly edits: readonly CibEdit[];
}

export interface Proposal extends ChangePart {
  /**
   * It raises a limit, such as clone-max. Other resources may use the room too, so the search first combines the
   * proposals without it.
   */
  readonly widens?: boolean;
  /** Proposals with the same key are mutually exclusive. */
  readonly instead?: string;
  /** The node on which it clears failures. */
  readonly cleansUp?: string;
}

/** A proposal with its cost: from 1 for transient state to 20 for a risk to data. */
export interface Candidate extends Proposal {
  readonly weight: number;
}

/** The resource and the node for which a change is proposed. */
export interface RemedySubject extends Neighbour {
  readonly cib: Element;
  readonly node: AnyNode;
  /** The resource that was asked about, and all that can affect it. */
  readonly neighbours: readonly Neighbour[];
}

type Edits = readonly CibEdit[] | Pick<ChangePart, "edits"> | Refused;

/** The edits as a list of one proposal. Empty if they are refused or change nothing. */
export function propose(change: Edits, text: string, command?: readonly string[]): Proposal[] {
  if ("refused" in change) return [];
  const edits = "edits" in change ? change.edits : change;
  return edits.length === 0 ? [] : [{ edits, text, ...(command && { command: commandLine(...command) }) }];
}

// Two records about quorum in the replicated log: the rules that are in effect, and the rules that an operator has
// requested. The cluster brings the rules in effect into line with the request, as it brings the voters into line with
// the roster (roster.ts). Of an arbiter, the log knows only that there is one: its address and token stay in the nodes'
// configuration files. See runtime/kernel/quorum/README.md.

import type { Static } from "typebox";
import * as Type from "typebox";
import { Compile } from "typebox/schema";
import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { given } from "../../kernel/objects.ts";
import { type QuorumRules, TIE_MODES } from "../../kernel/quorum/types.ts";
import { recordEdit, recordReader } from "./roster.ts";

export const RULES_PROPERTY = "systole-quorum";
export const REQUEST_PROPERTY = "systole-quorum-request";

/** What an operator chooses from. The unfenced mode has its own property. */
export const quorumModeSchema = Type.Enum([...TIE_MODES, "unfenced"]);

// Both records are open objects: a later release may add members.
export const quorumRulesSchema = Type.Object({
  // How a tie is decided. A change of the mode passes through `changing`, in which no half has quorum.
  mode: Type.Enum([...TIE_MODES, "changing"]),
  waitForAll: Type.Optional(Type.Boolean()),
  expectedVotes: Type.Optional(Type.Integer({ minimum: 1 })),
  acceptLoss: Type.Boolean(),
});

const nodeIds = Type.Array(Type.Integer());

const requestSchema = Type.Object({
  /** Absent while no rules are recorded, because the files disagree. */
  wanted: Type.Optional(quorumRulesSchema),
  /** The unfenced mode ends when the wanted mode is in effect. */
  endsUnfenced: Type.Optional(Type.Literal(true)),
  /** Nodes that have yet to write the result of a command to their files. */
  outdated: nodeIds,
  /** Other nodes whose files had other rules when they were last online. */
  differing: nodeIds,
  /** Nodes that have not been online since this record began. They still count votes by the rules in their files. */
  unreported: nodeIds,
});

export type QuorumMode = Static<typeof quorumModeSchema>;
export type RecordedRules = Static<typeof quorumRulesSchema>;
export type QuorumRequest = Static<typeof requestSchema>;

/** The rules in effect. Until any are recorded, each node counts votes by the rules in its file. */
export const recordedRules = recordReader(RULES_PROPERTY, Compile(quorumRulesSchema));
export const quorumRequestOf = recordReader(REQUEST_PROPERTY, Compile(requestSchema));

export function rulesEdit(rules: QuorumRules): CibEdit {
  return recordEdit(RULES_PROPERTY, rulesOf(rules));
}

export function quorumRequestEdit(request: QuorumRequest): CibEdit {
  return recordEdit(REQUEST_PROPERTY, request);
}

/** Undefined where the value only repeats the default. */
function waitForAllOf({ mode, waitForAll }: QuorumRules): boolean | undefined {
  return waitForAll === false && mode !== "fence" ? undefined : waitForAll;
}

/** The rules alone, in one form for each meaning. */
export function rulesOf(rules: QuorumRules): RecordedRules {
  const { mode, expectedVotes, acceptLoss } = rules;
  return { mode, ...given({ waitForAll: waitForAllOf(rules), expectedVotes }), acceptLoss };
}

export function isSameRules(left: QuorumRules, right: QuorumRules | undefined): boolean {
  return (
    left.mode === right?.mode &&
    left.expectedVotes === right.expectedVotes &&
    left.acceptLoss === right.acceptLoss &&
    waitForAllOf(left) === waitForAllOf(right)
  );
}

/** True from the request for a mode until that is in effect. */
export function isModeChanging(cib: Element): boolean {
  const { wanted, endsUnfenced = false } = quorumRequestOf(cib) ?? {};
  return endsUnfenced || (wanted !== undefined && wanted.mode !== recordedRules(cib)?.mode);
}

/**
 * Removes `expectedVotes` from the rules in effect, for when the voters are reduced to the surviving nodes. The value
 * returns when enough votes are back.
 */
export function withoutExpectedVotes(cib: Element): CibEdit[] {
  const rules = recordedRules(cib);
  return rules?.expectedVotes === undefined ? [] : [rulesEdit({ ...rules, expectedVotes: undefined })];
}

// Changes the voters until they match the roster, and the quorum rules until they match the requested ones. Each step
// is committed before the next begins.
//
// A partition can interrupt a step, so that some nodes have the old state and others the new one. The steps are
// therefore so small that two sides cannot both have quorum, one by each state:
// - The list changes by one vote, like Raft's single-server changes, and the coordinator keeps its majority.
// - A change of the mode passes through `changing`, in which exactly half of the votes is never a quorum. If the mode
//   lets a half win a tie, the voters change in that state too.
// - An arbiter loses its vote before the first step, and gets it back after the last (services/arbiter).
// - In the mode `fence`, a change between two votes and three passes through a joint state. In it, a side needs a
//   majority, and cannot outvote the pair of nodes that may still count by the two-node rule.
//
// docs/internals/roster.md has the argument.

import { childrenNamed, type Element } from "../../kernel/cib/element.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import type { CibEdit, CibPath, QuorumState } from "../../kernel/messages.ts";
import { memoize } from "../../kernel/objects.ts";
import { tieModeOf } from "../../kernel/quorum/effective.ts";
import type { QuorumRules } from "../../kernel/quorum/types.ts";
import { idOf } from "../../model/cib/elements.ts";
import { CRM_CONFIG, configSection } from "../../model/cib/sections.ts";
import { isUnfenced } from "../../model/cib/unfenced-mode.ts";
import { votesOf } from "../../model/node-list.ts";
import { foundingActivations } from "../../model/records/activation.ts";
import { isSameRules, quorumRequestOf, recordedRules, rulesEdit } from "../../model/records/quorum.ts";
import { type Roster, rosterOf } from "../../model/records/roster.ts";
import { type ControllerConfig, type ControllerContext, nodeName, type WantedVoters } from "./effects.ts";

/** The cluster property with ids and votes: `1:1 2:1 3:1`. */
export const VOTERS = "systole-voters";
/** The cluster property with the register of the arbiter that has a vote. */
export const ARBITER = "systole-arbiter";
/** The cluster property with the ids of a two-node pair, during the joint state: `1 2`. */
const PAIR = "systole-pair";
/** The property set for all three. */
const SET = "systole-cluster";
const ENTRY = /^([1-9]\d{0,9}):(\d{1,5})$/;

export type Votes = ReadonlyMap<NodeId, number>;

/** Parses the value of `systole-voters`. Undefined if it is malformed. */
export function parseVoters(text: string): Votes | undefined {
  const votes = new Map<NodeId, number>();
  for (const entry of text.trim().split(/\s+/)) {
    const match = ENTRY.exec(entry);
    if (match === null) return undefined;
    votes.set(Number(match[1]), Number(match[2]));
  }
  return votes;
}

/** The value of `systole-voters`. It omits nodes without a vote. */
export function formatVoters(votes: Votes): string {
  const entries = [...votes].filter(([, count]) => count > 0).sort(([a], [b]) => a - b);
  return entries.map(([id, count]) => `${id}:${count}`).join(" ");
}

interface Voting {
  readonly voters: string | undefined;
  readonly votes: Votes | undefined;
  readonly arbiter: string | undefined;
  readonly pair: string | undefined;
}

/** Cached per <crm_config>, because it is read in every step. */
const votingIn = memoize((config: Element): Voting => {
  const [voters, arbiter, pair] = [VOTERS, ARBITER, PAIR].map((name) => readPair(config, name)?.value);
  return { voters, votes: voters === undefined ? undefined : parseVoters(voters), arbiter, pair };
});

function votingOf(cib: Element): Voting | undefined {
  const config = configSection(cib, "crm_config");
  return config && votingIn(config);
}

function readPair(config: Element, name: string): { readonly path: CibPath; readonly value: string } | undefined {
  for (const set of childrenNamed(config, "cluster_property_set")) {
    for (const pair of set.children) {
      const { id = "", value } = pair.attributes;
      if (pair.attributes["name"] !== name || value === undefined) continue;
      return { path: [...CRM_CONFIG, { name: set.name, id: idOf(set) }, { name: pair.name, id }], value };
    }
  }
  return undefined;
}

export function votersText(cib: Element): string | undefined {
  return votingOf(cib)?.voters;
}

/** The register of the arbiter that has a vote, if any. */
export function committedArbiter(cib: Element): string | undefined {
  const text = votingOf(cib)?.arbiter;
  return text === "" ? undefined : text;
}

/** The nodes that may still count by the two-node rule; undefined outside the joint state. */
export function committedPair(cib: Element): NodeId[] | undefined {
  return votingOf(cib)?.pair?.split(" ").map(Number);
}

/** Grants the arbiter's vote, or revokes it if `register` is undefined. */
export function arbiterEdit(cib: Element, register: string | undefined): CibEdit | undefined {
  if (register !== undefined) return propertyEdit(ARBITER, "arbiter", register);
  const config = configSection(cib, "crm_config");
  const present = config === undefined ? undefined : readPair(config, ARBITER);
  return present === undefined ? undefined : { edit: "delete", path: present.path };
}

/** The votes by the CIB. Undefined if it has no valid list; the configuration files count then. */
export function committedVoters(cib: Element): Votes | undefined {
  return votingOf(cib)?.votes;
}

/** The number of single votes by which two lists differ. */
export function votesBetween(one: Votes, other: Votes): number {
  let between = 0;
  for (const id of new Set([...one.keys(), ...other.keys()])) {
    between += Math.abs((one.get(id) ?? 0) - (other.get(id) ?? 0));
  }
  return between;
}

/**
 * The list one vote closer to `wanted`, if such a step is safe: only present nodes gain a vote, they keep a majority,
 * and the total stays within the expected votes.
 */
export function nextVoters(
  committed: Votes,
  wanted: Votes,
  present: readonly NodeId[],
  expectedVotes: number | undefined,
): Votes | undefined {
  const ids = [...new Set([...committed.keys(), ...wanted.keys()])].sort((a, b) => a - b);
  for (const id of ids) {
    const now = committed.get(id) ?? 0;
    const then = wanted.get(id) ?? 0;
    if (now === then || (then > now && !present.includes(id))) continue;
    const next = new Map(committed).set(id, now + Math.sign(then - now));
    if (hasMajority(next, present, expectedVotes) && totalVotes(next) <= (expectedVotes ?? Infinity)) return next;
  }
  return undefined;
}

export function totalVotes(votes: Votes, ids: Iterable<NodeId> = votes.keys()): number {
  return [...ids].reduce((sum, id) => sum + (votes.get(id) ?? 0), 0);
}

/** Whether these nodes have more than half of the votes, and of the expected votes. An arbiter does not count. */
export function hasMajority(votes: Votes, ids: readonly NodeId[], expectedVotes = 0): boolean {
  return totalVotes(votes, ids) * 2 > Math.max(totalVotes(votes), expectedVotes);
}

export function votesIn({ nodes }: Roster): Votes {
  return new Map(nodes.map((node) => [node.id, votesOf(node)]));
}

export interface VotingStep {
  readonly edits: readonly CibEdit[];
  /** The new list, if it changes. */
  readonly votes?: Votes | undefined;
}

/** The next step of a primary view of these members, once no arbiter has a vote. */
export function nextStep(cib: Element, file: WantedVoters, present: readonly NodeId[]): VotingStep | undefined {
  const roster = rosterOf(cib);
  const wanted = roster === undefined ? file.votes : votesIn(roster);
  const committed = committedVoters(cib);
  if (committed === undefined) return { edits: [votersEdit(wanted), ...foundingActivations(cib)] };

  const rules = recordedRules(cib);
  const mode = tieModeOf({ mode: (rules ?? file).mode, unfenced: isUnfenced(cib) });
  const pair = votingOf(cib)?.pair;
  const next = nextVoters(committed, wanted, present, file.expectedVotes(cib));
  const step = stepTowards(committed, next, pair, mode === "fence");

  // With voters n1 to n4, n1 and n2 can win a tie. Once n1 is removed, n3 and n4 are a majority. So that both sides
  // cannot act, a mode that breaks ties is suspended first.
  const hasOneVote = [committed, step.votes].some((votes) => votes !== undefined && totalVotes(votes) === 1);
  if (rules !== undefined && step.votes !== undefined && (mode === "lowest-id" || (mode === "fence" && hasOneVote))) {
    if (hasMajority(committed, present)) return { edits: [rulesEdit({ ...rules, mode: "changing" })] };
    // These members have only won a tie, and would lose their quorum in `changing`. So they keep the mode, and take
    // away only the vote of a removed node, which can join no side again.
    if ([...wanted.keys()].some((id) => step.votes?.get(id) !== committed.get(id))) return undefined;
  }

  const edits = step.pair === pair ? [] : [propertyEdit(PAIR, "pair", step.pair)];
  if (step.votes !== undefined) edits.push(votersEdit(step.votes));
  if (edits.length > 0) return { edits, votes: step.votes };

  // No step of the voters is possible or left, so the rules may change.
  const request = quorumRequestOf(cib)?.wanted;
  const changed = rules && request && nextRules(rules, request, committed, present);
  return changed && { edits: [rulesEdit(changed)] };
}

/**
 * The next quorum rules on the way to `wanted`. Only a majority changes the rules, so that every half has a member
 * which is at most one step behind. `acceptLoss` waives that.
 *
 * A new mode is reached by way of `changing`. The wanted expected votes are left out as long as these members would
 * lose their quorum by them, or, without `acceptLoss`, as long as they are fewer than the voters have.
 */
function nextRules(rules: QuorumRules, wanted: QuorumRules, votes: Votes, present: readonly NodeId[]) {
  const { expectedVotes = totalVotes(votes), acceptLoss } = wanted;
  if (!acceptLoss && !hasMajority(votes, present)) return undefined;
  if (rules.mode !== wanted.mode && rules.mode !== "changing") return { ...rules, mode: "changing" } as const;

  const keepsQuorum = expectedVotes <= totalVotes(votes) || hasMajority(votes, present, expectedVotes);
  const fits = keepsQuorum && (acceptLoss || expectedVotes >= totalVotes(votes));
  const next = fits ? wanted : { ...wanted, expectedVotes: undefined };
  return isSameRules(next, rules) || isSameRules(wanted, rules) ? undefined : next;
}

/** On the coordinator of a primary view: takes the next step once the previous one is committed. */
export function reconcileVoters(
  config: ControllerConfig,
  committedCib: Element,
  quorumState: QuorumState,
  context: ControllerContext,
): void {
  const { working } = context.writer;
  const stateOf = (cib: Element) => JSON.stringify([votingOf(cib), recordedRules(cib)]);
  if (config.voters === undefined || committedArbiter(working) !== undefined) return;

  const present = quorumState.view.members.map((member) => member.id);
  const step = nextStep(working, config.voters, present);
  if (step === undefined || stateOf(working) !== stateOf(committedCib)) return;
  // A step depends on the members, so it must not be repeated in the next view.
  context.writer.writeForView(step.edits, undefined);

  if (step.votes === undefined) return;
  const changed = [...step.votes].filter(([id, votes]) => votes !== (committedVoters(committedCib)?.get(id) ?? 0));
  const phrases = changed.map(([id, votes]) => `${nodeName(config, id)} has ${votes === 0 ? "no vote" : `${votes}`}`);
  const text = `the votes change to match the nodes' configuration, one at a time: ${phrases.join(", ")} from now on`;
  context.report({ kind: "view", code: "voters", text, severity: "info" });
}

/**
 * Inserts the joint state into a change of the voters. Returns the next list, if it may follow at once, and the value
 * of `systole-pair` to commit with it. `twoNode`: the mode is `fence`.
 */
export function stepTowards(
  committed: Votes,
  next: Votes | undefined,
  pair: string | undefined,
  twoNode: boolean,
): { readonly votes: Votes | undefined; readonly pair: string | undefined } {
  // The pair of the present list and of the next one, if that list has exactly two votes.
  const [presentPair, nextPair] = [committed, next].map((votes) => {
    const ids = [...(votes ?? [])].flatMap(([id, count]) => Array.from({ length: count }, () => id));
    return twoNode && ids.length === 2 ? ids.sort((a, b) => a - b).join(" ") : undefined;
  });

  // From three votes to two: first name the pair, then take the vote away.
  if (nextPair !== undefined && totalVotes(committed) > 2)
    return pair === nextPair ? { votes: next, pair: undefined } : { votes: undefined, pair: nextPair };
  // End a joint state before any further step. From two votes to three, the pair is committed with the new vote.
  if (pair !== undefined || next === undefined) return { votes: undefined, pair: undefined };
  return { votes: next, pair: presentPair };
}

/** `suffix` ends the id of the pair. An undefined value deletes it. */
function propertyEdit(name: string, suffix: string, value: string | undefined): CibEdit {
  const path = [...CRM_CONFIG, { name: "cluster_property_set", id: SET }, { name: "nvpair", id: `${SET}-${suffix}` }];
  return value === undefined ? { edit: "delete", path } : { edit: "set", path, attributes: { name, value } };
}

function votersEdit(votes: Votes): CibEdit {
  return propertyEdit(VOTERS, "voters", formatVoters(votes));
}

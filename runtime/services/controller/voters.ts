// Reconfigures the voter list through the log, one vote at a time, like Raft's single-server changes.
//
// Configuration files cannot change on all nodes at once, and lists that differ by more than one vote allow two
// disjoint majorities. So the list in the CIB counts, and the coordinator of a primary view moves it towards the
// configured one in steps that keep its own majority. The arbiter's vote is a separate entry, granted when the list is
// settled and revoked before it changes (services/arbiter).
//
// With two_node, one of two votes is a quorum, and need not overlap a majority of three. So the list passes through a
// joint state on its way from two votes and back: it needs a majority, and still cannot outvote a node of the pair.
// docs/internals/roster.md has the argument.

import { childrenNamed, type Element } from "../../kernel/cib/element.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import type { CibEdit, CibPath, QuorumState } from "../../kernel/messages.ts";
import { memoize } from "../../kernel/objects.ts";
import { idOf } from "../../model/cib/elements.ts";
import { CRM_CONFIG, configSection } from "../../model/cib/sections.ts";
import { isUnfenced } from "../../model/cib/unfenced-mode.ts";
import { foundingActivations } from "../../model/records/activation.ts";
import { type ControllerConfig, type ControllerContext, nodeName } from "./effects.ts";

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

/** Undefined if malformed. */
export function parseVoters(text: string): Votes | undefined {
  const votes = new Map<NodeId, number>();
  for (const entry of text.trim().split(/\s+/)) {
    const match = ENTRY.exec(entry);
    if (match === null) return undefined;
    votes.set(Number(match[1]), Number(match[2]));
  }
  return votes;
}

/** Omits nodes without a vote. */
export function formatVoters(votes: Votes): string {
  const entries = [...votes].filter(([, count]) => count > 0).sort(([a], [b]) => a - b);
  return entries.map(([id, count]) => `${id}:${count}`).join(" ");
}

interface Texts {
  readonly voters: string | undefined;
  readonly arbiter: string | undefined;
  readonly pair: string | undefined;
}

/** Cached per <crm_config>, because it is read in every step. */
const textsIn = memoize((config: Element): Texts => {
  const [voters, arbiter, pair] = [VOTERS, ARBITER, PAIR].map((name) => readPair(config, name)?.value);
  return { voters, arbiter, pair };
});

function textsOf(cib: Element): Texts | undefined {
  const config = configSection(cib, "crm_config");
  return config && textsIn(config);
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
  return textsOf(cib)?.voters;
}

/** The register of the arbiter that has a vote, if any. */
export function committedArbiter(cib: Element): string | undefined {
  const text = textsOf(cib)?.arbiter;
  return text === "" ? undefined : text;
}

/** The nodes that may still count by the two-node rule; undefined outside the joint state. */
export function committedPair(cib: Element): NodeId[] | undefined {
  return textsOf(cib)?.pair?.split(" ").map(Number);
}

/** Grants the arbiter's vote, or revokes it if `register` is undefined. */
export function arbiterEdit(cib: Element, register: string | undefined): CibEdit | undefined {
  if (register !== undefined) return propertyEdit(ARBITER, "arbiter", register);
  const config = configSection(cib, "crm_config");
  const present = config === undefined ? undefined : readPair(config, ARBITER);
  return present === undefined ? undefined : { edit: "delete", path: present.path };
}

/** Undefined if the CIB has no valid list; the configuration files count then. */
export function committedVoters(cib: Element): Votes | undefined {
  const text = votersText(cib);
  return text === undefined ? undefined : parseVoters(text);
}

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

/** The arbiter's vote does not count. */
export function hasMajority(votes: Votes, ids: readonly NodeId[], expectedVotes = 0): boolean {
  return totalVotes(votes, ids) * 2 > Math.max(totalVotes(votes), expectedVotes);
}

/** On the coordinator of a primary view: takes the next step once the previous one is committed. */
export function reconcileVoters(
  config: ControllerConfig,
  committedCib: Element,
  quorumState: QuorumState,
  context: ControllerContext,
): void {
  const wanted = config.voters;
  if (committedArbiter(committedCib) !== undefined || committedArbiter(context.writer.working) !== undefined) return;
  // Wait for the previous step to commit.
  if (wanted === undefined || votersText(context.writer.working) !== votersText(committedCib)) return;
  if (textsOf(context.writer.working)?.pair !== textsOf(committedCib)?.pair) return;

  const committed = committedVoters(committedCib);
  if (committed === undefined) {
    context.writer.write([votersEdit(wanted.votes), ...foundingActivations(context.writer.working)]);
    return;
  }

  const pair = textsOf(committedCib)?.pair;
  if (pair === undefined && votesBetween(committed, wanted.votes) === 0) return;
  const present = quorumState.view.members.map((member) => member.id);
  const next = nextVoters(committed, wanted.votes, present, wanted.expectedVotes(committedCib));
  const step = stepTowards(committed, next, pair, wanted.twoNode === true || isUnfenced(committedCib));

  const edits = step.pair === pair ? [] : [propertyEdit(PAIR, "pair", step.pair)];
  if (step.votes !== undefined) edits.push(votersEdit(step.votes));
  if (edits.length > 0) context.writer.write(edits);

  if (step.votes === undefined) return;
  const changed = [...step.votes].filter(([id, votes]) => votes !== (committed.get(id) ?? 0));
  const phrases = changed.map(([id, votes]) => `${nodeName(config, id)} has ${votes === 0 ? "no vote" : `${votes}`}`);
  const text = `the votes change to match the nodes' configuration, one at a time: ${phrases.join(", ")} from now on`;
  context.report({ kind: "view", code: "voters", text, severity: "info" });
}

/** The next list, if it may follow at once, and the pair to commit with it. */
export function stepTowards(
  committed: Votes,
  next: Votes | undefined,
  pair: string | undefined,
  twoNode: boolean,
): { readonly votes: Votes | undefined; readonly pair: string | undefined } {
  const [leaves, reaches] = [committed, next].map((votes) => {
    const ids = [...(votes ?? [])].flatMap(([id, count]) => Array.from({ length: count }, () => id));
    return twoNode && ids.length === 2 ? ids.sort((a, b) => a - b).join(" ") : undefined;
  });

  if (reaches !== undefined && totalVotes(committed) > 2)
    return pair === reaches ? { votes: next, pair: undefined } : { votes: undefined, pair: reaches };
  if (pair !== undefined || next === undefined) return { votes: undefined, pair: undefined };
  return { votes: next, pair: leaves };
}

/** `suffix` ends the id of the pair. An undefined value deletes it. */
function propertyEdit(name: string, suffix: string, value: string | undefined): CibEdit {
  const path = [...CRM_CONFIG, { name: "cluster_property_set", id: SET }, { name: "nvpair", id: `${SET}-${suffix}` }];
  return value === undefined ? { edit: "delete", path } : { edit: "set", path, attributes: { name, value } };
}

function votersEdit(votes: Votes): CibEdit {
  return propertyEdit(VOTERS, "voters", formatVoters(votes));
}

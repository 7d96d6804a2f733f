// The choice of the promoted instances of a clone or bundle, once all its instances have their nodes.

import { flatMap } from "../../../kernel/objects.ts";
import type { Pool } from "../../../model/cib/pools.ts";
import { addScores, INFINITY } from "../../../model/values/score.ts";
import { isFrozenPartition } from "../observe/queries.ts";
import type { Instance, Node, Service } from "../observe/state.ts";
import { type Board, bondsAt, nodeOf, sheetFor, turnOf } from "./board.ts";
import { concernsPromotion, isUnpaired } from "./bond-roles.ts";
import { bondTerm, primaryNodes } from "./colocation.ts";
import { holdOn } from "./holds.ts";
import { ranked } from "./lists.ts";
import { influencesOn, rankAhead } from "./look-ahead.ts";
import type { Source, Term } from "./placement.ts";
import { promotionScoreOf } from "./promotion-score.ts";
import { coreOf, isPromoted, leadOf, leadsOf } from "./rows.ts";
import { ban, scoreOn, sheetOf, sumOn, termOf, termOn, totalOn } from "./terms.ts";

/** A row that has a node. */
interface Candidate {
  readonly lead: Instance;
  readonly members: readonly Instance[];
  /** Where constraints see it; for a bundle, the container's node. */
  readonly host: Node;
  /** What decides whether it may be promoted. */
  readonly terms: readonly Term[];
  /** The sum of `terms`. A negative one rules the promotion out. */
  readonly fitness: number;
  /** Its agent has given it a promotion score that is not negative. */
  readonly isOffered: boolean;
}

/** Ranks the rows that have a node, and gives the best the promoted role, within promoted-max and promoted-node-max. */
export function promote(board: Board, service: Service, { promotedMax, promotedPerNode }: Pool): void {
  const placed = leadsOf(service.rows)
    .map((lead) => candidateOf(board, lead))
    .filter((candidate) => candidate !== undefined);
  const candidates = placed.some(({ isOffered }) => isOffered) ? placed.map(withoutPrematureMove) : placed;
  const contest = contestOf(board, service, candidates);
  const scoreOf = ({ fitness, host }: Candidate) => (fitness < 0 ? fitness : totalOn(contest, host));
  // The first term is the sum of the fitnesses. The others are the preferences of the dependents.
  const shared = contest.terms.slice(1);

  const heldDemotion = ({ members }: Candidate) =>
    members.map((member) => holdOn(board.holds, member, "demote")).find(Boolean);
  const keepsRole = (candidate: Candidate) =>
    candidate.members.some(isPromoted) &&
    (heldDemotion(candidate) !== undefined || candidate.members.some(({ frozen }) => frozen !== undefined));

  const counts = new Map<Node, number>();
  // A group is no candidate without its first member, but a frozen one behind that may still be promoted.
  const partial = service.rows.filter((row) => nodeOf(board, leadOf(row)) === undefined);
  let promoted = partial.filter((row) => row.instances.some((member) => member.frozen && isPromoted(member))).length;

  const verdictOn = (candidate: Candidate): Source => {
    const { lead, members, host } = candidate;
    if (members.some(({ frozen }) => frozen !== undefined)) return { kind: "frozen", instance: lead };
    const step = heldDemotion(candidate);
    if (step !== undefined) return { kind: "blocked", step };
    if (scoreOf(candidate) < 0) return { kind: "no-node" };
    if (promoted >= promotedMax) return { kind: "promoted-max", service };
    if ((counts.get(host) ?? 0) >= promotedPerNode) return { kind: "promoted-per-node-limit", service };
    return { kind: "best-score" };
  };

  const meritsOf = (candidate: Candidate) => [
    // A primary that cannot be demoted takes its place first.
    Number(keepsRole(candidate)),
    // Without quorum, no other could take its place.
    Number(isFrozenPartition(board.cluster) && candidate.members.some(isPromoted)),
    scoreOf(candidate),
    Number(candidate.members.some(isPromoted)),
    // A copy in a guest that is fenced has to start again.
    Number(candidate.lead.active.some(({ node }) => !board.cluster.distrusted.has(node))),
    candidate.fitness,
    -turnOf(board, candidate.lead),
  ];

  for (const candidate of ranked(candidates, meritsOf)) {
    const { members, host } = candidate;
    const why = verdictOn(candidate);
    const isChosen = why.kind === "best-score" || keepsRole(candidate);
    if (isChosen) {
      promoted += 1;
      counts.set(host, (counts.get(host) ?? 0) + 1);
    }

    const promotion = { terms: [...candidate.terms, ...shared], score: scoreOf(candidate), why };
    for (const member of members) {
      const assignment = board.assignments.get(member);
      if (assignment?.node === undefined) continue;
      const qualifies = scoreOf(candidate) >= 0 || isPromoted(member);
      const role = isChosen && qualifies && member.frozen === undefined ? "Promoted" : assignment.role;
      const { node, terms, scores } = assignment;
      board.assignments.set(member, { node, role, terms, scores, why: assignment.why, promotion });
    }
  }
}

function candidateOf(board: Board, lead: Instance): Candidate | undefined {
  const members = coreOf(lead.row);
  const first = members[0];
  const host = nodeOf(board, lead);
  const node = nodeOf(board, first);
  if (first === undefined || host === undefined || node === undefined) return undefined;

  const { nodes } = board.cluster;
  const score = promotionScoreOf(board, lead, node);
  const kind = score === undefined ? "no-promotion-score" : "promotion-score";
  const terms = [
    termOn({ kind, instance: first }, host, score ?? -1),
    ...fixedPromotionTerms(board, lead, host, node),
    ...members.flatMap((member) => obstacleTo(board, member) ?? []).map((why) => ban(nodes, why)),
    ...bondTerms(board, lead),
  ];
  return { lead, members, host, terms, fitness: sumOn(terms, host), isOffered: (score ?? -1) >= 0 };
}

/**
 * Drops the location that `resource move` has made, if the candidate qualifies only through it. That location stays in
 * force while its node is away, and on the node's return it would promote a replica that has not caught up.
 */
function withoutPrematureMove(candidate: Candidate): Candidate {
  if (candidate.isOffered || candidate.fitness < 0 || candidate.members.some(isPromoted)) return candidate;

  const isMove = ({ why }: Term) => why.kind === "location" && why.location.origin.constraint.startsWith("cli-prefer-");
  const terms = candidate.terms.filter((term) => !isMove(term));
  const fitness = sumOn(terms, candidate.host);
  return fitness < 0 ? { ...candidate, terms, fitness } : candidate;
}

/**
 * The row's fixed terms for the promoted role, as scores on `host`. For a replica, `host` runs the container and `node`
 * is the guest node: a preference must name the guest, but a ban may name either.
 */
function fixedPromotionTerms({ fixed }: Board, lead: Instance, host: Node, node: Node): Term[] {
  return (fixed.promotionTerms.get(lead) ?? []).map((term) => {
    const isBarred = scoreOn(term, host) <= -INFINITY;
    return termOn(term.why, host, isBarred ? -INFINITY : scoreOn(term, node));
  });
}

/**
 * What forbids the promotion of a member: it has no node, its target-role is Unpromoted, or its promotion has failed.
 */
function obstacleTo(board: Board, instance: Instance): Source | undefined {
  if (nodeOf(board, instance) === undefined) return { kind: "member-stopped", instance };
  if (instance.primitive.settings.roleLimit === "Unpromoted") return { kind: "target-role", instance };
  const fact = instance.facts.find(({ failed }) => failed?.failure.operation === "promote");
  return fact && { kind: "recovery", instance, fact };
}

/**
 * The terms of the colocations that name a role of this clone. One for the promoted role adds its score beside its
 * primary, and if it is +INFINITY, bans the promotion elsewhere. If any copy of the primary will do (`isUnpaired`), it
 * only bans. One for the unpromoted role counts with the opposite sign.
 */
function bondTerms(board: Board, lead: Instance): Term[] {
  return flatMap(bondsAt(board.bonds.byDependent, lead).filter(concernsPromotion), (bond) => {
    const primaries = primaryNodes(board, bond);
    if (primaries === undefined) return [];

    const score = bond.dependentRole === "Promoted" ? bond.score : -bond.score;
    const apart = bond.dependentRole === "Promoted" && score >= INFINITY ? -INFINITY : 0;
    return [bondTerm(board, bond, primaries, [isUnpaired(bond) ? 0 : score, apart])];
  });
}

/** Ranks the nodes: the fitness of their candidates, and the preferences of what depends on the promoted role. */
function contestOf(board: Board, service: Service, candidates: readonly Candidate[]) {
  const { nodes } = board.cluster;
  // A bundle's locations place its containers, and have no say in promotion.
  const pool = service.definition.kind === "bundle" ? sheetOf(nodes, []) : sheetFor(board, service);

  const totals = new Map<Node, number>();
  for (const { host, fitness } of candidates.filter(({ fitness }) => fitness >= 0)) {
    totals.set(host, addScores(totals.get(host) ?? Math.max(0, totalOn(pool, host)), fitness));
  }

  const contest = sheetOf(nodes, [termOf(nodes, { kind: "best-score" }, (node) => totals.get(node) ?? -INFINITY)]);
  for (const bond of influencesOn(board, service)) {
    if (bond.primaryRole === "Promoted") rankAhead(board, contest, bond);
  }
  return contest;
}

// Selects, from an assignment's terms, the reasons why an instance is on one node, not on another, or nowhere.

import { flatMap } from "../../../../kernel/objects.ts";
import { addScores, formatScore, INFINITY } from "../../../../model/values/score.ts";
import { containerOf, isHalted } from "../../observe/queries.ts";
import type { Instance, Node } from "../../observe/state.ts";
import type { Assignment, Source, Term } from "../../place/placement.ts";
import { scoreOn } from "../../place/terms.ts";
import type { Reason } from "../../result.ts";
import { assignmentOf, type Decisions } from "../decisions.ts";
import { cause } from "./cause.ts";
import { on, phrase, phraseOf, worded } from "./phrase.ts";
import { frozenReasons } from "./settings.ts";
import { NO_NODE, type Question, sourceReason, TIE_BREAKS, termReason } from "./sources.ts";

/** The causes that nothing about the instance can change come first: a node's kind, then its state. */
const PLAINEST: readonly Source["kind"][] = ["members-only", "bundle-node", "unavailable"];

function isAttraction(source: Source): boolean {
  return source.kind === "colocation" ? source.colocation.score > 0 : source.kind === "group" || source.kind === "host";
}

/** The term that excludes a node; undefined if the instance may run there. */
function excludingTerm(assignment: Assignment, node: Node): Term | undefined {
  if (scoreOn(assignment, node) >= 0) return undefined;

  const against = assignment.terms.filter((term) => scoreOn(term, node) < 0);
  const worst = Math.min(...against.map((term) => scoreOn(term, node)));
  const [plainest] = flatMap(PLAINEST, (kind) => against.filter(({ why }) => why.kind === kind));
  return plainest ?? against.find((term) => scoreOn(term, node) === worst);
}

/** Why the instance may not run on the node. Undefined if it may. */
export function whyExcluded(question: Question): Reason | undefined {
  const term = excludingTerm(assignmentOf(question.decisions, question.instance), question.node);
  return term && termReason(question, term);
}

/** Why a node was not chosen. */
export function whyNotHere(question: Question): Reason {
  const { decisions, instance, node } = question;
  const excluded = whyExcluded(question);
  if (excluded !== undefined) return excluded;

  const assignment = assignmentOf(decisions, instance);
  const { node: chosen, why } = assignment;
  if (why.kind === "frozen") return frozenReasons(decisions.cluster, instance)[0] ?? NO_NODE;
  if (chosen === undefined || why.kind === "rest") return whyNowhere(decisions, instance)[0] ?? NO_NODE;

  const best = scoreOn(assignment, chosen);
  const score = scoreOn(assignment, node);
  if (best > score) {
    const text = `${chosen.name} has a better score (${formatScore(best)} against ${formatScore(score)})`;
    return cause("lower-score", text, { node, score });
  }
  if (why.kind !== "tie") return cause("other-node", `${chosen.name} was taken first`, { node });
  const { code, text } = TIE_BREAKS[why.rule](chosen);
  return cause(code, `the scores are equal, but ${text}`, { node });
}

/** Why the instance has no node. There is at least one reason. */
export function whyNowhere(decisions: Decisions, instance: Instance): Reason[] {
  const { nodes } = decisions.cluster;
  const { why } = assignmentOf(decisions, instance);
  const [anyNode] = nodes;
  if (anyNode === undefined) return [NO_NODE];
  if (isHalted(decisions.cluster)) return frozenReasons(decisions.cluster, instance);
  if (why.kind !== "no-node") return [sourceReason({ decisions, instance, node: anyNode }, why)];

  const reasons = distinct(nodes.flatMap((node) => whyExcluded({ decisions, instance, node }) ?? []));
  return reasons.length > 0 ? reasons : [NO_NODE];
}

/** Why the instance has `question.node`, its chosen node. There is at least one reason. */
export function whyHere(question: Question): Reason[] {
  const { decisions, instance, node } = question;
  const assignment = assignmentOf(decisions, instance);
  const { terms, why } = assignment;
  if (why.kind === "frozen" || why.kind === "rest") return [sourceReason(question, why)];

  // A mandatory attachment shows in the other nodes' scores, not in the chosen node's.
  const others = decisions.cluster.nodes.filter((other) => other !== node);
  const binds = (term: Term) => isAttraction(term.why) && others.some((other) => scoreOn(term, other) <= -INFINITY);
  const reasons = terms
    .filter((term) => scoreOn(term, node) > 0 || binds(term))
    .map((term) => termReason(question, term));

  const isBound = reasons.some(({ code }) => code === "colocation" || code === "member" || code === "bundle");
  const promotion = whyPromoted(question);
  if (promotion !== undefined) reasons.push(promotion);
  if (why.kind === "tie") reasons.push(sourceReason(question, why));
  if (!isBound && others.every((other) => scoreOn(assignment, other) < 0)) {
    const text = others.length === 0 ? "there is no other node" : "no other node may run it now";
    reasons.push(cause("only-node", text, { node }));
  }
  if (reasons.length > 0) return distinct(reasons);

  const { id, pool } = instance.service;
  if (pool === undefined) return [sourceReason(question, why)];
  return [cause("clone", phrase`${id} is to have an instance ${on(node)}`, { node })];
}

/** Why an instance is or is not promoted on its node; undefined if it is not promotable. */
export function whyPromoted(question: Question): Reason | undefined {
  const { decisions, instance } = question;
  const { promotion, role, why: decision } = assignmentOf(decisions, instance);
  if (promotion === undefined) return undefined;
  if (decision.kind === "rest") return sourceReason(question, decision);

  // For a bundle's content, the promotion terms are on the node of its container.
  const container = containerOf(instance.row);
  const node = (container && assignmentOf(decisions, container).node) ?? question.node;
  const reasonsOf = (terms: readonly Term[]) => terms.map((term) => termReason({ decisions, instance, node }, term));
  const { terms, score, why } = promotion;
  const about = { resource: instance.service.id, score };

  if (role === "Promoted") {
    const because = reasonsOf(terms.filter((term) => scoreOn(term, node) > 0 && term.why.kind !== "promotion-score"));
    const text = `it has one of the best promotion scores of ${about.resource} (${formatScore(score)})`;
    return cause("promotion", text, { ...about, because: because.length === 0 ? undefined : because });
  }
  if (why.kind !== "no-node") return sourceReason({ decisions, instance, node }, why);

  const against = reasonsOf(terms.filter((term) => scoreOn(term, node) < 0));
  const obstacles = against.filter(({ code }) => code !== "no-promotion-score");
  const plain = obstacles.length === 0 ? against[0] : obstacles.find(({ code }) => code === "target-role");
  if (plain !== undefined) return plain;

  const forbidden = { code: "promotion-forbidden", resource: about.resource, node: node.name };
  const refusal = obstacles.find(({ code }) => code === "promotion-score");
  if (refusal !== undefined)
    return worded({ ...refusal, ...forbidden }, phrase`it may not be promoted: ${phraseOf(refusal)}`);
  return { ...forbidden, text: `it is not to be promoted on ${node.name}`, because: obstacles };
}

/** Why an instance leaves `question.node` for another. */
export function whyMoved(question: Question, target: Node): Reason {
  const { decisions, instance, node: source } = question;
  const excluded = whyExcluded(question);
  if (excluded !== undefined) return excluded;

  const assignment = assignmentOf(decisions, instance);
  if (assignment.why.kind === "rest") return sourceReason(question, assignment.why);

  const gain = (term: Term) => scoreOn(term, target) - scoreOn(term, source);
  const [strongest] = assignment.terms.filter((term) => gain(term) > 0).sort((left, right) => gain(right) - gain(left));
  if (strongest !== undefined)
    return termReason({ ...question, node: scoreOn(strongest, target) > 0 ? target : source }, strongest);

  const hold = `nothing holds it on ${source.name} (resource-stickiness ${instance.primitive.settings.stickiness})`;
  return cause("equal-node", `${target.name} is equally suitable, and ${hold}`, { node: target });
}

/** Why an instance stops on `question.node`, and runs nowhere else. */
export function whyStopped(question: Question): Reason {
  const { decisions, instance } = question;
  const { terms, why } = assignmentOf(decisions, instance);
  const [first = NO_NODE, ...more] = whyNowhere(decisions, instance);
  if (why.kind !== "no-node" || more.length === 0) return first;

  const everywhere = terms.find((term) => decisions.cluster.nodes.every((node) => scoreOn(term, node) <= -INFINITY));
  if (everywhere !== undefined) return termReason(question, everywhere);

  const here = whyExcluded(question) ?? first;
  const because = [first, ...more].filter(({ text }) => text !== here.text);
  return { ...here, text: `${here.text}, and no other node may run it`, because };
}

/** The terms that count on a node, each with the score after it. */
export function scoreSteps(question: Question) {
  const { decisions, instance, node } = question;
  let score = 0;
  return assignmentOf(decisions, instance).terms.flatMap((term) => {
    const change = scoreOn(term, node);
    const before = score;
    score = addScores(score, change);
    return score === before ? [] : { change, score, reason: termReason(question, term) };
  });
}

function distinct(reasons: readonly Reason[]): Reason[] {
  return [...new Map(reasons.map((reason) => [reason.text, reason])).values()];
}

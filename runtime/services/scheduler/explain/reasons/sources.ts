// Words the source of a score term or of a placement decision.

import { given } from "../../../../kernel/objects.ts";
import { formatRoughDuration, millisecondsToSeconds } from "../../../../model/values/duration.ts";
import { formatScore, INFINITY } from "../../../../model/values/score.ts";
import type { Cluster } from "../../compile/cluster.ts";
import type { Fact, Instance, Node, Service } from "../../observe/state.ts";
import type { Source, Term, TieRule } from "../../place/placement.ts";
import type { Reason } from "../../result.ts";
import { assignmentOf, type Decisions } from "../decisions.ts";
import { metaOrigin, nodeAttributeElement, withElement } from "./elements.ts";
import { failCountReason, failureReason } from "./failures.ts";
import { healthReason, unavailableReason } from "./nodes.ts";
import { attachmentReason, dependentReason, locationReason, ticketReason } from "./relations.ts";
import {
  frozenReasons,
  metaReason,
  multipleActiveReason,
  noQuorumReason,
  propertyReason,
  removedReason,
} from "./settings.ts";

/** The instance whose placement is explained, and the node in question. */
export interface Question {
  readonly decisions: Decisions;
  readonly instance: Instance;
  readonly node: Node;
}

export function scoreOn({ scores }: Pick<Term, "scores">, node: Node): number {
  return scores[node.index] ?? 0;
}

export function termReason(question: Question, term: Term): Reason {
  return sourceReason(question, term.why, scoreOn(term, question.node));
}

/** `score` is what the source adds on the node. */
export function sourceReason(question: Question, source: Source, score = 0): Reason {
  const { decisions, node } = question;
  const { cluster } = decisions;
  switch (source.kind) {
    case "location":
      return locationReason(cluster, source.location, node);
    case "colocation":
    case "group":
    case "host":
      return attachmentReason(decisions, source);
    case "dependent":
      return (
        bannedDependent(question, source.dependent, score) ??
        dependentReason(source.dependent, source.attachment, node, score)
      );
    case "ticket":
      return ticketReason(source.dependency);
    case "unavailable":
      return unavailableReason(cluster, node, source.state);
    case "health":
      return healthReason(cluster, node, score);
    case "failures":
      return failCountReason(cluster, source.instance, source.fact);
    case "excluding-failure":
    case "recovery":
      return exclusionReason(source.fact, node);
    case "shutdown-lock":
      return lockReason(cluster, source.fact);
    case "capacity":
      return capacityReason(question, source.instances);
    case "tie":
      return tieReason(question, source.rule);
    case "promotion-score":
    case "no-promotion-score":
      return promotionScoreReason(
        cluster,
        source.instance,
        node,
        source.kind === "promotion-score" ? score : undefined,
      );
    case "member-stopped":
      return { code: "member", text: `${source.instance.id} in its group does not run`, resource: source.instance.id };
    default: {
      const word: (question: Question, score: number) => Reason = PLAIN_SOURCES[source.kind];
      return word(question, score);
    }
  }
}

/** The sources that say all by their kind. */
const PLAIN_SOURCES = {
  stickiness: ({ node: { name } }, score) => ({
    code: "stickiness",
    text: `it is on ${name} already (resource-stickiness ${formatScore(score)})`,
    node: name,
    score,
  }),
  "base-score": ({ node: { name } }, score) => ({
    code: "base-score",
    text: `the score of ${name} itself is ${formatScore(score)}`,
    node: name,
    score,
  }),
  "negative-for-all": ({ instance: { service }, node: { name } }) => ({
    code: "clone-banned",
    text: `${service.id} as a whole has a score below zero on ${name}`,
    resource: service.id,
    node: name,
  }),
  mispaired: ({ instance: { service } }) => ({
    code: "colocation",
    text: `${service.id} is interleaved, so its first colocation with a clone chooses the node, and another of its colocations excludes that node`,
    resource: service.id,
  }),
  "split-group": ({ instance: { service }, node: { name } }, score) => ({
    code: "colocation",
    text: `it is on ${name} already, and a colocation among the members of ${service.id} lets them stay apart`,
    resource: service.id,
    node: name,
    score,
  }),
  "target-role": ({ decisions, instance }) => metaReason(decisions.cluster, instance, "target-role"),
  removed: ({ instance }) => removedReason(instance),
  "multiple-active": ({ decisions, instance }) => multipleActiveReason(decisions.cluster, instance),
  frozen: frozenReason,
  "no-quorum": ({ decisions }) => noQuorumReason(decisions.cluster),
  "stop-all": ({ decisions }) =>
    propertyReason(decisions.cluster, "stop-all", "stop-all-resources", "stop-all-resources is true"),
  "opt-in": ({ decisions, node: { name } }) => ({
    ...propertyReason(
      decisions.cluster,
      "not-allowed",
      "symmetric-cluster",
      `nothing allows it on ${name} (symmetric-cluster=false)`,
    ),
    node: name,
  }),
  "exclusive-discovery": discoveryReason,
  "members-only": ({ instance: { primitive }, node: { name } }) => ({
    code: "remote-node",
    text: `${name} is a remote or guest node, where ${primitive.isFenceDevice ? "a fence device" : primitive.connectsTo === undefined ? "a guest's machine" : "a connection"} cannot be`,
    node: name,
  }),
  "bundle-node": bundleReason,
  "per-node-limit": perNodeReason,
  "promoted-max": promotedMaxReason,
  "promoted-per-node-limit": ({ instance: { service }, node: { name } }) => ({
    code: "promotion-impossible",
    text: `${name} has as many promoted instances of ${service.id} as it may (promoted-node-max ${service.pool?.promotedPerNode})`,
    resource: service.id,
    node: name,
  }),
  "best-score": ({ node: { name } }) => ({ code: "best-score", text: `${name} has the best score`, node: name }),
  "no-node": () => ({ code: "no-node", text: "no node is left that may run it" }),
} satisfies Partial<Record<Source["kind"], (question: Question, score: number) => Reason>>;

function frozenReason({ decisions, instance }: Question): Reason {
  const state = instance.frozen === "failed" ? "blocked" : "not managed";
  return {
    code: "unmanaged",
    text: `it is ${state}, so it stays as it is`,
    because: frozenReasons(decisions.cluster, instance),
  };
}

/** A ban that comes from a dependent is best told by the dependent's own reason. */
function bannedDependent(
  { decisions, node }: Question,
  dependent: Instance | Service,
  score: number,
): Reason | undefined {
  if (score > -INFINITY) return undefined;

  for (const instance of "row" in dependent ? [dependent] : dependent.rows.flatMap((row) => row.instances)) {
    const ban = assignmentOf(decisions, instance).terms.find(
      (term) => INHERENT.has(term.why.kind) && scoreOn(term, node) <= -INFINITY,
    );
    if (ban === undefined) continue;

    const reason = termReason({ decisions, instance, node }, ban);
    const text = `${instance.id} has to be with it and may not run on ${node.name}: ${reason.text.replace(/^its /, "the ")}`;
    // No change can remedy a node's kind, which the code must go on telling.
    return { ...reason, code: reason.code === "remote-node" ? reason.code : "dependent", text, resource: instance.id };
  }
  return undefined;
}

/** The bans that do not follow from another resource's place. */
const INHERENT: ReadonlySet<Source["kind"]> = new Set([
  "location",
  "failures",
  "excluding-failure",
  "members-only",
  "opt-in",
]);

function exclusionReason({ node: failedOn, excludes, failed }: Fact, node: Node): Reason {
  const failure = excludes?.failure ?? failed?.failure;
  const reason = failure && failureReason(failedOn, failure);
  const where = excludes?.scope === "node" ? "there" : "anywhere";
  const text = `${reason?.text ?? `it failed on ${failedOn.name}`}; it is not tried ${where} again before a cleanup`;
  return { ...reason, code: "failed-for-good", text, node: node.name };
}

function lockReason({ definitions }: Cluster, { node, lockedAtEpochSeconds = 0 }: Fact): Reason {
  const limitSeconds = millisecondsToSeconds(definitions.properties.shutdownLockMs);
  const expiresInSeconds =
    limitSeconds > 0 ? lockedAtEpochSeconds + limitSeconds - definitions.nowEpochSeconds : undefined;
  const ends = expiresInSeconds === undefined ? "" : `, for ${formatRoughDuration(expiresInSeconds)} more`;
  const text = `it waits for ${node.name}, which was shut down cleanly (shutdown-lock)${ends}`;
  return { code: "shutdown-lock", text, option: "shutdown-lock", node: node.name, ...given({ expiresInSeconds }) };
}

function capacityReason({ decisions, instance, node }: Question, instances: readonly Instance[]): Reason {
  const { sequence } = decisions.placement;
  const earlier = sequence
    .slice(0, sequence.indexOf(instance))
    .filter((other) => assignmentOf(decisions, other).node === node);
  const sum = (users: readonly Instance[], name: string) =>
    users.reduce((total, { primitive }) => total + (primitive.utilization.get(name) ?? 0), 0);

  const names = new Set(instances.flatMap(({ primitive }) => [...primitive.utilization.keys()]));
  const shortages = [...names].flatMap((name) => {
    const [needed, left] = [sum(instances, name), (node.capacity.get(name) ?? 0) - sum(earlier, name)];
    return needed > left ? `${name} ${needed} needed, ${left} left` : [];
  });
  const subject = instances.length === 1 ? "it" : "it and what goes with it";
  const amounts = shortages.length === 0 ? "" : ` (${shortages.join("; ")})`;
  return {
    code: "utilization",
    text: `${node.name} has too little capacity for ${subject}${amounts}`,
    node: node.name,
  };
}

const TIE_BREAKS: Readonly<Record<TieRule, readonly [code: string, text: (node: string) => string]>> = {
  current: ["tie-current", (node) => `it is on ${node} already`],
  capacity: ["tie-capacity", (node) => `${node} has more capacity left`],
  load: ["tie-count", (node) => `${node} has fewer resources`],
  name: ["tie-name", (node) => `${node} comes first by its name`],
};

/** For the chosen node. */
function tieReason({ decisions, instance, node }: Question, rule: TieRule): Reason {
  const assignment = assignmentOf(decisions, instance);
  const rivals = decisions.cluster.nodes.filter(
    (other) => other !== node && scoreOn(assignment, other) === scoreOn(assignment, node),
  );
  const { code, text } = tieBreak(rule, node);
  return {
    code,
    text: `${rivals.map(({ name }) => name).join(" and ")} would do as well, but ${text}`,
    node: node.name,
  };
}

export function tieBreak(rule: TieRule, winner: Node): Reason {
  const [code, text] = TIE_BREAKS[rule];
  return { code, text: text(winner.name) };
}

function promotionScoreReason(cluster: Cluster, { primitive, service }: Instance, node: Node, score?: number): Reason {
  const name = `master-${primitive.id}`;
  const about = {
    resource: service.id,
    node: node.name,
    ...given({ element: nodeAttributeElement(cluster, node, name) }),
  };
  if (score === undefined) {
    const text = `it is not promoted, having no promotion score on ${node.name} (node attribute ${name})`;
    return { code: "no-promotion-score", text, ...about };
  }
  const text = `its agent gives it promotion score ${formatScore(score)} (${name}) on ${node.name}`;
  return { code: "promotion-score", text, ...about, score };
}

function discoveryReason({ decisions, instance }: Question): Reason {
  const location = decisions.cluster.locations.find(
    ({ discovery, subject }) => discovery === "exclusive" && subject.service === instance.service,
  );
  const constraint = location?.origin.constraint;
  const text = `location ${constraint} with resource-discovery=exclusive allows other nodes only`;
  return { code: "discovery", text, ...given({ constraint }) };
}

function bundleReason({ decisions, instance, node }: Question, score: number): Reason {
  const { service, primitive } = instance;
  if (score > 0)
    return { code: "bundle", text: `it belongs into the containers of ${service.id}`, resource: service.id };

  const bundle = decisions.cluster.links.get(node)?.connection.service;
  if (bundle?.definition.kind !== "bundle")
    return { code: "container", text: `it runs inside of ${service.id} only`, node: node.name, resource: service.id };

  const isContent = bundle === service && primitive.implicit === undefined;
  const rest = isContent ? "and it belongs elsewhere in that" : "where only what belongs to that runs";
  return {
    code: "bundle-node",
    text: `${node.name} is inside of ${bundle.id}, ${rest}`,
    node: node.name,
    resource: bundle.id,
  };
}

function perNodeReason({ instance: { service }, node }: Question): Reason {
  const limit = service.pool?.perNode ?? 1;
  const count = limit === 1 ? "an instance" : `${limit} instances`;
  const text = `${node.name} has ${count} of ${service.id} already (at most ${limit} on a node)`;
  return { code: "clone-node-max", text, resource: service.id, node: node.name };
}

function promotedMaxReason({ decisions, instance }: Question): Reason {
  const { id, pool } = instance.service;
  const count = pool?.promotedMax === 1 ? "one promoted instance" : `${pool?.promotedMax} promoted instances`;
  const { element } = metaOrigin(decisions.cluster, instance, "promoted-max");
  return withElement(
    { code: "promoted-max", text: `${id} is to have ${count} and has that elsewhere`, resource: id },
    element,
  );
}

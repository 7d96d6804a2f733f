// Words the source of a term (one contribution to an instance's scores) or of a placement decision. `SOURCES` has one
// entry for each kind of `Source` in place/placement.ts.

import { bindingText } from "../../../../model/records/data-bindings.ts";
import { loopText } from "../../../../model/records/fence-loops.ts";
import { fencingLossText } from "../../../../model/records/unfenceable.ts";
import { formatRoughDuration, millisecondsToSeconds } from "../../../../model/values/duration.ts";
import { formatScore, INFINITY } from "../../../../model/values/score.ts";
import type { Cluster } from "../../compile/cluster.ts";
import type { Fact, Instance, Node, Service } from "../../observe/state.ts";
import { isPinned } from "../../place/holds.ts";
import type { Source, Term, TieRule } from "../../place/placement.ts";
import { scoreOn } from "../../place/terms.ts";
import type { Reason } from "../../result.ts";
import { assignmentOf, type Decisions } from "../decisions.ts";
import { cause } from "./cause.ts";
import { metaOrigin, nodeAttributeElement, propertyElement, withElement } from "./elements.ts";
import { failCountReason, failureReason } from "./failures.ts";
import { healthReason, leavingRemoteReason, unavailableReason } from "./nodes.ts";
import { asSubject, named, on, phrase, phraseOf, worded } from "./phrase.ts";
import { colocationReason, dependentReason, groupId, locationReason, memberReason, ticketReason } from "./relations.ts";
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

export function termReason(question: Question, term: Term): Reason {
  return sourceReason(question, term.why, scoreOn(term, question.node));
}

/** Words one source for the node in question. `score` is what the source adds on that node. */
export function sourceReason<K extends Kind>(question: Question, source: Of<K>, score = 0): Reason {
  const { decisions, instance, node } = question;
  const context = { decisions, cluster: decisions.cluster, instance, service: instance.service, node, score };
  const kind: K = source.kind;
  return SOURCES[kind](context, source);
}

interface Context extends Question {
  readonly cluster: Cluster;
  readonly service: Service;
  readonly score: number;
}

type Kind = Source["kind"];
type Of<K extends Kind> = Source & { readonly kind: K };

export const NO_NODE = cause("no-node", "no node is left that may run it");

const SOURCES: { readonly [K in Kind]: (context: Context, source: Of<K>) => Reason } = {
  // Constraints and groups
  location: ({ cluster, node }, { location }) => locationReason(cluster, location, node),
  colocation: ({ decisions }, { colocation }) => colocationReason(decisions, colocation),
  group: ({ decisions }, { primary }) =>
    memberReason(decisions, primary, `is after ${primary.id} in the group ${groupId(primary)}`),
  host: ({ decisions }, { primary }) => memberReason(decisions, primary, `belongs to ${primary.id}`),
  dependent: (context, source) =>
    bannedDependent(context, source.dependent) ?? dependentReason(source, context.node, context.score),
  ticket: (_, { dependency }) => ticketReason(dependency),
  "exclusive-discovery": discoveryReason,
  "split-group": ({ service: { id }, node, score }) => {
    const text = phrase`it is ${on(node)} already, and a colocation among the members of ${id} lets them stay apart`;
    return cause("colocation", text, { resource: id, node, score });
  },

  // The node
  unavailable: ({ decisions, cluster, node }, { state, replica }) =>
    replica !== undefined && replica.guest === undefined
      ? memberReason(decisions, replica.container, `belongs to ${replica.container.id}`)
      : unavailableReason(cluster, replica?.guest ?? node, state),
  "remote-leaving": (_, { remote }) => leavingRemoteReason(remote),
  unreached: ({ node }, { remote }) =>
    cause("remote-lost", phrase`the daemon of ${remote.name} cannot be reached from ${named(node)}`, { node }),
  health: ({ cluster, node, score }) => healthReason(cluster, node, score),
  carrier: ({ node }, { instance: { primitive }, state }) => {
    const trouble = state === "down" ? "is missing or has no carrier" : "has recently lost its carrier";
    const text = phrase`the link of ${primitive.id} ${trouble} ${on(node)} (follow-carrier)`;
    return cause("carrier", text, { resource: primitive.id, node });
  },
  unfenceable: ({ node }, { loss }) =>
    cause("unfenceable", `${node.name} ${fencingLossText(loss)}, and another node can run it`, { node }),
  capacity: capacityReason,
  "base-score": ({ node, score }) =>
    cause("base-score", phrase`the score of ${named(node)} itself is ${formatScore(score)}`, { node, score }),
  "bundle-node": bundleReason,
  "members-only": ({ instance: { primitive }, node }) => {
    const other = primitive.connectsTo === undefined ? "a guest's machine" : "a connection";
    const what = primitive.isFenceDevice ? "a fence device" : other;
    const isRemote = asSubject(node, "is a remote or guest node", "are remote or guest nodes");
    return cause("remote-node", phrase`${isRemote}, where ${what} cannot be`, { node });
  },
  "outside-guest": ({ node }, { machine: { id } }) =>
    cause("remote-node", phrase`it starts before or with ${id}, a guest's machine, so it cannot be ${on(node)}`, {
      node,
    }),

  // The history
  rollout: ({ node, score }) =>
    cause("stickiness", phrase`it stays ${on(node)} until the rollout of its bundle has ended`, { node, score }),
  stickiness: ({ node, score }) =>
    cause("stickiness", phrase`it is ${on(node)} already (resource-stickiness ${formatScore(score)})`, { node, score }),
  failures: ({ cluster }, { instance, fact }) => failCountReason(cluster, instance, fact),
  "crash-loop": (_, { instance: { primitive }, fact: { node }, count }) => {
    const text = phrase`${primitive.id} has failed ${on(node)} ${count} times in a row, so another node is preferred until a cleanup`;
    return cause("failures", text, { resource: primitive.id, node, count });
  },
  "excluding-failure": (context, { fact }) => exclusionReason(fact, context),
  recovery: (context, { fact }) => exclusionReason(fact, context),
  "shutdown-lock": ({ cluster }, { fact }) => lockReason(cluster, fact),
  "fence-loop": (_, { instance: { primitive }, node }) =>
    cause("failures", phrase`${primitive.id} ${loopText(node.name)}`, { resource: primitive.id, node }),
  "local-data": ({ node }, { binding }) => {
    const text = phrase`${binding.id} ${bindingText(binding)}, which ${asSubject(node, "lacks", "lack")}`;
    return cause("local-data", text, { resource: binding.id, node });
  },
  "multiple-active": ({ cluster, instance }) => multipleActiveReason(cluster, instance),

  // Settings
  "target-role": ({ cluster, instance }) => metaReason(cluster, instance, "target-role"),
  removed: (_, { instance }) => removedReason(instance),
  "no-quorum": ({ cluster }) => noQuorumReason(cluster),
  "stop-all": ({ cluster }) => propertyReason(cluster, "stop-all", "stop-all-resources", "stop-all-resources is true"),
  "opt-in": ({ cluster, node }) => {
    const text = phrase`nothing allows it ${on(node)} (symmetric-cluster=false)`;
    const option = "symmetric-cluster";
    return withElement(cause("not-allowed", text, { option, node }), propertyElement(cluster, option));
  },
  uncallable: () => cause("agent-uncallable", "its agent cannot be called, so it stays unless it has to leave"),
  "unknown-state": () => cause("state-unknown", "a monitor of it cannot tell, so it stays unless it has to leave"),
  frozen: ({ cluster, instance }) => {
    const state = instance.frozen === "failed" ? "blocked" : "not managed";
    return cause("unmanaged", `it is ${state}, so it stays as it is`, { because: frozenReasons(cluster, instance) });
  },

  // Clones and their promotion
  "negative-for-all": ({ service: { id }, node }) =>
    cause("clone-banned", phrase`${id} as a whole has a score below zero ${on(node)}`, { resource: id, node }),
  "per-node-limit": ({ service: { id, pool }, node }) => {
    const limit = pool?.perNode ?? 1;
    const count = limit === 1 ? "an instance" : `${limit} instances`;
    const text = phrase`${asSubject(node, "has", "have")} ${count} of ${id} already (at most ${limit} on a node)`;
    return cause("clone-node-max", text, { resource: id, node });
  },
  "promoted-max": ({ cluster, instance, service: { id, pool } }) => {
    const count = pool?.promotedMax === 1 ? "one promoted instance" : `${pool?.promotedMax} promoted instances`;
    const reason = cause("promoted-max", `${id} already has ${count} elsewhere (promoted-max)`, { resource: id });
    return withElement(reason, metaOrigin(cluster, instance, "promoted-max").element);
  },
  "promoted-per-node-limit": ({ service: { id, pool }, node }) => {
    const text = phrase`${asSubject(node, "has", "have")} as many promoted instances of ${id} as it may (promoted-node-max ${pool?.promotedPerNode ?? 1})`;
    return cause("promotion-impossible", text, { resource: id, node });
  },
  "promotion-score": ({ cluster, node, score }, { instance }) => promotionScoreReason(cluster, instance, node, score),
  "no-promotion-score": ({ cluster, node }, { instance }) => promotionScoreReason(cluster, instance, node),
  "member-stopped": (_, { instance: { id } }) => cause("member", `${id} in its group does not run`, { resource: id }),

  // The decision
  "best-score": ({ node }) => cause("best-score", `${node.name} has the best score`, { node }),
  tie: tieReason,
  blocked: (_, { step: { operation, instance, node } }) =>
    cause("dependency-blocked", `the ${operation} of ${instance.id} on ${node.name} is blocked`, {
      resource: instance.id,
    }),
  rest: ({ service: { id } }) =>
    cause("rest", "the next plans would overturn the placement that the scores ask for now", { resource: id }),
  "no-node": () => NO_NODE,
};

/** A ban that comes from a dependent is best told by the dependent's own reason. */
function bannedDependent({ decisions, node, score }: Context, dependent: Instance | Service): Reason | undefined {
  if (score > -INFINITY) return undefined;

  for (const instance of "row" in dependent ? [dependent] : dependent.rows.flatMap((row) => row.instances)) {
    const ban = assignmentOf(decisions, instance).terms.find(
      (term) => INHERENT.has(term.why.kind) && scoreOn(term, node) <= -INFINITY,
    );
    if (ban === undefined) continue;

    const question = { decisions, instance, node };
    const reason =
      ban.why.kind === "excluding-failure" ? exclusionReason(ban.why.fact, question, "the") : termReason(question, ban);
    const text = phrase`${instance.id} has to be with it and may not run ${on(node)}: ${phraseOf(reason)}`;
    // No change can remedy a node's kind, which the code must go on telling.
    const code = reason.code === "remote-node" ? reason.code : "dependent";
    return worded({ ...reason, code, resource: instance.id }, text);
  }
  return undefined;
}

/** The bans that do not follow from another resource's place. */
const INHERENT: ReadonlySet<Kind> = new Set([
  "location",
  "failures",
  "excluding-failure",
  "crash-loop",
  "fence-loop",
  "carrier",
  "unfenceable",
  "local-data",
  "members-only",
  "opt-in",
]);

function exclusionReason(
  { node: failedOn, excludes, failed }: Fact,
  { node, instance }: Question,
  article?: string,
): Reason {
  const failure = excludes?.failure ?? failed?.failure;
  const reason = failure
    ? failureReason(failedOn, failure, article)
    : cause("failed", phrase`it failed ${on(failedOn)}`);
  const where = excludes?.scope === "node" ? "there" : "anywhere";
  const end = instance.primitive.reconnectMs > 0 ? "its reconnect_interval has passed" : "a cleanup";
  const text = phrase`${phraseOf(reason)}; it is not tried ${where} again before ${end}`;
  return worded({ ...reason, code: "failed-for-good", node: node.name }, text);
}

function lockReason({ definitions }: Cluster, { node, lockedAtEpochSeconds = 0 }: Fact): Reason {
  const limitSeconds = millisecondsToSeconds(definitions.properties.shutdownLockMs);
  const expiresInSeconds =
    limitSeconds > 0 ? lockedAtEpochSeconds + limitSeconds - definitions.nowEpochSeconds : undefined;
  const ends = expiresInSeconds === undefined ? "" : `, for ${formatRoughDuration(expiresInSeconds)} more`;
  const text = `it waits for ${node.name}, which was shut down cleanly (shutdown-lock)${ends}`;
  return cause("shutdown-lock", text, { option: "shutdown-lock", node, expiresInSeconds });
}

function capacityReason({ decisions, instance, node }: Context, { instances }: Of<"capacity">): Reason {
  const { sequence } = decisions.placement;
  const turn = sequence.indexOf(instance);
  const earlier = sequence.filter(
    (other, index) =>
      (index < turn || isPinned(decisions.holds, other)) && assignmentOf(decisions, other).node === node,
  );
  const sum = (users: readonly Instance[], name: string) =>
    users.reduce((total, { primitive }) => total + (primitive.utilization.get(name) ?? 0), 0);

  const names = new Set(instances.flatMap(({ primitive }) => [...primitive.utilization.keys()]));
  const shortages = [...names].flatMap((name) => {
    const needed = sum(instances, name);
    const left = (node.capacity.get(name) ?? 0) - sum(earlier, name);
    return needed > left ? `${name} ${needed} needed, ${left} left` : [];
  });
  const subject = instances.length === 1 ? "it" : "it and its colocated resources";
  const amounts = shortages.length === 0 ? "" : ` (${shortages.join("; ")})`;
  return cause("utilization", phrase`${asSubject(node, "has", "have")} too little capacity for ${subject}${amounts}`, {
    node,
  });
}

export const TIE_BREAKS: Readonly<Record<TieRule, (winner: Node) => Reason>> = {
  current: ({ name }) => cause("tie-current", `it is on ${name} already`),
  capacity: ({ name }) => cause("tie-capacity", `${name} has more capacity left`),
  load: ({ name }) => cause("tie-count", `${name} has fewer resources`),
  name: ({ name }) => cause("tie-name", `${name} comes first by its name`),
};

/** Why the chosen node has won against the others with its score. */
function tieReason({ decisions, cluster, instance, node }: Context, { rule }: Of<"tie">): Reason {
  const own = assignmentOf(decisions, instance);
  const rivals = cluster.nodes.filter((other) => other !== node && scoreOn(own, other) === scoreOn(own, node));
  const { code, text } = TIE_BREAKS[rule](node);
  return cause(code, `${rivals.map(({ name }) => name).join(" and ")} would be equally suitable, but ${text}`, {
    node,
  });
}

function promotionScoreReason(cluster: Cluster, { primitive, service }: Instance, node: Node, score?: number): Reason {
  const name = `master-${primitive.id}`;
  const about = { resource: service.id, node, element: nodeAttributeElement(cluster, node, name) };
  if (score === undefined) {
    const text = phrase`it is not promoted, having no promotion score ${on(node)} (node attribute ${name})`;
    return cause("no-promotion-score", text, about);
  }
  const text = phrase`its agent gives it promotion score ${formatScore(score)} (${name}) ${on(node)}`;
  return cause("promotion-score", text, { ...about, score });
}

function discoveryReason({ cluster, service }: Context): Reason {
  const location = cluster.locations.find((one) => one.discovery === "exclusive" && one.subject.service === service);
  const constraint = location?.origin.constraint;
  const text = `location ${constraint} with resource-discovery=exclusive allows other nodes only`;
  return cause("discovery", text, { constraint });
}

function bundleReason({ cluster, instance: { primitive }, service, node, score }: Context): Reason {
  if (score > 0) return cause("bundle", `it runs in the containers of ${service.id}`, { resource: service.id });

  const bundle = cluster.links.get(node)?.connection.service;
  if (bundle?.definition.kind !== "bundle")
    return cause("container", `it runs only inside ${service.id}`, { node, resource: service.id });

  const isContent = bundle === service && primitive.implicit === undefined;
  const rest = isContent ? "and it belongs to another replica" : "which runs only its own resource";
  return cause("bundle-node", phrase`${asSubject(node, "is", "are")} inside ${bundle.id}, ${rest}`, {
    node,
    resource: bundle.id,
  });
}

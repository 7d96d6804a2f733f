// Words the premise of a step: why it is needed, or why it cannot run.
//
// steps/ reasons in claims about instances, such as "stop" or "no start", and the premise is why a claim holds. It is a
// root cause, such as a failure, or is derived from another claim. If that claim is about another instance, a tie names
// the constraint or group that links the two. A derived premise becomes a chain of reasons, such as "db, on which it
// depends, restarts", because "its monitor failed on n1".

import { commandLine } from "../../../../model/command-line.ts";
import { formatScore } from "../../../../model/values/score.ts";
import type { Cluster } from "../../compile/cluster.ts";
import type { Instance, Migration, Node, Service } from "../../observe/state.ts";
import { isPromoted } from "../../place/rows.ts";
import type { Reason } from "../../result.ts";
import { isStuck } from "../../steps/goal.ts";
import type { Claim, Premise, Tie } from "../../steps/step.ts";
import { cycleReason } from "../cycles.ts";
import { assignmentOf, type Decisions, stepsOf } from "../decisions.ts";
import { cause } from "./cause.ts";
import { changeReason, failureReason, openFailure } from "./failures.ts";
import { distrustReason, unavailableReason, unconnectedReason } from "./nodes.ts";
import { asSubject, on, phrase, phraseOf, worded } from "./phrase.ts";
import { whyExcluded, whyMoved, whyNowhere, whyPromoted, whyStopped } from "./placement.ts";
import { groupId } from "./relations.ts";
import { frozenReasons, multipleActiveReason, noQuorumReason, propertyReason } from "./settings.ts";

/** The longest chain of other resources that is followed. */
const MAX_DEPTH = 6;

/** The claim that a premise is to explain, and its instance. The step of a node has neither. */
export interface Conclusion {
  readonly decisions: Decisions;
  readonly instance?: Instance | undefined;
  readonly claim?: Claim | undefined;
  readonly depth?: number;
}

type Kind = Premise["kind"];
/** The premises of one kind. */
type Of<K extends Kind> = Premise & { readonly kind: K };
type Context = Conclusion & { readonly cluster: Cluster };

/** Explains a premise as a chain of reasons. There is at least one. */
export function premiseReasons<K extends Kind>(conclusion: Conclusion, premise: Of<K>): Reason[] {
  const kind: K = premise.kind;
  return [PREMISES[kind]({ cluster: conclusion.decisions.cluster, ...conclusion }, premise)].flat();
}

const PREMISES: { readonly [K in Kind]: (context: Context, premise: Of<K>) => Reason | Reason[] } = {
  // The instance
  placement: ({ decisions, claim }, { instance }) => placementReasons(decisions, instance, claim),
  frozen: ({ cluster }, { instance }) => frozenReasons(cluster, instance),
  failure: (context, { instance, fact }) => recoveryReason(context, instance, fact.node),
  changed: ({ cluster }, { instance, fact }) => changeReason(cluster, instance, fact),
  pending: (_, { instance }) => cause("start-pending", "its start is still pending", { resource: instance.id }),
  "multiple-active": ({ cluster }, { instance }) => multipleActiveReason(cluster, instance),
  "unfinished-migration": (_, { instance, migration }) => migrationReason(instance, migration),
  "failed-migration": (_, { instance: { id, primitive }, node }) => {
    const cleanup = commandLine("resource", "cleanup", primitive.id);
    const text = `the live migration of ${id} to ${node.name} has failed (to try again: ${cleanup})`;
    return cause("migration-unfinished", text, { resource: id, node });
  },
  full: (_, { node }) =>
    cause(
      "utilization",
      phrase`${asSubject(node, "has", "have")} too little capacity, because a resource there cannot be stopped`,
      { node },
    ),
  keyless: (_, { node }) =>
    cause("probe-impossible", `the cluster lacks the key of ${node.name}, and cannot probe what runs there`, { node }),
  unprobed: ({ cluster }, { node }) => {
    const text = `it may run on ${node.name} already, and cannot be probed there now`;
    return cause("probe-impossible", text, { node, because: [unavailableReason(cluster, node, "pending")] });
  },

  // Other instances
  derived: derivedReasons,
  uncallable: (_, { instance: { id }, node }) =>
    cause("agent-uncallable", `the agent of ${id} cannot be called on ${node.name}`, { resource: id, node }),
  "unknown-state": (_, { instance: { id }, node }) =>
    cause("state-unknown", `the monitor of ${id} cannot tell whether it runs on ${node.name}`, { resource: id, node }),
  "stuck-orphan": (_, { instance: { id, frozen, active } }) => {
    const where = active.map(({ node }) => node.name).join(", ");
    const state = frozen === "failed" ? "has failed to stop" : `is left running on ${where}`;
    return cause("orphan-active", `it may replace the deleted ${id}, which ${state}`, { resource: id });
  },
  cycle: (_, { instance, ordering }) => cycleReason(instance, ordering),
  missing: (_, { tie }) => missingReason(tie),

  // The cluster
  "no-quorum": ({ cluster }) => noQuorumReason(cluster),
  "no-fence-device": ({ cluster }, { kind }) => ({
    ...propertyReason(cluster, kind, "fencing-enabled", ""),
    text: "there is no fence device",
  }),
  "fencing-disabled": ({ cluster }, { kind }) =>
    propertyReason(cluster, kind, "fencing-enabled", "fencing is disabled"),
  "nothing-managed": () =>
    cause("nothing-managed", "no resource is managed, so nothing would be recovered", { option: "is-managed" }),

  // A node
  unreachable: ({ cluster }, { node }) =>
    unavailableReason(cluster, node, node.presence === "pending" ? "pending" : "offline"),
  leaving: (_, { node }) =>
    cause("shutdown-requested", phrase`${asSubject(node, "was", "were")} asked to leave the cluster`, { node }),
  distrust: ({ cluster, instance }, { node, distrust }) =>
    instance === undefined || node.kind === "guest"
      ? distrustReason(cluster, node, distrust)
      : unavailableReason(cluster, node, "unclean"),
  "connection-unplaced": ({ cluster }, { node, instance }) => unconnectedReason(cluster, node, instance),
  unfenceable: ({ decisions }, { node, premise }) => {
    const because = premiseReasons({ decisions }, premise);
    return cause("fencing-impossible", `${node.name} cannot be fenced`, { node, because });
  },
  unfencing: (_, { node, instance: { id }, occasion }) =>
    occasion === "device-changed"
      ? cause("device-changed", `the fence device ${id} has changed`, { node })
      : cause("unfencing", `${node.name} needs access to shared storage again: ${id} needs it there`, { node }),
};

/** Words the failure of `failed`, which is the instance in question, another copy, or a resource that runs in it. */
function recoveryReason({ decisions, instance }: Conclusion, failed: Instance, node: Node): Reason {
  if (
    instance !== undefined &&
    instance !== failed &&
    instance.service === failed.service &&
    !instance.primitive.implicit
  )
    return cause("failed", `${failed.id} has failed on ${node.name}, and may be the primary`, { resource: failed.id });
  if (instance !== undefined && instance !== failed)
    return cause("failed", `${failed.id}, which runs in it, failed`, { resource: failed.id });

  const failure = failed.facts.find((fact) => fact.node === node)?.failed?.failure;
  const reason = failure === undefined ? cause("failed", "it failed") : failureReason(node, failure);
  const excluded = whyExcluded({ decisions, instance: failed, node });
  return excluded === undefined || excluded.code === "failed-for-good"
    ? reason
    : worded(reason, phrase`${phraseOf(reason)}, and ${phraseOf(excluded)}`);
}

function migrationReason({ id }: Instance, { kind, source, target }: Migration): Reason {
  const leftover = kind === "target-not-stopped" ? target : source;
  const text =
    kind === "half-done" || kind === "unconfirmed"
      ? "its live migration did not finish"
      : phrase`a live migration of it was not finished, so it has to be stopped ${on(leftover)}`;
  return cause("migration-unfinished", text, { resource: id, node: leftover });
}

/** Words the lack of a prerequisite: a promotable one, enough copies, or a copy on the same node. */
function missingReason(tie: Tie): Reason {
  if (tie.kind !== "ordering") return cause("no-partner", "a resource that it depends on does not run");

  const { first, minimum, origin } = tie.ordering;
  const [{ subject, verb } = tie.ordering.then] = first;
  const about = { resource: subject.id, constraint: origin.constraint };
  if (verb === "promote" && subject.service.pool?.promotable !== true) return notPromotable(subject.service);
  if (minimum !== undefined) {
    const text = `${subject.id} has fewer than ${minimum} instances that could run (order ${origin.constraint})`;
    return cause("dependency-blocked", text, about);
  }
  const text = `${subject.id} has no instance on the same node (order ${origin.constraint}, interleaved)`;
  return cause("no-partner", text, about);
}

function notPromotable({ id, pool }: Service): Reason {
  const remedy = pool
    ? `Set promotable=true: ${commandLine("resource", "update", id, "--meta", "promotable=true")}`
    : `Make it a promotable clone: ${commandLine("resource", "promotable", id)}`;
  return cause("not-promotable", `${id} is not promotable. ${remedy}`, { resource: id, option: "promotable" });
}

/** What in an instance's assignment gives rise to a claim. */
function placementReasons(decisions: Decisions, instance: Instance, claim: Claim | undefined): Reason[] {
  const { service, active } = instance;
  const { node, role, promotion } = assignmentOf(decisions, instance);
  const source = active.find((fact) => fact.node !== node)?.node;
  if (claim === "no promote" && service.pool?.promotable !== true) return [notPromotable(service)];

  // It has no node.
  if (node === undefined)
    return source === undefined ? whyNowhere(decisions, instance) : [whyStopped({ decisions, instance, node: source })];

  // It is to be promoted, or to move.
  const others = service.rows.flatMap((row) => (row === instance.row ? [] : row.instances));
  if (claim === "promote" && role === "Promoted") {
    const previous = others.find((other) => isPromoted(other) && assignmentOf(decisions, other).role !== "Promoted");
    const need = previous === undefined ? `${service.id} needs a promoted instance` : `${previous.id} is to be demoted`;
    const score = promotion?.score ?? 0;
    const text = score > 0 ? `${need} and its promotion score is the best (${formatScore(score)})` : need;
    return [cause("promotion", text, { resource: service.id, score })];
  }
  if (source !== undefined && claim !== "no promote") return [whyMoved({ decisions, instance, node: source }, node)];

  // It is not to be promoted, or is to start.
  const verdict = claim === "demote" || claim === "no promote" ? whyPromoted({ decisions, instance, node }) : undefined;
  const next = others.find((other) => assignmentOf(decisions, other).role === "Promoted");
  if (claim === "demote" && verdict?.code === "promoted-max" && next !== undefined)
    return [cause("promotion", `${next.id} is to be promoted instead`, { resource: next.id })];
  return [verdict ?? openFailure(instance) ?? notRunning(instance, node)];
}

function notRunning({ service, primitive }: Instance, node: Node): Reason {
  if (service.pool === undefined)
    return cause("not-running", "it should run and is stopped", { resource: primitive.id });
  const text = phrase`${asSubject(node, "is", "are")} to have an instance of ${service.id} and has none`;
  return cause("not-running", text, { resource: service.id, node });
}

/** Words a claim that follows from another. Only a link to another instance usually gets a reason of its own. */
function derivedReasons(conclusion: Conclusion, derived: Of<"derived">): Reason[] {
  const { decisions, depth = 0 } = conclusion;
  const { tie, instance, claim, premise } = derived;
  if (tie !== undefined) {
    const reason = tieReason(conclusion, tie, derived);
    if (depth >= MAX_DEPTH) return [reason];

    // The deeper reasons say "it" for the instance. If this reason names its group or clone instead, they name it.
    const prefix = reason.resource === instance.id ? "" : `${instance.id}: `;
    const because = premiseReasons({ decisions, instance, claim, depth: depth + 1 }, premise).map((inner) =>
      inner.resource === reason.resource && inner.code === "not-promotable"
        ? inner
        : worded(inner, phrase`${prefix}${phraseOf(inner)}`),
    );
    return [{ ...reason, because }];
  }

  // Within one instance, the only link worth stating is that it cannot start because it cannot stop.
  const because = premiseReasons({ decisions, instance, claim, depth }, premise);
  if (claim !== "no stop" || conclusion.claim !== "no start") return because;
  const names = instance.active.map(({ node }) => node.name).join(" and ");
  return [cause("stop-impossible", `it cannot be stopped on ${names}`, { because })];
}

const VERBS: Readonly<Record<string, readonly [does: string, cannot: string]>> = {
  start: ["starts", "cannot start"],
  stop: ["stops", "cannot stop"],
  promote: ["is promoted", "cannot be promoted"],
  demote: ["is demoted", "cannot be demoted"],
  migrate: ["migrates", "cannot migrate"],
  restart: ["restarts", "cannot restart"],
  frozen: ["is not managed", "is not managed"],
};

/** "db, on which it depends (order db-then-web), moves to n2". */
function tieReason({ decisions, instance: subject }: Conclusion, tie: Tie, { instance, claim }: Of<"derived">): Reason {
  const isBlocked = claim.startsWith("no ") || claim === "frozen";
  const verb = claim === "frozen" && isStuck(instance) ? "stop" : claim.replace(/^no (new )?/, "");
  const [does = "changes", cannot = "cannot run"] = VERBS[verb] ?? [];

  if (tie.kind === "colocation") {
    const { primary, origin } = tie.colocation;
    const text = `it must be with ${primary.id}, which ${cannot} (colocation ${origin.constraint})`;
    return cause("colocation-blocked", text, { resource: primary.id, constraint: origin.constraint });
  }

  const ordering = tie.kind === "ordering" ? tie.ordering : undefined;
  const constraint = ordering?.origin.constraint;
  const named = ordering?.first.find((event) => event.subject.service === instance.service)?.subject;
  const id = named?.id ?? instance.id;
  const isMove = !isBlocked && (verb === "start" || verb === "stop") && named?.service.pool === undefined;
  const change = isBlocked ? cannot : isMove ? moveText(decisions, instance) : does;
  const hint = subject !== undefined && claim === "start" ? restartHint(subject, instance, tie) : "";
  const text = `${id}, ${relationText(tie, subject, instance)}, ${change}${hint}`;
  return cause(isBlocked ? "dependency-blocked" : "dependency", text, { resource: id, constraint });
}

/** How `other` relates to `subject`, which the text calls "it": "on which it depends (order db-then-web)". */
function relationText(tie: Tie, subject: Instance | undefined, other: Instance): string {
  if (tie.kind === "ordering") {
    const { direction, first, origin } = tie.ordering;
    const isUser = direction === "inverse" || first.every((event) => event.subject.service !== other.service);
    return `${isUser ? "which depends on it" : "on which it depends"} (order ${origin.constraint})`;
  }
  if (tie.kind === "promotion" || tie.kind === "replica") return `another part of ${other.service.id}`;

  const isEarlier = subject !== undefined && other.index < subject.index;
  if (tie.kind === "group") return `which is ${isEarlier ? "before" : "after"} it in the group ${groupId(other)}`;
  return tie.kind === "host" && other.primitive.connectsTo === undefined && other.primitive.hostedBy === undefined
    ? "in which it runs"
    : "which it needs";
}

/** "starts on n1", "restarts", "moves to n2". */
function moveText(decisions: Decisions, instance: Instance): string {
  const target = stepsOf(decisions, instance).find(({ operation, blocked }) => operation === "start" && !blocked)?.node;
  const source = instance.active[0]?.node;
  if (target === undefined) return "stops";
  if (source === undefined) return `starts on ${target.name}`;
  return source === target ? "restarts" : `moves to ${target.name}`;
}

/** How to keep a healthy instance from being restarted by another's start. */
function restartHint({ service, active }: Instance, other: Instance, tie: Tie): string {
  if (active.length === 0) return "";
  if (tie.kind === "ordering" && service.pool?.interleave === false && other.service.pool !== undefined) {
    const command = commandLine("resource", "update", service.id, "--meta", "interleave=true");
    return ` (with interleave=true, each instance of ${service.id} waits only for the one on its own node: ${command})`;
  }
  const isNew = other.active.length === 0 && openFailure(other) === undefined;
  return tie.kind === "group" && isNew ? " (as the last member it would restart nothing)" : "";
}

// Words the premise of a step: why it is needed, or why it cannot run. A derived premise becomes a chain of reasons.

import { given } from "../../../../kernel/objects.ts";
import { commandLine } from "../../../../model/command-line.ts";
import { formatScore } from "../../../../model/values/score.ts";
import type { Instance, Migration, Node } from "../../observe/state.ts";
import type { Reason } from "../../result.ts";
import type { Claim, Premise, Tie } from "../../steps/step.ts";
import { assignmentOf, type Decisions, stepsOf } from "../decisions.ts";
import { changeReason, failureReason, openFailure } from "./failures.ts";
import { distrustReason, unavailableReason } from "./nodes.ts";
import { whyExcluded, whyMoved, whyNowhere, whyPromoted, whyStopped } from "./placement.ts";
import { frozenReasons, multipleActiveReason, noQuorumReason, propertyReason } from "./settings.ts";

/** The longest chain of other resources that is followed. */
const MAX_DEPTH = 6;

/** What a premise is to explain. Node steps have no instance. */
export interface Conclusion {
  readonly decisions: Decisions;
  readonly instance?: Instance | undefined;
  readonly claim?: Claim | undefined;
  readonly depth?: number;
}

type Derived = Extract<Premise, { readonly kind: "derived" }>;

/** Never empty. */
export function premiseReasons(conclusion: Conclusion, premise: Premise): Reason[] {
  return [reasonsOf(conclusion, premise)].flat();
}

function reasonsOf(conclusion: Conclusion, premise: Premise): Reason | Reason[] {
  const { decisions, instance, claim } = conclusion;
  const { cluster } = decisions;
  switch (premise.kind) {
    case "derived":
      return derivedReasons(conclusion, premise);
    case "placement":
      return placementReasons(decisions, premise.instance, claim);
    case "frozen":
      return frozenReasons(cluster, premise.instance);
    case "failure":
      return recoveryReason(conclusion, premise.instance, premise.fact.node);
    case "changed":
      return changeReason(cluster, premise.instance, premise.fact);
    case "pending":
      return { code: "start-pending", text: "its start is still pending", resource: premise.instance.id };
    case "multiple-active":
      return multipleActiveReason(cluster, premise.instance);
    case "unfinished-migration":
      return migrationReason(premise.instance, premise.migration);
    case "no-quorum":
      return noQuorumReason(cluster);
    case "no-fence-device":
      return { ...propertyReason(cluster, premise.kind, "fencing-enabled", ""), text: "there is no fence device" };
    case "fencing-disabled":
      return propertyReason(cluster, premise.kind, "fencing-enabled", "fencing is disabled");
    case "nothing-managed":
      return {
        code: premise.kind,
        text: "no resource is managed, so nothing would be recovered",
        option: "is-managed",
      };
    case "unreachable":
      return unavailableReason(cluster, premise.node, premise.node.presence === "pending" ? "pending" : "offline");
    case "leaving":
      return {
        code: "shutdown-requested",
        text: `${premise.node.name} was asked to leave the cluster`,
        node: premise.node.name,
      };
    case "distrust":
      return instance === undefined || premise.node.kind === "guest"
        ? distrustReason(cluster, premise.node, premise.distrust)
        : unavailableReason(cluster, premise.node, "unclean");
    case "connection-unplaced":
      return distrustReason(cluster, premise.node, { kind: "connection-lost", instance: premise.instance });
    case "unfenceable": {
      const because = premiseReasons({ decisions }, premise.premise);
      return {
        code: "fencing-impossible",
        text: `${premise.node.name} cannot be fenced`,
        node: premise.node.name,
        because,
      };
    }
    case "unfencing":
      return unfencingReason(premise);
    case "unprobed": {
      const { name } = premise.node;
      const text = `it may run on ${name} already, and cannot be probed there now`;
      return {
        code: "probe-impossible",
        text,
        node: name,
        because: [unavailableReason(cluster, premise.node, "pending")],
      };
    }
    case "missing":
      return missingReason(premise.tie);
  }
}

function recoveryReason({ decisions, instance }: Conclusion, failed: Instance, node: Node): Reason {
  if (instance !== undefined && instance !== failed)
    return { code: "failed", text: `${failed.id}, which runs in it, failed`, resource: failed.id };

  const failure = failed.facts.find((fact) => fact.node === node)?.failed?.failure;
  const reason = failure === undefined ? { code: "failed", text: "it failed" } : failureReason(node, failure);
  const excluded = whyExcluded({ decisions, instance: failed, node });
  return excluded === undefined || excluded.code === "failed-for-good"
    ? reason
    : { ...reason, text: `${reason.text}, and ${excluded.text}` };
}

function migrationReason({ id }: Instance, { kind, source, target }: Migration): Reason {
  const leftover = kind === "target-not-stopped" ? target : source;
  const text =
    kind === "half-done" || kind === "unconfirmed"
      ? "its live migration did not finish"
      : `a live migration of it was not finished, so it has to be stopped on ${leftover.name}`;
  return { code: "migration-unfinished", text, resource: id, node: leftover.name };
}

function unfencingReason({ node, instance, occasion }: Extract<Premise, { readonly kind: "unfencing" }>): Reason {
  if (occasion === "device-changed")
    return { code: "device-changed", text: `the fence device ${instance.id} has changed`, node: node.name };
  const text = `${node.name} needs access to shared storage again: ${instance.id} needs it there`;
  return { code: "unfencing", text, node: node.name };
}

function missingReason(tie: Tie): Reason {
  if (tie.kind !== "ordering") return { code: "no-partner", text: "what it needs is nowhere" };

  const { first, minimum, origin } = tie.ordering;
  const [{ subject, verb } = tie.ordering.then] = first;
  const about = { resource: subject.id, constraint: origin.constraint };
  if (verb === "promote" && subject.service.pool?.promotable !== true)
    return notPromotable(subject.service.id, subject.service.pool !== undefined);
  if (minimum !== undefined) {
    const text = `${subject.id} has fewer than ${minimum} instances that could run (order ${origin.constraint})`;
    return { code: "dependency-blocked", text, ...about };
  }
  const text = `${subject.id} has no instance beside it that it could follow (order ${origin.constraint}, interleaved)`;
  return { code: "no-partner", text, ...about };
}

function notPromotable(id: string, isClone: boolean): Reason {
  const remedy = isClone
    ? `Set promotable=true: ${commandLine("resource", "update", id, "--meta", "promotable=true")}`
    : `Make it a promotable clone: ${commandLine("resource", "promotable", id)}`;
  return { code: "not-promotable", text: `${id} is not promotable. ${remedy}`, resource: id, option: "promotable" };
}

/** What in an instance's assignment gives rise to a claim. */
function placementReasons(decisions: Decisions, instance: Instance, claim: Claim | undefined): Reason[] {
  const { service, active } = instance;
  const { node, role, promotion } = assignmentOf(decisions, instance);
  const source = active.find((fact) => fact.node !== node)?.node;
  if (claim === "no promote" && service.pool?.promotable !== true)
    return [notPromotable(service.id, service.pool !== undefined)];
  if (node === undefined)
    return source === undefined || (claim?.startsWith("no ") && active.length === 0)
      ? whyNowhere(decisions, instance)
      : [whyStopped({ decisions, instance, node: source })];

  const others = service.rows.flatMap((row) => (row === instance.row ? [] : row.instances));
  if (claim === "promote" && role === "Promoted") {
    const previous = others.find(
      (other) =>
        other.active.some((fact) => fact.role === "Promoted") && assignmentOf(decisions, other).role !== "Promoted",
    );
    const need = previous === undefined ? `${service.id} needs a promoted instance` : `${previous.id} is to be demoted`;
    const score = promotion?.score ?? 0;
    const text = score > 0 ? `${need} and its promotion score is the best (${formatScore(score)})` : need;
    return [{ code: "promotion", text, resource: service.id, score }];
  }
  if (source !== undefined && claim !== "no promote") return [whyMoved({ decisions, instance, node: source }, node)];

  const verdict = claim === "demote" || claim === "no promote" ? whyPromoted({ decisions, instance, node }) : undefined;
  const next = others.find((other) => assignmentOf(decisions, other).role === "Promoted");
  if (claim === "demote" && verdict?.code === "promoted-max" && next !== undefined)
    return [{ code: "promotion", text: `${next.id} is to be promoted instead`, resource: next.id }];
  return [verdict ?? openFailure(instance) ?? notRunning(instance, node)];
}

function notRunning({ service, primitive }: Instance, { name }: Node): Reason {
  if (service.pool === undefined)
    return { code: "not-running", text: "it should run and is stopped", resource: primitive.id };
  return {
    code: "not-running",
    text: `${name} is to have an instance of ${service.id} and has none`,
    resource: service.id,
    node: name,
  };
}

function derivedReasons(conclusion: Conclusion, derived: Derived): Reason[] {
  const { decisions, depth = 0 } = conclusion;
  const { tie, instance, claim, premise } = derived;
  const cause = { decisions, instance, claim, depth: tie === undefined ? depth : depth + 1 };
  if (tie !== undefined) {
    const reason = tieReason(conclusion, tie, derived);
    if (depth >= MAX_DEPTH) return [reason];

    // The "it" of the deeper reasons is a part of what the reason names.
    const prefix = reason.resource === instance.id ? "" : `${instance.id}: `;
    const because = premiseReasons(cause, premise).map((inner) =>
      inner.resource === reason.resource && inner.code === "not-promotable"
        ? inner
        : { ...inner, text: `${prefix}${inner.text}` },
    );
    return [{ ...reason, because }];
  }

  const because = premiseReasons(cause, premise);
  if (claim !== "no stop" || conclusion.claim !== "no start") return because;
  const names = instance.active.map(({ node }) => node.name).join(" and ");
  return [{ code: "stop-impossible", text: `it cannot be stopped on ${names}`, because }];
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
function tieReason({ decisions, instance: subject }: Conclusion, tie: Tie, { instance, claim }: Derived): Reason {
  const isBlocked = claim.startsWith("no ") || claim === "frozen";
  const verb = claim.replace(/^no (new )?/, "");
  const [does = "changes", cannot = "cannot run"] = VERBS[verb] ?? [];

  if (tie.kind === "colocation") {
    const { primary, origin } = tie.colocation;
    const text = `it must be with ${primary.id}, which ${cannot} (colocation ${origin.constraint})`;
    return { code: "colocation-blocked", text, resource: primary.id, constraint: origin.constraint };
  }

  const constraint = tie.kind === "ordering" ? tie.ordering.origin.constraint : undefined;
  const named =
    tie.kind === "ordering"
      ? tie.ordering.first.find((event) => event.subject.service === instance.service)?.subject
      : undefined;
  const id = named?.id ?? instance.id;
  const isMove = !isBlocked && (verb === "start" || verb === "stop") && named?.service.pool === undefined;
  const change = isBlocked ? cannot : isMove ? moveText(decisions, instance) : does;
  const hint = subject !== undefined && claim === "start" ? restartHint(subject, instance, tie) : "";
  const text = `${id}, ${relationText(tie, subject, instance)}, ${change}${hint}`;
  return { code: isBlocked ? "dependency-blocked" : "dependency", text, resource: id, ...given({ constraint }) };
}

function relationText(
  tie: Exclude<Tie, { readonly kind: "colocation" }>,
  subject: Instance | undefined,
  other: Instance,
): string {
  if (tie.kind === "ordering") return `on which it depends (order ${tie.ordering.origin.constraint})`;
  if (tie.kind === "promotion" || tie.kind === "replica") return `another part of ${other.service.id}`;

  const isEarlier = subject !== undefined && other.index < subject.index;
  if (tie.kind === "group")
    return `which is ${isEarlier ? "before" : "after"} it in the group ${other.primitive.ancestors[0]?.attributes["id"]}`;
  return tie.kind === "host" && other.primitive.connectsTo === undefined && other.primitive.hostedBy === undefined
    ? "in which it runs"
    : "which it needs";
}

/** "starts on n1", "restarts", "moves to n2". */
function moveText(decisions: Decisions, instance: Instance): string {
  const target = stepsOf(decisions, instance).find(
    ({ operation, blocked }) => operation === "start" && blocked === undefined,
  )?.node;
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

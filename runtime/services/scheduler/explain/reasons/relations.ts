// Reasons that lie in a constraint, or in the order of a group.

import { childNamed, type Element } from "../../../../kernel/cib/element.ts";
import { flat, flatMap } from "../../../../kernel/objects.ts";
import { formatRoughDuration } from "../../../../model/values/duration.ts";
import { formatScore, INFINITY } from "../../../../model/values/score.ts";
import { compareNames } from "../../../../model/values/text.ts";
import type { Cluster, Colocation, Location, Origin, TicketDependency } from "../../compile/cluster.ts";
import type { Role } from "../../define/definitions.ts";
import type { Instance, Node } from "../../observe/state.ts";
import { isPromotableRole } from "../../place/bond-roles.ts";
import { holdOn } from "../../place/holds.ts";
import type { Source } from "../../place/placement.ts";
import type { Reason } from "../../result.ts";
import { assignmentOf, type Decisions } from "../decisions.ts";
import { cause } from "./cause.ts";
import { named, phrase } from "./phrase.ts";

/** Above this, nodes are counted instead of named. */
const MAX_NAMES = 4;

/** The group of a member. */
export function groupId({ primitive }: Instance): string | undefined {
  return primitive.ancestors[0]?.attributes["id"];
}

export function locationReason(cluster: Cluster, location: Location, node: Node): Reason {
  const { origin, role, changesAtEpochSeconds } = location;
  const score = location.scores.get(node) ?? 0;
  const expiresInSeconds = changesAtEpochSeconds && changesAtEpochSeconds - cluster.definitions.nowEpochSeconds;

  const isBan = score <= -INFINITY;
  const verb = isBan ? "forbids" : score < 0 ? "avoids" : score > 0 ? "prefers" : "allows";
  const details = [
    isPromotableRole(role) ? ` as ${role}` : "",
    score >= INFINITY ? " (INFINITY)" : isBan || score === 0 ? "" : ` with ${score}`,
    ruleText(cluster, origin, node),
    expiresInSeconds === undefined ? "" : `, which a date rule can change in ${formatRoughDuration(expiresInSeconds)}`,
  ];
  const about = { node, score, expiresInSeconds, ...origin };
  const text = phrase`location ${origin.constraint} ${verb} ${named(node)}${details.join("")}`;
  return cause(isBan ? "location-ban" : "location", text, about);
}

/** Names the rule, and the node's values of the attributes that it tests. */
function ruleText({ definitions }: Cluster, origin: Origin, node: Node): string {
  const constraints = childNamed(definitions.configuration, "constraints");
  const rule = childNamed(constraints, "rsc_location", origin.constraint)
    ?.children.map((part) => definitions.ruleInput.resolve?.(part) ?? part)
    .find(({ name, attributes }) => name === "rule" && attributes["id"] === origin.element);
  if (rule === undefined) return "";

  const values = [...new Set(attributesIn(rule))].map(
    (name) => `${name} is ${node.attributes.get(name) ?? "not set"} there`,
  );
  return ` by rule ${origin.element}${values.length === 0 ? "" : `, as ${values.join(" and ")}`}`;
}

function attributesIn({ name, attributes: { attribute }, children }: Element): string[] {
  const isTested = name === "expression" && attribute !== undefined && !attribute.startsWith("#");
  return [...(isTested ? [attribute] : []), ...children.flatMap(attributesIn)];
}

export function ticketReason({ ticket, role, origin: { constraint } }: TicketDependency): Reason {
  const state = ticket.granted ? "is in standby" : "is not granted to this site";
  const as = isPromotableRole(role) ? ` as ${role.toLowerCase()}` : "";
  const text = `ticket ${ticket.id} ${state}, and ticket constraint ${constraint} requires it${as}`;
  return cause("ticket", text, { ticket: ticket.id, constraint });
}

/** "is on n1", "is to be on n2", "is stopped". */
function whereText(decisions: Decisions, instances: readonly Instance[], role?: Role): string {
  const hasRole = (other: Role) => !isPromotableRole(role) || other === role;
  const now = flatMap(instances, ({ active }) => active.filter((fact) => hasRole(fact.role)).map(({ node }) => node));
  const held = instances.length === 1 && instances[0] && holdOn(decisions.holds, instances[0], "stop");
  if (held) return `is to stop on ${held.node.name} but cannot`;

  // An instance with a blocked step may not reach its assignment, so the end of its path is reported instead.
  const pathOf = (instance: Instance) => decisions.holds.has(instance) && decisions.steps.paths[instance.index];
  const assignments = instances.map((instance) => pathOf(instance) || assignmentOf(decisions, instance));
  const next = flatMap(assignments, (one) => (one.node !== undefined && hasRole(one.role) ? [one.node] : []));
  if (next.length === 0)
    return isPromotableRole(role) ? "runs nowhere" : now.length === 0 ? "is stopped" : "is to be stopped";

  const names = [...new Set(next.map(({ name }) => name))].sort(compareNames);
  const is = next.every((node) => now.includes(node)) ? "is" : "is to be";
  const blocked = instances.find(({ frozen }) => frozen === "failed")?.active[0]?.node;
  const fault = blocked === undefined ? "" : `, but has failed on ${blocked.name}`;
  return `${is} on ${names.length <= MAX_NAMES ? names.join(" and ") : `${names.length} nodes`}${fault}`;
}

export function memberReason(decisions: Decisions, primary: Instance, relation: string): Reason {
  const text = `it ${relation}, which ${whereText(decisions, [primary])}`;
  return cause("member", text, { resource: primary.id, score: INFINITY });
}

export function colocationReason(decisions: Decisions, colocation: Colocation): Reason {
  const { primary, primaryRole: role, score, attribute, origin } = colocation;
  const isStrict = Math.abs(score) >= INFINITY;
  const verb =
    score >= 0 ? (isStrict ? "must be with" : "prefers to be with") : isStrict ? "must not be with" : "avoids";
  const partner = isPromotableRole(role) ? `the ${role.toLowerCase()} instance of ${primary.id}` : primary.id;

  // A bundle is where its containers are, but only its content has roles.
  const isSeen = ({ service, primitive }: Instance) =>
    service.definition.kind !== "bundle" || primitive.implicit === (isPromotableRole(role) ? undefined : "container");
  const place = whereText(decisions, flat(primary.rows).filter(isSeen), role);
  const by = attribute === "#uname" ? "" : `, by ${attribute}`;
  const text = `it ${verb} ${partner}, which ${place}${by} (colocation ${origin.constraint}, ${formatScore(score)})`;
  return cause(score >= 0 ? "colocation" : "anti-colocation", text, { resource: primary.id, score, ...origin });
}

/** An attachment's effect on the instance that is followed. `change` is what it adds to the node's score. */
export function dependentReason(why: Extract<Source, { kind: "dependent" }>, node: Node, change: number): Reason {
  const colocation = why.attachment.kind === "colocation" ? why.attachment.colocation : undefined;
  const { id } = colocation?.dependent ?? why.dependent;
  const score = colocation?.score ?? INFINITY;

  const aim = score >= 0 ? "is colocated with it" : "has a negative colocation with it";
  const preference = change > 0 === score >= 0 ? "prefers" : "avoids";
  const source = colocation === undefined ? "" : ` (colocation ${colocation.origin.constraint}, ${formatScore(score)})`;
  const text = phrase`${id}, which ${aim}, ${preference} ${named(node)}${source}`;
  return cause("dependent", text, { resource: id, node, score, ...colocation?.origin });
}

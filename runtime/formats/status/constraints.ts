// Formats the tickets and the negative location constraints of a status, as text and as XML.

import { childNamed, childrenNamed, type Element, element } from "../../kernel/cib/element.ts";
import { compareText, sameText } from "../../model/values/text.ts";
import type { Cluster, Ticket } from "../../services/scheduler/mod.ts";
import { nodeLabel } from "./nodes.ts";
import { type List, listOf } from "./outline.ts";
import { parentOf } from "./resource-xml.ts";
import { clockText } from "./results.ts";
import type { View } from "./view.ts";

function ticketsOf({ tickets, ticketDependencies }: Cluster): Ticket[] {
  const required = ticketDependencies.map(({ ticket }) => [ticket.id, ticket] as const);
  return [...new Map([...required, ...tickets]).values()].sort((a, b) => compareText(a.id, b.id));
}

const lastGranted = ({ lastGrantedEpochSeconds }: Ticket): string | undefined =>
  lastGrantedEpochSeconds === undefined ? undefined : clockText(lastGrantedEpochSeconds);

const grantText = ({ granted }: Ticket): string => (granted ? "granted" : "revoked");

export function ticketSection({ cluster }: View): List[] {
  const items = ticketsOf(cluster).map((ticket) => {
    const since = lastGranted(ticket) === undefined ? "" : ` last-granted="${lastGranted(ticket)}"`;
    return `${ticket.id}: ${grantText(ticket)}${ticket.standby ? " [standby]" : ""}${since}`;
  });
  return listOf("Tickets", items);
}

export function ticketElements({ cluster }: View): Element[] {
  const tickets = ticketsOf(cluster).map((ticket) =>
    element("ticket", {
      id: ticket.id,
      status: grantText(ticket),
      standby: `${ticket.standby}`,
      "last-granted": lastGranted(ticket),
    }),
  );
  return parentOf("tickets", {}, tickets);
}

/** The ids of the location rules with `boolean-op="or"`. */
function alternativeRules({ definitions }: Cluster): Set<string | undefined> {
  const rules = childrenNamed(childNamed(definitions.configuration, "constraints"), "rsc_location")
    .flatMap((constraint) => childrenNamed(constraint, "rule"))
    .flatMap((rule) => definitions.ruleInput.resolve(rule) ?? []);
  return new Set(rules.flatMap(({ attributes }) => (sameText(attributes["boolean-op"], "or") ? attributes["id"] : [])));
}

/**
 * The bans whose id begins with `prefix`, in crm_mon's order: constraints and their nodes are both reversed, except for
 * the nodes of a rule with `boolean-op="or"`. A ban by a rule has the id of the rule.
 */
function bansOf({ cluster, resources }: View, prefix: string) {
  const ascending = alternativeRules(cluster);
  return cluster.locations.toReversed().flatMap(({ origin, subject, role, scores }) => {
    const id = origin.element ?? origin.constraint;
    const isShown = resources === undefined || resources.has(subject.id) || resources.has(subject.service.id);
    if (!id.startsWith(prefix) || !isShown) return [];
    const bans = [...scores].filter(([, score]) => score < 0);
    if (!ascending.has(id)) bans.reverse();
    return bans.map(([node, score]) => ({ id, resource: subject, isPromoted: role === "Promoted", node, score }));
  });
}

export function banSection(view: View, prefix: string): List[] {
  const items = bansOf(view, prefix).map(
    ({ id, resource, isPromoted, node }) =>
      `${id}\tprevents ${resource.id} from running ${isPromoted ? "in Promoted role " : ""}on ${nodeLabel(view, node)}`,
  );
  return listOf("Negative Location Constraints", items);
}

export function banElements(view: View, prefix: string): Element[] {
  const bans = bansOf(view, prefix).map(({ id, resource, isPromoted, node, score }) => {
    const roles = { "promoted-only": `${isPromoted}`, master_only: `${isPromoted}` };
    return element("ban", { id, resource: resource.id, node: node.name, weight: `${score}`, ...roles });
  });
  return parentOf("bans", {}, bans);
}

// Formats the tickets and the negative location constraints of a status, as text and as XML.

import { childrenNamed, type Element, element } from "../../kernel/cib/element.ts";
import { configSection } from "../../model/cib/sections.ts";
import { sameText } from "../../model/values/text.ts";
import { unpackLocation } from "../../services/scheduler/constraints/location.ts";
import { unpackTicket } from "../../services/scheduler/constraints/ticket.ts";
import { hashOrder } from "../../services/scheduler/state/hash-order.ts";
import { type Cluster, Role, type Ticket } from "../../services/scheduler/state/state.ts";
import { topResource } from "../../services/scheduler/state/tree.ts";
import { nodeLabel } from "./nodes.ts";
import { type List, listOf } from "./outline.ts";
import { parentOf } from "./resource-xml.ts";
import { clockText } from "./results.ts";
import { isNamed, type View } from "./view.ts";

/** Adds the locations, and the tickets that only a constraint names, to an unpacked cluster. A lost ticket's policy takes effect. */
export function unpackShownConstraints(cluster: Cluster): void {
  const section = configSection(cluster.cib, "constraints");
  for (const constraint of childrenNamed(section, "rsc_location")) unpackLocation(cluster, constraint);
  for (const constraint of childrenNamed(section, "rsc_ticket")) unpackTicket(cluster, constraint);
}

function ticketsOf({ tickets }: Cluster): Ticket[] {
  return hashOrder([...tickets.keys()]).flatMap((id) => tickets.get(id) ?? []);
}

const grantText = ({ granted }: Ticket): string => (granted ? "granted" : "revoked");

export function ticketSection({ cluster }: View): List[] {
  const items = ticketsOf(cluster).map((ticket) => {
    const since = ticket.lastGranted < 0 ? "" : ` last-granted="${clockText(ticket.lastGranted)}"`;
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
      "last-granted": ticket.lastGranted < 0 ? undefined : clockText(ticket.lastGranted),
    }),
  );
  return parentOf("tickets", {}, tickets);
}

/** The last constraint comes first. So does the last node, unless the rule has `boolean-op="or"`. */
function bansOf(view: View, prefix: string) {
  const { cib, locations, resolve } = view.cluster;
  const rules = childrenNamed(configSection(cib, "constraints"), "rsc_location").flatMap((constraint) =>
    childrenNamed(constraint, "rule").flatMap((rule) => resolve(rule) ?? []),
  );
  const alternatives = rules.filter(({ attributes }) => sameText(attributes["boolean-op"], "or"));
  const ascending = new Set(alternatives.map(({ attributes }) => attributes["id"]));
  return locations.toReversed().flatMap(({ id, resource, role, nodes }) => {
    if (!id.startsWith(prefix) || !(isNamed(view, resource) || isNamed(view, topResource(resource)))) return [];
    const bans = (ascending.has(id) ? nodes.toReversed() : nodes).filter(({ score }) => score < 0);
    return bans.map((ban) => ({ id, resource, isPromoted: role === Role.Promoted, ...ban }));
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

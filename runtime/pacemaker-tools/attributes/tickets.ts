// Finds the state of tickets, and formats the queries of crm_ticket.

import { clockText } from "../../formats/status/results.ts";
import { childrenNamed, type Element, element } from "../../kernel/cib/element.ts";
import { elementAt } from "../../kernel/cib/version.ts";
import { configSection } from "../../model/cib/sections.ts";
import { TICKETS } from "../../model/cib/status-section.ts";
import { type Ticket, ticketPath, ticketsOf } from "../../model/edits/ticket.ts";
import { ToolError } from "../exit-codes.ts";
import { indentedXml } from "../output.ts";

export const ticketState = (cib: Element, name: string): Element | undefined => elementAt(cib, ticketPath(name));

/** @throws ToolError unless the ticket has a state or a constraint */
export function requireTicket(cib: Element, name: string): Ticket {
  const ticket = ticketsOf(cib).find((candidate) => candidate.name === name);
  if (ticket === undefined) throw new ToolError("noSuchObject", `No such ticket '${name}'`);
  return ticket;
}

export function formatTickets(cib: Element, name: string | undefined, style: "info" | "details" | "raw"): string {
  const line = ({ name, granted, standby }: Ticket): string => {
    if (style === "raw") return name;
    const state = `${name}\t${granted ? "granted" : "revoked"} ${standby ? "[standby]" : "         "}`;
    const all = Object.entries(ticketState(cib, name)?.attributes ?? {});
    const shown = all.filter(([key]) => (style === "info" ? key === "last-granted" : key !== "id"));
    if (shown.length === 0) return state;
    const text = shown.map(([key, value]) => `${key}=${formatValue(key, value)}`).join(", ");
    return style === "info" ? `${state} ${text}` : `${state} (${text})`;
  };
  return (name === undefined ? ticketsOf(cib) : [requireTicket(cib, name)])
    .map((ticket) => `${line(ticket)}\n`)
    .join("");
}

function formatValue(key: string, value: string): string {
  if ((key !== "last-granted" && key !== "expires") || !/^\d{1,11}$/.test(value)) return value;
  return `'${clockText(Number(value))}'`;
}

/** booth parses what follows the heading. */
export function formatStates(cib: Element, name: string | undefined): string {
  const found = name === undefined ? elementAt(cib, TICKETS) : ticketState(cib, name);
  if (found === undefined) throw new ToolError("noSuchObject", "The status has no such ticket.");
  return `State XML:\n\n${indentedXml(found)}`;
}

export function formatConstraints(cib: Element, name: string | undefined): string {
  const found = childrenNamed(configSection(cib, "constraints"), "rsc_ticket").filter(
    ({ attributes }) => name === undefined || attributes["ticket"] === name,
  );
  const [first] = found;
  if (first === undefined) throw new ToolError("noSuchObject", "No constraint depends on such a ticket.");
  const root = found.length === 1 ? first : element("xpath-query", {}, found);
  return `Constraints XML:\n\n${indentedXml(root)}`;
}

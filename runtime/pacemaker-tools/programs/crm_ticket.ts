// crm_ticket: the tickets of multi-site clusters, for operators and for booth.

import type { Element } from "../../kernel/cib/element.ts";
import { type EditResult, plan } from "../../model/edits/plan.ts";
import { ticketPath } from "../../model/edits/ticket.ts";
import { isTrue } from "../../model/values/text.ts";
import { formatConstraints, formatStates, formatTickets, requireTicket, ticketState } from "../attributes/tickets.ts";
import type { ToolContext } from "../context.ts";
import { type Exit, ToolError } from "../exit-codes.ts";
import { defineTool, type ParsedOptions } from "../tool.ts";

const OPTIONS = {
  ticket: { aliases: "t", value: "TICKET", help: "The ticket; a query without it covers all" },
  info: { aliases: "l", help: "Show the state" },
  details: { aliases: "L", help: "Show the state with all attributes" },
  raw: { aliases: "w", help: "Show only the names" },
  "query-xml": { aliases: "q", help: "Show the state as XML" },
  constraints: { aliases: "c", help: "Show the constraints that need the ticket" },
  "get-attr": { aliases: "G", value: "NAME", help: "Show an attribute" },
  default: { aliases: "d", value: "VALUE", help: "The result of --get-attr for a missing attribute" },
  grant: { aliases: "g", help: "Grant the ticket to this cluster" },
  revoke: { aliases: "r", help: "Revoke the ticket; the loss-policy of its constraints applies" },
  standby: { aliases: "s", help: "Stop what needs the ticket, without the loss-policy" },
  activate: { aliases: "a", help: "End the standby" },
  "set-attr": { aliases: "S", value: "NAME", help: "Set an attribute; may be repeated" },
  "attr-value": { aliases: "v", value: "VALUE", help: "The value for --set-attr" },
  "delete-attr": { aliases: "D", value: "NAME", help: "Delete an attribute; may be repeated" },
  cleanup: { aliases: "C", help: "Delete the whole state of the ticket" },
  force: { aliases: "f", help: "Confirm a grant or a revocation" },
  quiet: { aliases: "Q", help: "No effect, as in Pacemaker" },
} as const;

type Given = ParsedOptions<typeof OPTIONS>;
/** Null deletes an attribute. */
type Changes = Readonly<Record<string, string | null>>;

const QUERIES = ["info", "details", "raw", "query-xml", "constraints", "get-attr"] as const;
const CHANGES = ["grant", "revoke", "standby", "activate", "set-attr", "delete-attr", "cleanup"] as const;
const FLAGS: Readonly<Record<string, Changes>> = {
  grant: { granted: "true" },
  revoke: { granted: "false" },
  standby: { standby: "true" },
  activate: { standby: "false" },
};

export const tool = defineTool({
  summary: "Shows, grants and revokes the tickets of multi-site clusters.",
  options: OPTIONS,
  unsupported: { "--set-name -n --nvpair -i": "The attributes of a ticket have no sets and no ids." },
  placement: (options) => (options.has(...CHANGES) ? "node-for-agents" : "node-if-small"),
  run: async (options, context) => {
    const query = options.last(...QUERIES);
    if (options.has(...CHANGES) === (query !== undefined))
      throw new ToolError("usage", "Give either a query or a change. --help lists them.");
    if (query !== undefined) return show(query, options, context, await context.cib.read());
    const name = options.get("ticket");
    if (!name) throw new ToolError("usage", "Name a ticket with -t.");
    const changes = options.has("cleanup") ? undefined : changesOf(options);
    const edit = (cib: Element) => edits(cib, name, changes, options.has("force"));
    const mayRevoke = changes === undefined || ("granted" in changes && !isTrue(changes["granted"] ?? undefined));
    // Agents cannot veto a revocation, because another site may already have the ticket.
    await context.cib.change(edit, { forceSwitchover: mayRevoke });
    if (changes === undefined) context.print(`Cleaned up ${name}\n`);
    return "ok";
  },
});

function show(query: (typeof QUERIES)[number], options: Given, context: ToolContext, cib: Element): Exit {
  const name = options.get("ticket");
  if (query === "query-xml") context.print(formatStates(cib, name));
  else if (query === "constraints") context.print(formatConstraints(cib, name));
  else if (query !== "get-attr") context.print(formatTickets(cib, name, query));
  else {
    if (name === undefined) throw new ToolError("noSuchObject", "Name a ticket with -t.");
    const attributes = new Map(Object.entries(ticketState(cib, name)?.attributes ?? {}));
    const value = attributes.get(options.get(query) ?? "") ?? options.get("default");
    if (value === undefined) return "noSuchObject";
    context.print(`${value}\n`);
  }
  return "ok";
}

/** booth grants a ticket and sets its attributes in one call: `-g -S owner -v 1 -S expires -v 2`. */
function changesOf(options: Given): Changes {
  const names = options.all("set-attr");
  const values = options.all("attr-value");
  if (names.length !== values.length) throw new ToolError("usage", "Give one --attr-value for each --set-attr.");
  const entries = options.given.flatMap(([option, value]): [string, string | null][] => {
    if (option === "set-attr") return [[value, values.shift() ?? ""]];
    return option === "delete-attr" ? [[value, null]] : Object.entries(FLAGS[option] ?? {});
  });
  if (entries.some(([name]) => name === "id")) throw new ToolError("usage", "The id of a ticket cannot be changed.");
  return Object.fromEntries(entries);
}

/** Without `changes`, the state is deleted. */
function edits(cib: Element, name: string, changes: Changes | undefined, isForced: boolean): EditResult {
  const path = ticketPath(name);
  const wasGranted = isTrue(ticketState(cib, name)?.attributes["granted"]);
  const granted = changes === undefined ? null : changes["granted"];
  if (changes === undefined) requireTicket(cib, name);
  // --force is needed to set `granted` to any value, and to delete it from a granted ticket.
  if (!isForced && granted !== undefined && (granted !== null || wasGranted)) {
    const risk = isTrue(granted ?? undefined)
      ? `If another site has ${name}, its services would run twice. Make sure that none has it`
      : `Revoking ${name} applies the loss-policy of its constraints, which may fence nodes; --standby avoids that. Check them with --constraints`;
    throw new ToolError("insufficientPrivileges", `Ticket modification not allowed. ${risk}, then add --force.`);
  }
  if (changes === undefined) return plan([{ edit: "delete", path }], `clean up the ticket ${name}`);
  const isNewGrant = isTrue(granted ?? undefined) && !wasGranted;
  const attributes = isNewGrant ? { ...changes, "last-granted": `${Math.floor(Date.now() / 1000)}` } : changes;
  const described = Object.entries(changes).map(([key, value]) => (value === null ? `no ${key}` : `${key}=${value}`));
  return plan([{ edit: "set", path, attributes }], `ticket ${name}: ${described.join(", ")}`);
}

// Defines `systole ticket`: the right of one site to run certain resources.

import type { TicketAction } from "../../../model/edits/ticket.ts";
import { commandGroup, readVerb, waitVerb, withIfMissing } from "../../options.ts";

const handlers = () => import("./handlers.ts");

const verb = (action: TicketAction, description: string) =>
  waitVerb(action, description, [`systole ticket ${action} paris`])
    .argument("<ticket>", "its name")
    .runs(handlers, "changeTicket", action);

export const ticketCommand = commandGroup("ticket", "manage tickets, which decide the site that runs a service", [
  readVerb("list", "show the tickets, and the resources that depend on them", ["systole ticket list"]).runs(
    handlers,
    "listTickets",
  ),
  verb("grant", "grant a ticket to this cluster; no other site may have it").configure(withIfMissing),
  verb("revoke", "revoke a ticket; the resources that need it stop"),
  verb("standby", "put a ticket in standby: the resources that need it stop"),
  verb("activate", "end the standby of a ticket"),
]);

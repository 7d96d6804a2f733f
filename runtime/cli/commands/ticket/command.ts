// Defines `systole ticket`: the right of one site to run certain resources.

import type { Command } from "commander";
import type { TicketAction } from "../../../model/edits/ticket.ts";
import type { CliIo } from "../../io.ts";
import { commandGroup, nodeVerb, waitVerb } from "../../options.ts";
import type { ChangeOptions, SessionOptions } from "../../session.ts";

export function ticketCommand(io: CliIo): Command {
  const handlers = () => import("./handlers.ts");
  const verb = (action: TicketAction, description: string) =>
    waitVerb(action, description, [`systole ticket ${action} paris`])
      .argument("<ticket>", "its name")
      .action(async (name: string, options: ChangeOptions) =>
        (await handlers()).changeTicket(io, options, name, action),
      );
  return commandGroup("ticket", "manage tickets, which decide the site that runs a service", [
    nodeVerb("list", "show the tickets, and the resources that depend on them", ["systole ticket list"]).action(
      async (options: SessionOptions) => (await handlers()).listTickets(io, options),
    ),
    verb("grant", "grant a ticket to this cluster; no other site may have it"),
    verb("revoke", "revoke a ticket; the resources that need it stop"),
    verb("standby", "put a ticket in standby: the resources that need it stop"),
    verb("activate", "end the standby of a ticket"),
  ]);
}

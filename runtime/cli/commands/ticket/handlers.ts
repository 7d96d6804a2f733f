// Handlers of the ticket commands.

import * as library from "../../../client/tickets.ts";
import type { TicketAction } from "../../../model/edits/ticket.ts";
import { formatInstant } from "../../../model/values/iso8601.ts";
import { askForName } from "../../confirm.ts";
import type { CliIo } from "../../io.ts";
import { span } from "../../render/text.ts";
import { runChange } from "../../run-change.ts";
import { type ChangeOptions, type SessionOptions, withClient } from "../../session.ts";
import { formatTable } from "../../table.ts";

export async function listTickets(io: CliIo, options: SessionOptions): Promise<void> {
  const tickets = await withClient(io, options, library.listTickets);
  if (options.json) return io.out(`${JSON.stringify(tickets)}\n`);
  if (tickets.length === 0) return io.out("There are no tickets.\n");
  const rows = tickets.map(({ name, granted, standby, grantedEpochSeconds, leaseEndEpochSeconds, resources }) => {
    const state = granted ? (standby ? "granted, standby" : "granted") : "not granted";
    const since = grantedEpochSeconds === undefined ? "" : `last granted ${formatInstant(grantedEpochSeconds)}`;
    const lease = leaseEndEpochSeconds === undefined ? "" : ` until ${formatInstant(leaseEndEpochSeconds)}`;
    return [name, state + lease, resources.join(", "), span(since, "dim")];
  });
  io.out(`${formatTable(io, rows)}\n`);
}

export async function changeTicket(
  io: CliIo,
  options: ChangeOptions,
  name: string,
  action: TicketAction,
): Promise<void> {
  if (action === "grant" && !options.yes && !options.plan) {
    const warning = `If another site has the ticket ${name}, the services run twice and data is lost.`;
    await askForName(io, "the ticket's name", name, warning, "it was not granted");
  }
  await runChange(io, options, (session) => library.changeTicket(session, name, action));
}

// What the ticket commands do.

import { type TicketWish, ticketEdits, ticketsOf } from "../../../model/edits/ticket.ts";
import { formatInstant } from "../../../model/values/iso8601.ts";
import { askForName } from "../../confirm.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { columns, span } from "../../render/text.ts";
import { type ChangeOptions, queryCib, type SessionOptions, withClient } from "../../session.ts";
import { changeAndTell } from "../../tell-change.ts";

/** Prints the tickets. */
export async function listTickets(io: CliIo, options: SessionOptions): Promise<void> {
  const { cib } = await withClient(io, options, queryCib);
  const tickets = ticketsOf(cib);
  if (options.json) return io.out(`${JSON.stringify(tickets)}\n`);
  if (tickets.length === 0) return io.out("There are no tickets.\n");
  const rows = tickets.map(({ name, granted, standby, grantedEpochSeconds, resources }) => {
    const state = granted ? (standby ? "granted, standby" : "granted") : "not granted";
    const since = grantedEpochSeconds === undefined ? "" : `last granted ${formatInstant(grantedEpochSeconds)}`;
    return [span(name), span(state), span(resources.join(", ")), span(since, "dim")];
  });
  io.out(`${columns(rows, "  ", renderOptions(io)).join("\n")}\n`);
}

/** Grants, revokes or sets aside. Who grants one must know that no other site has it. */
export async function changeTicket(io: CliIo, options: ChangeOptions, name: string, wish: TicketWish): Promise<void> {
  if (wish === "grant" && !options.yes && !options.plan) {
    const warning = `If another site has the ticket ${name}, the services run twice and data is lost.`;
    await askForName(io, "the ticket's name", name, warning, "it was not granted");
  }
  const seconds = Math.floor(Date.now() / 1000);
  await changeAndTell(io, options, (cib) => ticketEdits(cib, name, wish, seconds));
}

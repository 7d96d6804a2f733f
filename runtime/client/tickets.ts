// Lists, grants and revokes the tickets of multi-site clusters.

import { type TicketAction, ticketEdits, ticketsOf } from "../model/edits/ticket.ts";
import type { Binder } from "./binding/binder.ts";
import { Change } from "./change/change.ts";
import type { Connection } from "./connection.ts";
import { queryCib, type Session } from "./session.ts";

export async function listTickets(connection: Connection) {
  return ticketsOf((await queryCib(connection)).cib);
}

/** Before a grant, the caller must know that no other site has the ticket: its services would run twice. */
export function changeTicket(session: Session, name: string, action: TicketAction): Change {
  const epochSeconds = Math.floor(Date.now() / 1000);
  return new Change(session, { edit: (cib) => ticketEdits(cib, name, action, epochSeconds) });
}

export const ticketOperations = ({ bind, checked, text, oneOf }: Binder) => ({
  list: bind(listTickets),
  change: checked(changeTicket, "change(name, action)", text, oneOf(["grant", "revoke", "standby", "activate"])),
});

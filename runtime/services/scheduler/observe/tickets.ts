// The state of tickets, from the status section.

import { childNamed, childrenNamed, type Element } from "../../../kernel/cib/element.ts";
import { isTrue } from "../../../model/values/text.ts";
import type { Ticket } from "./state.ts";

export function ticketsOf(cib: Element): Map<string, Ticket> {
  const tickets = new Map<string, Ticket>();
  for (const element of childrenNamed(childNamed(childNamed(cib, "status"), "tickets"), "ticket_state")) {
    const { id, granted, standby, "last-granted": lastGranted } = element.attributes;
    if (id === undefined) continue;

    const epochSeconds = Number.parseInt(lastGranted ?? "", 10);
    const lastGrantedEpochSeconds = epochSeconds >= 0 ? epochSeconds : undefined;
    tickets.set(id, { id, granted: isTrue(granted), standby: isTrue(standby), lastGrantedEpochSeconds, element });
  }
  return tickets;
}

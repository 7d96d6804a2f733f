// Carries tickets through the upgrade of a node whose earlier release has them only in memory.
//
// When such a node stops, it records its transient attributes in the configuration (kept-state.ts). So `stop
// --keep-services` copies the tickets into a transient attribute, and the upgraded node reads them from that record.

import type { Static } from "typebox";
import * as Type from "typebox";
import { Compile } from "typebox/schema";
import { type Element, element } from "../../kernel/cib/element.ts";
import { statusOf } from "../../kernel/cib/version.ts";
import { tryParseJson } from "../values/text.ts";
import { keptStateOf } from "./kept-state.ts";
import { statesIn, type TicketRecord, ticketRecords } from "./ticket-record.ts";

export const KEPT_TICKETS = "systole-kept-tickets";

const copySchema = Type.Object({
  /** An earlier release passes the attribute on to its next incarnation, whose tickets may differ. */
  incarnation: Type.Integer(),
  /** No grant survives a reboot. */
  boot: Type.String({ minLength: 1 }),
  /** The attributes of each <ticket_state>. */
  states: Type.Array(Type.Record(Type.String(), Type.String())),
});

const validator = Compile(copySchema);

/** The value of the attribute `KEPT_TICKETS`. */
export function copyTickets(cib: Element, incarnation: number, boot: string): string {
  const states = [...statesIn(statusOf(cib)).values()];
  return JSON.stringify({ incarnation, boot, states } satisfies Static<typeof copySchema>);
}

/** The tickets that the node has kept in this boot, with what remains of their leases at `epochMs`. */
export function keptTickets(cib: Element, nodeId: string, boot: string, epochMs: number): TicketRecord[] {
  const kept = keptStateOf(cib, nodeId);
  const copy = tryParseJson(new Map(kept?.attributes).get(KEPT_TICKETS) ?? "");
  // The copy counts only if the incarnation that stopped has written it, and the machine has not rebooted since.
  if (!validator.Check(copy) || copy.incarnation !== kept?.incarnation || copy.boot !== boot) return [];

  const states = copy.states.map((state) => element("ticket_state", state));
  return ticketRecords(element("status", {}, [element("tickets", {}, states)]), epochMs);
}

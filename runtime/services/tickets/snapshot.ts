// What a node saves of the tickets for its next incarnation.

import type { TicketRecord } from "../../model/records/ticket-record.ts";

export interface TicketSnapshot {
  readonly records: readonly TicketRecord[];
  /** The time from which the leases count: on the monotonic clock, including stalls. */
  readonly atMs: number;
}

/** Saves the tickets. This effect precedes the answer to the change that has caused it. */
export interface SaveTickets {
  readonly type: "save-tickets";
  readonly snapshot: TicketSnapshot;
}

// Violation: a node shows a grant of a ticket that it has seen revoked, even if it has restarted or rebooted since.
// `last-granted` identifies the grant.

import { elementAt } from "../../../runtime/kernel/cib/version.ts";
import { ticketPath } from "../../../runtime/model/edits/ticket.ts";
import type { Checker, Observation } from "../observations.ts";

export const TICKET = "site";

export const grantRequestId = (grant: string): string => `grant-${grant}`;

export class RevokedTicketReturns implements Checker {
  readonly name = "revoked-ticket-returns";
  readonly sees = ["cib", "change-answered"] as const;
  /** Until it is answered, a node may send its request again. */
  readonly #answered = new Set<string>();
  readonly #revoked = new Set<string>();

  see(seen: Observation): string | undefined {
    if (seen.seen === "change-answered" && seen.outcome.outcome === "done") this.#answered.add(seen.requestId);
    if (seen.seen !== "cib") return undefined;

    const { granted, "last-granted": grant = "" } = elementAt(seen.cib, ticketPath(TICKET))?.attributes ?? {};
    const key = `${seen.node.name} ${grant}`;
    if (granted === "false" && this.#answered.has(grantRequestId(grant))) this.#revoked.add(key);
    if (granted !== "true" || !this.#revoked.has(key)) return undefined;
    return `${seen.node.name} shows the grant ${grant} of the ticket ${TICKET} again, after its revocation`;
  }
}

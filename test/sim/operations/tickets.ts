// Grants and revokes a ticket on any node, with or without quorum. No resource needs it, so the other checkers expect
// the same.

import { ticketPath } from "../../../runtime/model/edits/ticket.ts";
import type { Random } from "../../../runtime/sim/random.ts";
import { grantRequestId, TICKET } from "../checkers/revoked-ticket-returns.ts";
import type { World } from "../world.ts";
import type { Script } from "./script.ts";

const MEAN_PAUSE_MS = 4_000;

/** Each request is made once: a repeated grant would rightly undo a revocation. */
export function* grantAndRevoke(world: World, random: Random): Script {
  const ask = (id: string, attributes: Readonly<Record<string, string>>): void => {
    const edits = [{ edit: "set", path: ticketPath(TICKET), attributes }] as const;
    random.pick(world.members).life?.input({ type: "change", request: { id, who: "operator", why: id, edits } });
  };

  const grant = `${Math.round(world.nowMs)}`;
  ask(grantRequestId(grant), { granted: "true", "last-granted": grant });
  yield random.exponential(MEAN_PAUSE_MS);

  ask(`revoke-${grant}`, { granted: "false" });
  yield random.exponential(MEAN_PAUSE_MS);
  return true;
}

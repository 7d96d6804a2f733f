// Asks for the vetoes of promoted instances in place of a client, which cannot plan a change if it sees only a part of
// the CIB.

import { checkVetoes, isVeto } from "../../client/change/veto.ts";
import type { MoveGoal } from "../../client/wait/goal.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { addedPromotion } from "../../model/edits/move.ts";
import { SystoleError } from "../../os/errors.ts";
import type { Limited } from "./limited.ts";

/** @throws SystoleError `not-allowed`: only an administrator can override a veto. */
export async function requireConsent({ name, privileges, call }: Limited, after: Element): Promise<void> {
  const promotion = addedPromotion(privileges.cib, after);
  const goal: MoveGoal | undefined = promotion && { ...promotion, kind: "moved", place: "promoted", promoted: true };
  try {
    await checkVetoes(
      { who: name, call: async (method, params) => await call(method, params) },
      privileges.cib,
      after,
      {},
      goal,
    );
  } catch (error) {
    if (!(error instanceof SystoleError) || !isVeto(error)) throw error;
    const text = privileges.mentionsHidden(error.message)
      ? `This change would disturb a resource that ${name} cannot read, and its agent has not consented. Nothing was changed.`
      : error.message;
    throw new SystoleError("not-allowed", `${text} Only an administrator can override this.`);
  }
}

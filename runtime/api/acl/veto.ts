// Checks a change in place of a client that sees only a part of the CIB, and so can neither plan it nor read the
// reports of agents.

import { checkVetoes, isVeto } from "../../client/change/veto.ts";
import type { MoveGoal } from "../../client/wait/goal.ts";
import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { addedPromotion } from "../../model/edits/move.ts";
import { restartedResource } from "../../model/edits/restart.ts";
import { isDegradedBy, readReport, reportAttribute } from "../../model/records/resource-report.ts";
import { SystoleError } from "../../os/errors.ts";
import { transientAttribute } from "../../services/attributes/edits.ts";
import type { Limited } from "./limited.ts";

/**
 * Asks the affected agents whether they veto the change.
 * @throws SystoleError `not-allowed`: only an administrator can override a veto.
 */
export async function requireConsent({ name, privileges, call }: Limited, after: Element): Promise<void> {
  // If the change promotes a resource on a certain node, the agent is asked about that node as the target.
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

/** @throws SystoleError `not-allowed` if the edits restart an instance that reports that it could not start again. */
export function requireStartable({ privileges: { cib } }: Limited, edits: readonly CibEdit[]): void {
  for (const edit of edits) {
    if (edit.edit !== "set") continue;

    const resource = restartedResource(edit);
    const nodeId = edit.path.find(({ name }) => name === "node_state")?.id;
    if (resource === undefined || nodeId === undefined) continue;

    const report = readReport(transientAttribute(cib, nodeId, reportAttribute(resource)));
    if (isDegradedBy(report, "unstartable"))
      throw new SystoleError(
        "not-allowed",
        `Not restarted: ${resource} could not start again. See "systole status", or ask an administrator.`,
      );
  }
}

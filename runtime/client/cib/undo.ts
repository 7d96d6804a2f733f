// Undoes one change of the history.

import { undoEdits } from "../../model/edits/undo.ts";
import { orThrow } from "../../os/errors.ts";
import { Change } from "../change/change.ts";
import type { Session } from "../session.ts";
import { readChange } from "./history.ts";

export async function undoChange(session: Session, number: number): Promise<Change> {
  const { entry, before, after } = await readChange(session, number);
  return new Change(session, {
    edit: (now) => {
      const plan = orThrow(undoEdits(number, { before, after, now }));
      return plan.edits.length === 0 ? plan : { ...plan, summary: `undo of change ${number}: ${entry.why}` };
    },
    // Skip the check of agents and parameters: the cluster has accepted the earlier configuration before.
    force: true,
  });
}

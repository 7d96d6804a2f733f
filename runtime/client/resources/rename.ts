// Renames a resource. A service is stopped under its old id first, because agents find what they run by that id.

import type { Element } from "../../kernel/cib/element.ts";
import { idOf } from "../../model/cib/elements.ts";
import { resourceIds } from "../../model/cib/resources.ts";
import { commandLine } from "../../model/command-line.ts";
import { metaTarget } from "../../model/edits/meta.ts";
import { deleteOption, readOption, setOption } from "../../model/edits/options.ts";
import { type EditResult, findResource, joinPlans, plan, planInTurn, withCautions } from "../../model/edits/plan.ts";
import { renameResourceEdits, runsUnderId } from "../../model/edits/rename.ts";
import { orThrow } from "../../os/errors.ts";
import { Change, type ChangeSpec } from "../change/change.ts";
import { requireWholeCib } from "../cib/whole.ts";
import { activeServices } from "../left-running.ts";
import { queryCib, type Session } from "../session.ts";
import { afterStep, loadSnapshots, stopIfActive } from "./stop-step.ts";

/** Changes the id of a resource, and all references to it. `apply` waits until a running service has stopped. */
export async function renameResource(session: Session, id: string, to: string): Promise<Change> {
  const { cib: initial } = await queryCib(session);
  // The whole CIB is needed, because ACLs could hide a reference to the resource.
  requireWholeCib(initial);
  const { element, isFenceDevice } = orThrow(findResource(initial, id));
  const from = idOf(element);
  const rename = (cib: Element) => refusedOrphan(cib, to) ?? renameResourceEdits(cib, from, to);

  // Rename without a stop where none is needed. A fence device is never stopped: while disabled, it could not fence.
  if (!runsUnderId(element) || isFenceDevice || from === to) return new Change(session, { edit: rename });

  const snapshotOf = await loadSnapshots();

  // The CIB from before the stop, from which the rename restores the target roles.
  let enabled = initial;
  let isStopNeeded = false;
  const stop = new Change(session, {
    edit: (cib) => {
      orThrow(rename(cib));
      const { edits } = orThrow(stopIfActive(cib, from, snapshotOf(cib)));
      [enabled, isStopNeeded] = [cib, edits.length > 0];
      const undo = commandLine("resource", "start", from);
      const summary = `"${from}" is disabled for its rename. If that does not follow, "${undo}" enables it again.`;
      const note = `"${from}" is stopped under its old id first, with all that depends on it. Then it starts as "${to}".`;
      return withCautions(plan(edits, summary), isStopNeeded ? [note] : []);
    },
    goal: () => ({ kind: "stopped", resources: [from], otherwise: notRenamedText(from, isStopNeeded) }),
  });

  const edit = (cib: Element): EditResult => {
    const steps = [...resourceIds(element).map((part) => (now: Element) => roleEdits(now, part, enabled)), rename];
    const parts = planInTurn(cib, steps, (now, step) => step(now));
    return "refused" in parts ? parts : joinPlans(parts, parts.at(-1)?.summary ?? "");
  };
  const goal: ChangeSpec["goal"] = () => (isStopNeeded ? { kind: "running", resources: [to] } : undefined);
  return new Change(session, { edit, goal, ...afterStep(stop) });
}

function notRenamedText(id: string, isDisabled: boolean): string {
  const remedy = ` It stays disabled. To enable it again: ${commandLine("resource", "start", id)}`;
  return `"${id}" was not renamed.${isDisabled ? remedy : ""}`;
}

/** Gives a resource the target role that it has in `earlier`. */
function roleEdits(cib: Element, id: string, earlier: Element): EditResult {
  const target = metaTarget(orThrow(findResource(cib, id)));
  const role = readOption(metaTarget(orThrow(findResource(earlier, id))), "target-role");
  return plan(
    role === undefined ? deleteOption(target, "target-role") : setOption(cib, target, "target-role", role),
    "",
  );
}

/** Refuses the id of a deleted resource that still runs: the renamed resource would take that service for its own. */
function refusedOrphan(cib: Element, to: string): EditResult | undefined {
  const host = activeServices(cib).find(({ resources }) => resources.includes(to));
  if (host === undefined || !("refused" in findResource(cib, to))) return undefined;
  return { refused: `A deleted resource "${to}" still runs on ${host.node}. Choose another name.`, code: "exists" };
}

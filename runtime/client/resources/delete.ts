// Deletes resources, after stopping them.

import { applyEdits } from "../../kernel/cib/edits.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import { commandLine } from "../../model/command-line.ts";
import { type EditPlan, type EditResult, type Refused, withCautions } from "../../model/edits/plan.ts";
import { deleteEdits, deletionRoot } from "../../model/edits/remove.ts";
import { editEach } from "../../model/edits/selection.ts";
import { remoteKeyRecords } from "../../model/records/cluster-secrets.ts";
import { orThrow, SystoleError } from "../../os/errors.ts";
import { resolveSelector, type Selector } from "../arguments.ts";
import { Change } from "../change/change.ts";
import { leftOffline } from "../left-running.ts";
import { queryCib, type Session } from "../session.ts";
import type { Snapshot } from "../wait/snapshot.ts";
import { afterStep, loadSnapshots, stopIfActive } from "./stop-step.ts";

export interface DeleteOptions {
  /** Also deletes a resource that other parts of the configuration need, or that an offline node has left running. */
  readonly force?: boolean;
  /** Default: true. `apply` then stops the resources, and deletes them only once they have stopped. */
  readonly stopFirst?: boolean;
}

export async function deleteResources(
  session: Session,
  selector: Selector,
  options: DeleteOptions = {},
): Promise<Change> {
  const ids = resolveSelector((await queryCib(session)).cib, selector);
  const edit = (now: Element) =>
    editEach(now, { ids }, (cib, id) => refusedNode(cib, id) ?? deleteEdits(cib, id, options.force === true));
  const forceRemoval = options.force === true;
  if (options.stopFirst === false) return new Change(session, { edit, forceRemoval });

  const snapshotOf = await loadSnapshots();
  const stop = new Change(session, {
    edit: async (cib) => {
      orThrow(edit(cib));
      const before = snapshotOf(cib);
      const result = editEach(cib, { ids }, (now, id) => stopRoot(now, id, before));
      if (!("refused" in result)) return options.force ? await withDependents(result, before, ids) : result;
      if (result.code !== "unmanaged") return result;
      throw new SystoleError("unmanaged", result.refused, { data: { option: "stopFirst" } });
    },
    goal: (cib) => ({
      kind: "stopped",
      resources: ids,
      left: leftOffline(cib),
      otherwise: notDeletedText(snapshotOf(cib), ids),
    }),
  });

  return new Change(session, { edit, forceRemoval, ...afterStep(stop) });
}

/**
 * Adds a warning about the dependents that the stop interrupts. The stop obeys the configured order, as an application
 * must stop before its file system, so it also stops resources that are not deleted.
 */
async function withDependents(stop: EditPlan, before: Snapshot, ids: readonly string[]): Promise<EditPlan> {
  const { disruptions } = await import("../change/plan.ts");
  const edited = applyEdits(before.cib, stop.edits);
  const stopped = edited.ok
    ? disruptions(before.cib, edited.cib).map(({ subject }) => before.primitiveOf(subject))
    : [];

  const deleted = before.partsOf(ids);
  const others = [...new Set(stopped)].filter((id) => !deleted.includes(id));
  if (others.length === 0) return stop;

  const text = `This interrupts ${others.join(", ")} until the deletion.`;
  const advice = "To avoid that, first take the resource out of its group, or remove its constraints.";
  return withCautions({ ...stop, summary: `${stop.summary} ${text}` }, [`${text} ${advice}`]);
}

/**
 * Refuses the connection of a remote node: deleting it alone would leave the node's key, attributes and constraints.
 */
function refusedNode(cib: Element, id: string): Refused | undefined {
  if (remoteNodes(cib).get(id)?.kind !== "remote" || !remoteKeyRecords(cib).has(id)) return undefined;

  const remove = commandLine("remote", "remove", id);
  const text = `"${id}" is the connection of a remote node, so nothing was changed. "${remove}" moves its services away, revokes its key and deletes it.`;
  return { refused: text, code: "protected" };
}

/** The text for a failed deletion. It names the resources that `stopRoot` has disabled, because they stay disabled. */
function notDeletedText(before: Snapshot, chosen: readonly string[]): string {
  const disabled = chosen.flatMap((id) => {
    const whole = deletionRoot(before.cib, id);
    const stop = stopRoot(before.cib, id, before);
    if ("refused" in whole || "refused" in stop || stop.edits.length === 0) return [];
    return [whole.element.attributes["id"] ?? id];
  });
  if (disabled.length === 0) return "Nothing was deleted.";
  return `Nothing was deleted. Now disabled: ${disabled.join(", ")}. To enable again: systole resource start ${disabled.join(" ")}`;
}

/** The edits that stop what the deletion removes: the resource, or its clone or group if that would become empty. */
function stopRoot(cib: Element, id: string, before: Snapshot): EditResult {
  const whole = deletionRoot(cib, id);
  return "refused" in whole ? whole : stopIfActive(cib, whole.element.attributes["id"] ?? id, before);
}

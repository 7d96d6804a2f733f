// Deletes resources, after stopping them.

import type { Element } from "../../kernel/cib/element.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import { commandLine } from "../../model/command-line.ts";
import { findStatus } from "../../model/edits/move.ts";
import { type EditResult, plan, type Refused } from "../../model/edits/plan.ts";
import { deleteEdits, deletionRoot } from "../../model/edits/remove.ts";
import { stopEdits } from "../../model/edits/resource.ts";
import { editEach } from "../../model/edits/selection.ts";
import { remoteKeyRecords } from "../../model/records/cluster-secrets.ts";
import { clusterStatus } from "../../model/status.ts";
import { orThrow, refused, SystoleError } from "../../os/errors.ts";
import { resolveSelector, type Selector } from "../arguments.ts";
import { Change } from "../change/change.ts";
import { leftOffline } from "../left-running.ts";
import { queryCib, type Session } from "../session.ts";
import type { Snapshot } from "../wait/snapshot.ts";
import { isActive, isManaged } from "./state.ts";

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

  // The scheduler is large.
  const { Snapshot } = await import("../wait/snapshot.ts");
  const snapshotOf = (cib: Element) => new Snapshot(cib, clusterStatus(cib, undefined, { epochMs: Date.now() }));
  const stop = new Change(session, {
    edit: (cib) => {
      orThrow(edit(cib));
      const before = snapshotOf(cib);
      const result = editEach(cib, { ids }, (now, id) => stopIfActive(now, id, before));
      if (!("refused" in result) || result.code !== "unmanaged") return result;
      throw new SystoleError("unmanaged", result.refused, { data: { option: "stopFirst" } });
    },
    goal: (cib) => ({
      kind: "stopped",
      resources: ids,
      left: leftOffline(cib),
      otherwise: notDeletedText(snapshotOf(cib), ids),
    }),
  });

  return new Change(session, {
    edit,
    forceRemoval,
    step: stop,
    prepare: async (applyOptions, applyStep) => {
      if (applyOptions.signal?.aborted) throw refused("interrupted", "Cancelled. Nothing was changed.");
      const { changed, summary, settled } = await applyStep(stop);
      if (changed) applyOptions.onProgress?.({ kind: "step", text: summary });
      await settled(applyOptions);
    },
  });
}

/**
 * The deletion of its connection alone would leave the key, the attributes and the constraints of a remote node behind.
 */
function refusedNode(cib: Element, id: string): Refused | undefined {
  if (remoteNodes(cib).get(id)?.kind !== "remote" || !remoteKeyRecords(cib).has(id)) return undefined;

  const remove = commandLine("remote", "remove", id);
  const text = `"${id}" is the connection of a remote node, so nothing was changed. "${remove}" moves its services away, revokes its key and deletes it.`;
  return { refused: text, code: "protected" };
}

/** Names the resources that `stopIfActive` has disabled, because they stay so. */
function notDeletedText(before: Snapshot, chosen: readonly string[]): string {
  const disabled = chosen.flatMap((id) => {
    const whole = deletionRoot(before.cib, id);
    const stop = stopIfActive(before.cib, id, before);
    if ("refused" in whole || "refused" in stop || stop.edits.length === 0) return [];
    return [whole.element.attributes["id"] ?? id];
  });
  if (disabled.length === 0) return "Nothing was deleted.";
  return `Nothing was deleted. Now disabled: ${disabled.join(", ")}. To enable again: systole resource start ${disabled.join(" ")}`;
}

/** A planned start counts as active: it may be under way, and the CIB shows it only when it has ended. */
function stopIfActive(cib: Element, id: string, before: Snapshot): EditResult {
  const whole = deletionRoot(cib, id);
  if ("refused" in whole) return whole;
  const own = whole.element.attributes["id"] ?? id;
  const status = findStatus(before.status.resources, own);
  const parts = before.partsOf([own]);
  const isStarting = (part: string) =>
    before.planned(part).actions.some(({ operation }) => operation === "start" || operation === "migrate_from");
  const offline = leftOffline(cib).map(({ node }) => node);
  if (status === undefined || !(isActive(status, offline) || parts.some(isStarting)))
    return plan([], `"${own}" does not run${offline.length === 0 ? "" : " on any online node"}.`);
  const hosts = parts.flatMap((part) => before.active(part)).map(({ node }) => node);
  const host = before.status.nodes.find((one) => one.maintenance && one.state === "online" && hosts.includes(one.name));
  if (before.status.maintenance || host !== undefined) {
    const option = before.status.maintenance ? "" : ` --node ${host?.name}`;
    const text = `"${own}" runs in maintenance, so the cluster cannot stop it. Run "systole maintenance off${option}" first.`;
    return { refused: text, code: "unmanaged" };
  }
  if (isManaged(status)) return stopEdits(cib, own);
  const text = `"${own}" runs and is not managed, so the cluster cannot stop it. Run "systole resource manage ${own}" first.`;
  return { refused: text, code: "unmanaged" };
}

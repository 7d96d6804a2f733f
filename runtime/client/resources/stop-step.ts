// The first step of a change that needs a resource to be stopped, as a deletion or a rename does.

import type { Element } from "../../kernel/cib/element.ts";
import { findStatus } from "../../model/edits/move.ts";
import { type EditResult, plan } from "../../model/edits/plan.ts";
import { stopEdits } from "../../model/edits/resource.ts";
import { clusterStatus } from "../../model/status.ts";
import { refused } from "../../os/errors.ts";
import type { Change, ChangeSpec } from "../change/change.ts";
import { leftOffline } from "../left-running.ts";
import type { Snapshot } from "../wait/snapshot.ts";
import { isActive, isManaged } from "./state.ts";

/** The scheduler is large, so it is loaded on demand. */
export async function loadSnapshots(): Promise<(cib: Element) => Snapshot> {
  const { Snapshot } = await import("../wait/snapshot.ts");
  return (cib) => new Snapshot(cib, clusterStatus(cib, undefined, { epochMs: Date.now() }));
}

/** Makes a change apply `step` first, and wait for its goal. */
export function afterStep(step: Change): Pick<ChangeSpec, "step" | "prepare"> {
  return {
    step,
    prepare: async (options, applyStep) => {
      if (options.signal?.aborted) throw refused("interrupted", "Cancelled. Nothing was changed.");
      const { changed, summary, settled } = await applyStep(step);
      if (changed) options.onProgress?.({ kind: "step", text: summary });
      await settled(options);
    },
  };
}

/**
 * The edits that stop a resource, or none if it is not active. A planned start counts as active: it may be under way,
 * and the CIB shows it only when it has ended.
 */
export function stopIfActive(cib: Element, id: string, before: Snapshot): EditResult {
  const status = findStatus(before.status.resources, id);
  const parts = before.partsOf([id]);
  const isStarting = (part: string) =>
    before.planned(part).actions.some(({ operation }) => operation === "start" || operation === "migrate_from");
  const offline = leftOffline(cib).map(({ node }) => node);
  if (status === undefined || !(isActive(status, offline) || parts.some(isStarting)))
    return plan([], `"${id}" does not run${offline.length === 0 ? "" : " on any online node"}.`);

  const hosts = parts.flatMap((part) => before.active(part)).map(({ node }) => node);
  const host = before.status.nodes.find(
    (node) => node.maintenance && node.state === "online" && hosts.includes(node.name),
  );
  if (before.status.maintenance || host !== undefined) {
    const option = before.status.maintenance ? "" : ` --node ${host?.name}`;
    const text = `"${id}" runs in maintenance, so the cluster cannot stop it. Run "systole maintenance off${option}" first.`;
    return { refused: text, code: "unmanaged" };
  }

  if (isManaged(status)) return stopEdits(cib, id);
  const text = `"${id}" runs and is not managed, so the cluster cannot stop it. Run "systole resource manage ${id}" first.`;
  return { refused: text, code: "unmanaged" };
}

// Applies a previewed action, and reports only what was observed.

import { harmsOf, requireBase, requireNoNewHarm } from "../../client/change/approval.ts";
import type { Approval } from "../../client/change/types.ts";
import { confirmFenced } from "../../client/fencing.ts";
import type { ApplyOptions, Cluster } from "../../client/mod.ts";
import { confirmableNode } from "../../client/nodes/confirmation-plan.ts";
import { planFence } from "../../client/nodes/fence-plan.ts";
import { planCleanup } from "../../client/resources/cleanup-plan.ts";
import { queryCib } from "../../client/session.ts";
import { awaitGoal } from "../../client/wait/await-goal.ts";
import { given } from "../../kernel/objects.ts";
import { baseId } from "../../model/cib/resources.ts";
import { errorText, SystoleError } from "../../os/errors.ts";
import { changeOf } from "./changes.ts";
import type { Action, ActionOf, Outcome } from "./contract.ts";

/** The error codes that mean that the operation was carried out, and has failed. */
const FAILED: ReadonlySet<string> = new Set(["held", "fence-failed"]);
/** The error codes after which the cluster may have acted, or may yet act. The category `unavailable` counts too. */
const UNDECIDED: ReadonlySet<string> = new Set(["coordinator-changed", "timeout", "interrupted"]);

/** Never rejects. The outcome is not redacted. */
export async function applyAction(
  cluster: Cluster,
  action: Action,
  approval: Approval,
  options: ApplyOptions,
): Promise<Outcome> {
  let isCommitted = false;
  try {
    if (action.action === "fence") {
      return { state: "done", text: await fenceApproved(cluster, action, approval, options), details: [] };
    }

    if (action.action === "confirm-fence") {
      // The node may have come back since the preview.
      const node = await confirmableNode(cluster.connection, action.node);
      const text = await confirmFenced(cluster.connection, node, given({ signal: options.signal }));
      return { state: "done", text, details: [] };
    }

    if (action.action === "cleanup") {
      const { text, starting } = await cleanupApproved(cluster, action, approval, options);
      isCommitted = true;
      return { state: "done", text: [text, ...(await awaitStarts(cluster, starting, options))].join(" "), details: [] };
    }

    const applied = await (await changeOf(cluster, action)).applyApproved(approval, options);
    isCommitted = true;
    options.onProgress?.({ kind: "waiting", text: "The change is committed. Waiting for the cluster." });
    // The summary of an undo is not shown: it quotes an earlier reason, which may contain secrets that cannot be
    // redacted because they have left the configuration.
    const doneText = action.action === "undo" ? `Change ${action.number} is undone.` : applied.summary;
    return { state: "done", text: await applied.settled({ ...options, doneText }), details: [] };
  } catch (error) {
    return outcomeOf(error, isCommitted);
  }
}

/** Fences a node if the preview still holds. A fence request carries no version, so the check is not atomic with it. */
async function fenceApproved(
  cluster: Cluster,
  action: ActionOf<"fence">,
  { base, harms }: Approval,
  { signal }: ApplyOptions,
): Promise<string> {
  const { connection } = cluster;
  await requireBase(connection, base, await queryCib(connection));
  requireNoNewHarm(harms, (await planFence(connection, action.node)).harms);
  return cluster.fencing.fence(action.node, { action: action.power, ...(signal && { signal }) });
}

/**
 * Cleans up if the preview still holds, a check that is not atomic with the request. `starting`: the primitives that
 * should then start.
 */
async function cleanupApproved(
  cluster: Cluster,
  { resource }: ActionOf<"cleanup">,
  { base, harms }: Approval,
  { signal }: ApplyOptions,
): Promise<{ text: string; starting: string[] }> {
  const { connection } = cluster;
  await requireBase(connection, base, await queryCib(connection));
  const plan = await planCleanup(connection, resource);
  requireNoNewHarm(harms, harmsOf(plan));
  const starts = plan.actions.filter((action) => action.kind === "start" && !action.blocked);
  const starting = [...new Set(starts.map(({ subject }) => baseId(subject)))];
  return { text: await cluster.resources.cleanup(resource, signal), starting };
}

async function awaitStarts({ connection }: Cluster, resources: string[], options: ApplyOptions): Promise<string[]> {
  if (resources.length === 0) return [];
  const { cib } = await queryCib(connection);
  const goal = { kind: "running", resources, otherwise: "The earlier failures were cleared." } as const;
  return [await awaitGoal(connection, { before: cib, after: cib }, goal, options)];
}

function outcomeOf(error: unknown, isCommitted: boolean): Outcome {
  if (!(error instanceof SystoleError)) return { state: "unknown", code: "bug", text: errorText(error), details: [] };
  const { code, category, message: text, details, data } = error;
  // Prefer the bare problem to a message that begins with "Failed:", because the page's heading says that already.
  const problem = typeof data["problem"] === "string" ? data["problem"] : text;
  if (FAILED.has(code)) return { state: "failed", code, text: problem, details };
  const isUndecided = UNDECIDED.has(code) || (category === "unavailable" && code !== "veto-unknown");
  if (isCommitted || isUndecided) return { state: "unknown", code, text, details };
  return { state: code === "stale" ? "stale" : "refused", code, text, details };
}

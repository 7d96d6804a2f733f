// Restarts the services after `systole cluster stop --start-again`, once all nodes have rejoined or the wait for them is
// over. Then removes the location constraints by which `cluster stop` made each service return to its node.

import type { Element } from "../../../kernel/cib/element.ts";
import type { CibEdit } from "../../../kernel/messages.ts";
import { momentAt } from "../../../model/cib/moment.ts";
import { configSection } from "../../../model/cib/sections.ts";
import { nodeState, nodeStatePath } from "../../../model/cib/status-section.ts";
import { clearPlacementEdits, releaseEdits } from "../../../model/edits/cluster-stop.ts";
import { pendingAttributes } from "../../../model/pending-attributes.ts";
import { awaitedNodes, formatNodeIds, holdOf, STARTS_AT, startTimeOf } from "../../../model/records/cluster-stop.ts";
import { formatInstant, parseInstant } from "../../../model/values/iso8601.ts";
import type { ControllerContext } from "../effects.ts";

/** How long a primary view waits for missing nodes. */
export const MISSING_NODES_WAIT_MS = 300_000;
/** The recorded time is corrected if it is off by more, as after a step of the wall clock. */
const CLOCK_TOLERANCE_MS = 5_000;

export class ClusterRestart {
  /** The end of the wait, by the monotonic clock: the wall clock is often stepped soon after a boot. */
  deadlineMs: number | undefined;

  clear(): void {
    this.deadlineMs = undefined;
  }

  /** Begins, records or ends the wait. Call it when the node states match the view. */
  reconcile(context: ControllerContext): void {
    const { writer, nowMs, epochMs } = context;
    const missing = context.primary ? awaitedNodes(writer.working, context.incarnationOf) : undefined;
    if (missing === undefined) {
      this.clear();
      recordStartTime(undefined, context);
      return;
    }

    // A new coordinator continues the recorded wait.
    const recorded = startTimeOf(writer.working);
    const recordedLeftMs = (parseInstant(recorded ?? "") ?? Number.POSITIVE_INFINITY) * 1000 - epochMs;
    this.deadlineMs ??= nowMs + Math.min(recordedLeftMs, MISSING_NODES_WAIT_MS);

    const leftMs = this.deadlineMs - nowMs;
    if (missing.length > 0 && this.deadlineMs > nowMs) {
      const isAccurate = Math.abs(recordedLeftMs - leftMs) <= CLOCK_TOLERANCE_MS;
      recordStartTime(isAccurate ? recorded : formatInstant(Math.ceil((epochMs + leftMs) / 1000)), context);
      return;
    }

    this.clear();
    startServices(missing, context);
    recordStartTime(undefined, context);
  }
}

/** Sets `STARTS_AT` on the admitted members, and removes it from the others. */
function recordStartTime(time: string | undefined, { config, writer, incarnationOf }: ControllerContext): void {
  const edits = config.nodes.flatMap(({ id }): CibEdit[] => {
    const state = nodeState(writer.working, `${id}`);
    const wanted = time !== undefined && incarnationOf(id) !== undefined ? time : undefined;
    if (state === undefined || state.attributes[STARTS_AT] === wanted) return [];
    return [{ edit: "set", path: nodeStatePath(`${id}`), attributes: { [STARTS_AT]: wanted ?? null } }];
  });
  if (edits.length > 0) writer.writeForView(edits, undefined);
}

/** Makes the change of `systole cluster start --without`. */
function startServices(without: readonly string[], context: ControllerContext): void {
  const { working } = context.writer;
  const released = releaseEdits(working, without);
  if ("refused" in released) return;
  context.writer.write(released.edits);

  if (without.length === 0) {
    const text = "all nodes are back after the stop of the cluster, so the services start again";
    context.report({ kind: "note", code: "cluster-starts", text, severity: "info" });
  } else {
    const text = `the wait after the stop of the cluster is over, so the services start without ${formatNodeIds(working, without)}`;
    context.report({ kind: "note", code: "cluster-starts", text, severity: "warning" });
  }
  context.replan("the cluster starts again");
}

/** A cache of the constraint sections that have no such constraints, because every empty plan checks for them. */
const withoutPlacements = new WeakSet<Element>();

/** Removes the constraints that return the services to their nodes. Call when a plan has nothing left to do. */
export function clearPlacements(context: ControllerContext): void {
  const { working } = context.writer;
  const constraints = configSection(working, "constraints");
  if (
    !context.primary ||
    constraints === undefined ||
    withoutPlacements.has(constraints) ||
    holdOf(working) !== undefined
  )
    return;

  const edits = clearPlacementEdits(working);
  if (edits.length === 0) {
    withoutPlacements.add(constraints);
    return;
  }

  // Services with a ping rule have yet to start. The first result causes the next plan.
  const pending = pendingAttributes(working, momentAt(context.epochMs, context.config.timeZoneOffsetMinutes));
  if (pending.some(({ source }) => source !== undefined)) return;

  context.writer.write(edits);
  // The coordinator's own edits cause no plan.
  if (context.writer.working !== working) context.replan("the services are no longer held where they were");
}

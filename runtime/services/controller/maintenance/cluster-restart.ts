// Restarts the services after `systole cluster stop`, once all nodes have rejoined. Then removes the location
// constraints by which that command made each service return to its node.

import type { Element } from "../../../kernel/cib/element.ts";
import { momentAt } from "../../../model/cib/moment.ts";
import { configSection } from "../../../model/cib/sections.ts";
import { clearPlacementEdits, releaseEdits } from "../../../model/edits/cluster-stop.ts";
import { pendingAttributes } from "../../../model/pending-attributes.ts";
import { holdOf, isDueToStart } from "../../../model/records/cluster-stop.ts";
import type { ControllerContext } from "../effects.ts";

/** Starts the services once all nodes are back, if that was requested. */
export function restartServicesIfDue(context: ControllerContext): void {
  const { working } = context.writer;
  // The hold is the property set by which `cluster stop` keeps all services stopped.
  if (holdOf(working) === undefined || !isDueToStart(working, context.incarnationOf)) return;
  const released = releaseEdits(working);
  if ("refused" in released) return;
  context.writer.write(released.edits);
  const text = "all nodes are back after the stop of the cluster, so the services start again";
  context.report({ kind: "note", code: "cluster-starts", text, severity: "info" });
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

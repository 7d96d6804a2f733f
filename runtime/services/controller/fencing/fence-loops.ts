// Keeps the record of the resources that have got a node fenced (model/records/fence-loops.ts).

import { FEATURES } from "../../../kernel/release.ts";
import { OCF } from "../../../model/cib/ocf-codes.ts";
import { baseId } from "../../../model/cib/resources.ts";
import { findAnyNode } from "../../../model/edits/plan.ts";
import { countFenceEdits, endSeriesEdits, isLoop } from "../../../model/records/fence-loops.ts";
import type { OperationResult } from "../../operation.ts";
import type { GraphAction } from "../../transition.ts";
import { type ControllerContext, nodeName, nodeNamed } from "../effects.ts";
import { isConfigured } from "../maintenance/kept-services.ts";

/**
 * Counts a fence for a failed operation. That happens when it begins, because its target may be this coordinator. The
 * fence does not wait for the commit.
 */
export function countFence({ node = "", cause }: GraphAction, context: ControllerContext): void {
  const { writer, config, primary, featureLevel } = context;
  const resource = cause?.code === "resource-failed" ? cause.resource : undefined;
  const incarnation = context.incarnationOf(nodeNamed(config, node)?.id ?? node);
  if (resource === undefined || incarnation === undefined || !primary || featureLevel < FEATURES.fenceLoops) return;

  writer.write(countFenceEdits(writer.working, baseId(resource), node, incarnation));
}

/** A successful stop ends a series of fences that is no loop yet. */
export function noteStop({ operation, node, status, rc }: OperationResult, context: ControllerContext): void {
  const { writer, config, primary } = context;
  if (operation.action !== "stop" || status !== "done" || rc !== OCF.ok || !primary) return;

  const [resource, name] = [baseId(operation.resource.id), nodeName(config, node)];
  writer.write(endSeriesEdits(writer.working, (one) => one.resource === resource && one.node === name && !isLoop(one)));
}

/** Drops the series whose resource or node is gone, so that another one with that name starts afresh. */
export function dropObsoleteSeries({ writer, primary }: ControllerContext): void {
  const cib = writer.working;
  if (primary)
    writer.write(
      endSeriesEdits(cib, (one) => !isConfigured(cib, one.resource) || "refused" in findAnyNode(cib, one.node)),
    );
}

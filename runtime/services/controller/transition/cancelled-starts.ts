// Cancels a pending start when its resource is stopped, deleted, or gets another agent or other parameters.
//
// Only the configuration decides. A start may be the recovery of a database, so it goes on after a cleanup, and if a
// plan merely prefers another node. The result of a cancelled start makes the next plan stop the resource
// (model/history/replay.ts).
//
// The exception is a check, which only observes and keeps no data. Its start waits for a service, and would hold up
// that service's recovery until its timeout.

import { element } from "../../../kernel/cib/element.ts";
import { groupBy } from "../../../kernel/objects.ts";
import { FEATURES } from "../../../kernel/release.ts";
import { configurationAt } from "../../../model/cib/configuration.ts";
import { lastWritten } from "../../../model/cib/moment.ts";
import { agentOf, baseId, readPrimitive } from "../../../model/cib/resources.ts";
import { prerequisitesOf } from "../../../model/dependencies.ts";
import { ENTRY } from "../../../model/history/entries.ts";
import { traitsOf } from "../../../model/plugins/traits.ts";
import { type Operation, sameParameters } from "../../operation.ts";
import { isConnection } from "../../remote/messages.ts";
import type { Agent, Observation } from "../../scheduler/mod.ts";
import { changeOf, define, observe } from "../../scheduler/read.ts";
import type { GraphAction, TransitionGraph } from "../../transition.ts";
import type { ControllerContext } from "../effects.ts";
import { operationOf } from "./operations.ts";
import type { PendingOperation, PendingOperations } from "./pending-operations.ts";

/** Call once for each plan. `graph` is undefined if the plan is over. */
export function cancelUnwantedStarts(
  operations: PendingOperations,
  graph: TransitionGraph | undefined,
  context: ControllerContext,
): void {
  const starts = operations.all.filter(isCancellable);
  if (starts.length === 0 || context.featureLevel < FEATURES.cancelledStarts) return;

  for (const pending of starts) if (isStrandedCheck(pending, graph, context)) cancel(pending, operations, context);

  // A start that the plan still has is wanted, even with the former parameters of a halted rollout.
  const actions = graph?.synapses.flatMap(({ action }) => (action.operation === "start" ? action : [])) ?? [];
  const planned = groupBy(actions, ({ primitive }) => primitive?.id);
  const unplanned = starts
    .filter(isCancellable)
    .filter(({ operation }) => !planned.get(operation.resource.id)?.some((action) => isSameStart(action, operation)));
  if (unplanned.length === 0) return;

  const { config, writer, epochMs } = context;
  const { md5Hex, timeZoneOffsetMinutes } = config;
  const nowEpochSeconds = Math.floor(epochMs / 1000);
  const cluster = observe(define(writer.working, { nowEpochSeconds, md5Hex, timeZoneOffsetMinutes }));
  for (const pending of unplanned) if (isUnwanted(pending, cluster, context)) cancel(pending, operations, context);
}

/** The start of a fence device or of a connection only reaches out to a peer, and starts no service. */
function isCancellable({ operation: { action, resource }, isAborted }: PendingOperation): boolean {
  return action === "start" && !isAborted && resource.class !== "stonith" && !isConnection(resource);
}

/** Whether this is the start of a check, and the plan stops a resource on its node that the check is ordered after. */
function isStrandedCheck(
  { operation, node }: PendingOperation,
  graph: TransitionGraph | undefined,
  { writer: { working } }: ControllerContext,
): boolean {
  const check = readPrimitive(configurationAt(working, lastWritten(working)), baseId(operation.resource.id));
  if (check === undefined) return false;
  const { passive, stateless } = traitsOf(agentOf(check), working);
  if (!passive || !stateless) return false;

  const predecessors = new Set(prerequisitesOf(working, check.id, "predecessors"));
  return (graph?.synapses ?? []).some(
    ({ action: { operation: verb, nodeId, primitive } }) =>
      verb === "stop" && nodeId === `${node}` && predecessors.has(baseId(primitive?.id ?? "")),
  );
}

function isSameAgent(one: Agent, other: Agent): boolean {
  return one.class === other.class && one.provider === other.provider && one.type === other.type;
}

function isSameStart(action: GraphAction, start: Operation): boolean {
  const planned = operationOf(action, 0, "");
  if (planned === undefined) return false;
  return isSameAgent(planned.resource, start.resource) && sameParameters(planned.parameters, start.parameters);
}

function isUnwanted(
  { operation, node: nodeKey }: PendingOperation,
  { definitions, nodes }: Observation,
  { config }: ControllerContext,
): boolean {
  const { properties, primitives } = definitions;
  const node = nodes.find(({ id }) => id === `${nodeKey}`);
  if (node === undefined || node.maintenance || properties.maintenance) return false;

  const primitive = primitives.find(({ id }) => id === baseId(operation.resource.id));
  if (primitive === undefined) return properties.stopRemoved;
  if (!primitive.settings.managed) return false;
  if (primitive.settings.roleLimit === "Stopped" || properties.stopAll) return true;

  const entry = element(ENTRY, { operation: "start", "op-digest": config.digest(operation) });
  return !isSameAgent(primitive.agent, operation.resource) || changeOf(definitions, primitive, node, entry) !== "none";
}

function cancel(pending: PendingOperation, operations: PendingOperations, context: ControllerContext): void {
  const { transitionKey, operationKey, resource } = pending.operation;
  pending.isAborted = true;

  // A start on a remote node is sent only after a commit (remote/write-ahead.ts), and must not be overtaken.
  context.writer.writeForView([], () => {
    if (operations.has(transitionKey))
      context.send(pending.node, { type: "operation-cancel", transitionKey, resource: resource.id, operationKey });
  });
}

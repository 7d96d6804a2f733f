// Adds probes to a plan for the start records that the scheduler does not probe, above all for those of deleted
// services. The node probes such a service with the agent and parameters that started it. If the service runs and is
// not configured, the next plan stops it as an orphan. A start record is a node's note that it has started a service
// (services/start-records/README.md).

import { OCF } from "../../../model/cib/ocf-codes.ts";
import { operationKey } from "../../../model/cib/operation-key.ts";
import { isFreshBoot, statusBoot } from "../../../model/fencing/boots.ts";
import { keptStateOf } from "../../../model/records/kept-state.ts";
import { DELETED_PROBE, type ResourceIdentity } from "../../calls.ts";
import { isConnection } from "../../remote/messages.ts";
import { unobservedOn } from "../../start-records/reported.ts";
import type { GraphAction, Synapse, TransitionGraph } from "../../transition.ts";
import { type ControllerContext, type ExecutorNode, executorNodes } from "../effects.ts";
import { lastCallId } from "../status/history.ts";
import { isProbe } from "../transition/operations.ts";
import { isConfigured } from "./kept-services.ts";

/**
 * A fixed timeout, because the configured one was deleted with the service. A probe that times out counts as a failure,
 * so the service is stopped in that case too.
 */
const PROBE_TIMEOUT_MS = 60_000;

export function withDeletedServicesProbed(graph: TransitionGraph, context: ControllerContext): TransitionGraph {
  const probes = executorNodes(context).flatMap((node) => probesOn(node, graph, context));
  if (probes.length === 0) return graph;
  // An input may name an action that is not in the graph.
  const lastId = graph.synapses.reduce((last, { id, action, inputs }) => {
    return inputs.reduce((most, input) => Math.max(most, input), Math.max(last, id, action.id));
  }, 0);
  const added = probes.map((probe, index): Synapse => {
    const id = lastId + 1 + index;
    return { id, priority: 0, action: { ...probe, id }, inputs: [] };
  });
  return { ...graph, synapses: [...graph.synapses, ...added] };
}

function probesOn(node: ExecutorNode, graph: TransitionGraph, context: ControllerContext): Omit<GraphAction, "id">[] {
  if (context.incarnationOf(node.id) === undefined) return [];

  const nodeId = `${node.id}`;
  const records = [...keptAndDeleted(node, context), ...unplanned(nodeId, graph, context)];
  return [...new Map(records.map((record) => [record.id, record])).values()].map((primitive) => ({
    kind: "resource",
    operation: "monitor",
    operationKey: operationKey(primitive.id, "monitor", 0),
    node: node.name,
    nodeId,
    primitive,
    attributes: {
      CRM_meta_op_target_rc: `${OCF.notRunning}`,
      [`CRM_meta_${DELETED_PROBE}`]: "true",
      CRM_meta_timeout: `${PROBE_TIMEOUT_MS}`,
    },
  }));
}

/**
 * The node's start records that the graph does not probe. Besides deleted resources, these are instances beyond
 * clone-max, and resources that resource-discovery excludes from the node.
 */
function unplanned(nodeId: string, graph: TransitionGraph, { writer, primary }: ControllerContext): ResourceIdentity[] {
  const records = unobservedOn(writer.working, nodeId);
  if (records.length === 0) return [];

  const there = graph.synapses.map(({ action }) => action).filter((action) => action.nodeId === nodeId);
  const probed = new Set(there.filter(isProbe).map(({ primitive }) => primitive?.id));
  // Without quorum or before a fence, the scheduler has only postponed the probe of a configured resource. Wait for
  // that probe, because it has the clone's meta attributes.
  const isFinal = primary && !there.some(({ operation }) => operation === "stonith");
  return records.filter(({ id }) => !probed.has(id) && (isFinal || !isConfigured(writer.working, id)));
}

/**
 * The deleted services in `systole-kept-state` that a returned node has not probed yet. This covers services that the
 * first release started, which have no start record.
 */
function keptAndDeleted(node: ExecutorNode, context: ControllerContext): readonly ResourceIdentity[] {
  // Without quorum the list cannot be removed, and the probe would be repeated whenever the orphan's history is
  // deleted.
  if (!context.primary) return [];

  const cib = context.writer.working;
  const nodeId = `${node.id}`;
  const kept = keptStateOf(cib, nodeId);
  if (kept === undefined || kept.incarnation === context.incarnationOf(node.id)) return [];

  if (isFreshBoot(kept.boot, statusBoot(cib, nodeId))) return [];

  // A connection has ended with the process. Its probe would make a deleted guest look like an unseen remote node.
  const services = (kept.agents ?? []).filter((agent) => !isConnection(agent));
  return services.filter(({ id }) => !isConfigured(cib, id) && lastCallId(cib, nodeId, id) <= 0);
}

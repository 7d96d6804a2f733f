// Adds probes for services that were left running on a node and deleted while it was away. The scheduler probes only configured resources, and the new
// incarnation has no history. Whatever the probes find is handled as an orphan.

import { operationKey } from "../../../model/cib/operation-key.ts";
import { keptStateOf } from "../../../model/records/kept-state.ts";
import { DELETED_PROBE } from "../../calls.ts";
import { OCF_NOT_RUNNING } from "../../executor/ocf.ts";
import type { GraphAction, Synapse, TransitionGraph } from "../../transition.ts";
import type { ControllerContext } from "../effects.ts";
import { lastCallId } from "../status/history.ts";
import { type ConfiguredNode, statusBoot } from "../status/node-states.ts";
import { isConfigured } from "./kept-services.ts";

/** The configured timeout was deleted too. A probe that times out counts as a failure, so the service is still stopped. */
const PROBE_TIMEOUT_MS = 60_000;

export function withDeletedServicesProbed(graph: TransitionGraph, context: ControllerContext): TransitionGraph {
  // Without quorum the record cannot be removed, and the probe would be repeated whenever the orphan's history is deleted.
  if (!context.primary) return graph;
  const probes = context.config.nodes.flatMap((node) => probesOn(node, context));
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

function probesOn(
  node: ConfiguredNode,
  { writer: { working: cib }, incarnationOf }: ControllerContext,
): Omit<GraphAction, "id">[] {
  const nodeId = `${node.id}`;
  const incarnation = incarnationOf(node.id);
  const kept = incarnation === undefined ? undefined : keptStateOf(cib, nodeId);
  if (kept === undefined || kept.incarnation === incarnation) return [];
  const boot = statusBoot(cib, nodeId);
  const hasRebooted = boot !== "" && kept.boot !== "" && boot !== kept.boot;
  if (hasRebooted) return [];
  return (kept.agents ?? [])
    .filter(({ id }) => !isConfigured(cib, id) && lastCallId(cib, nodeId, id) <= 0)
    .map((primitive) => ({
      kind: "resource",
      operation: "monitor",
      operationKey: operationKey(primitive.id, "monitor", 0),
      node: node.name,
      nodeId,
      primitive,
      attributes: {
        CRM_meta_op_target_rc: `${OCF_NOT_RUNNING}`,
        [`CRM_meta_${DELETED_PROBE}`]: "true",
        CRM_meta_timeout: `${PROBE_TIMEOUT_MS}`,
      },
    }));
}

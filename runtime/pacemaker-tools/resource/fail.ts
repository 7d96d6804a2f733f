// crm_resource --fail: records a failure that something else has noticed, so that the cluster recovers the resource.

import { randomUUID } from "node:crypto";
import { findNode, isOnline } from "../../formats/status/conditions.ts";
import { runningOn } from "../../formats/status/resources.ts";
import { baseId } from "../../model/cib/resources.ts";
import { plan } from "../../model/edits/plan.ts";
import { externalFailureEdits } from "../../services/controller/status/external-failure.ts";
import { factOn } from "../../services/scheduler/read.ts";
import { failure, type Handler } from "./call.ts";
import { clusterOf, requireResource } from "./state.ts";

export const fail: Handler = async (call) => {
  await call.liveSession("fail");
  const id = call.resourceId();
  await call.context.cib.change((cib) => {
    const cluster = clusterOf(cib);
    if (requireResource(cluster, id).instance === undefined)
      throw failure("invalidParameter", `${id} is not a primitive. Name the member that has failed.`);
    const node = findNode(cluster, call.requiredNode(cib));
    const running = node !== undefined && isOnline(node) ? runningOn(cluster, node) : [];
    const instance = running.find((resource) => resource.id === id || baseId(resource.id) === id)?.instance;
    const fact = node && instance && factOn(instance, node);
    if (node === undefined || fact === undefined)
      throw failure("notRunning", `${id} is not running on ${call.requiredNode(cib)}`);
    const cause = { reason: "Simulated failure", uuid: randomUUID(), nowEpochSeconds: Math.floor(Date.now() / 1_000) };
    const edits = externalFailureEdits(cib, node, fact.historyId, cause);
    return plan(edits, `fail ${id} on ${node.name}`);
  });
};

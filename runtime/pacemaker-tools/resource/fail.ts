// crm_resource --fail: records a failure that something else has noticed, so that the cluster recovers the resource.

import { randomUUID } from "node:crypto";
import { findNode, isOnline } from "../../compat/status/conditions.ts";
import { runningOn } from "../../compat/status/resources.ts";
import { type Element, element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { baseId } from "../../model/cib/resources.ts";
import { plan } from "../../model/edits/plan.ts";
import { addScores, formatScore, parseScore } from "../../model/values/score.ts";
import { attributeEdit, nodeStatePath, transientAttribute } from "../../services/attributes/edits.ts";
import { historyOf } from "../../services/controller/status/history.ts";
import { factOn } from "../../services/scheduler/observe/queries.ts";
import { failure, type Handler } from "./call.ts";
import { clusterOf, requireResource } from "./state.ts";

/** Pacemaker's name for a failure that no monitor has found. */
const OPERATION = "asyncmon";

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
    const edits = failureEdits(cib, node, fact.historyId, Math.floor(Date.now() / 1_000));
    return plan(edits, `fail ${id} on ${node.name}`);
  });
  return "ok";
};

function failureEdits(
  cib: Element,
  node: { id: string; name: string },
  resource: string,
  nowEpochSeconds: number,
): CibEdit[] {
  const recorded = historyOf(cib, node.id, resource)?.children ?? [];
  const highest = (name: string): number =>
    Math.max(0, ...recorded.map(({ attributes }) => Number(attributes[name]) || 0));
  const key = `-1:-1:0:${randomUUID()}`;
  const operation = element("lrm_rsc_op", {
    id: `${resource}_last_failure_0`,
    operation_key: `${resource}_${OPERATION}_0`,
    operation: OPERATION,
    "transition-key": key,
    "transition-magic": `0:1;${key}`,
    "exit-reason": "Simulated failure",
    on_node: node.name,
    // Newer than the history by its time, and older than the next operation of the node by its number.
    "call-id": `${highest("call-id")}`,
    "last-rc-change": `${Math.max(nowEpochSeconds, highest("last-rc-change") + 1)}`,
    "rc-code": "1",
    "op-status": "0",
    interval: "0",
    "exec-time": "0",
    "queue-time": "0",
  });
  const history = [{ name: "lrm", id: node.id }, { name: "lrm_resources" }, { name: "lrm_resource", id: resource }];
  const suffix = `${resource}#${OPERATION}_0`;
  const count = addScores(parseScore(transientAttribute(cib, node.id, `fail-count-${suffix}`) ?? "0") ?? 0, 1);
  const edits: (CibEdit | undefined)[] = [
    { edit: "put", parent: [...nodeStatePath(node.id), ...history], element: operation },
    attributeEdit(cib, node.id, `fail-count-${suffix}`, formatScore(count)),
    attributeEdit(cib, node.id, `last-failure-${suffix}`, `${nowEpochSeconds}`),
  ];
  return edits.filter((edit) => edit !== undefined);
}

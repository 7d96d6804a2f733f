// Tests merging a node's own state into the status: newer results and pending operations count, cleaned-up ones do not.
//
// `recorded` is the node's state in the status, and `own` is what the node reports. The call id -1 marks a pending
// entry.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Element, element } from "../../../../runtime/kernel/cib/element.ts";
import { INCARNATION } from "../../../../runtime/services/controller/status/node-states.ts";
import { mergeNodeState } from "../../../../runtime/services/executor/own-state.ts";

function entry(id: string, callId: number): Element {
  return element("lrm_rsc_op", { id, "call-id": `${callId}` });
}

/** A <node_state> with these history entries by resource. `records` are resources that may run, but have no history. */
function state(
  incarnation: number,
  resources: Readonly<Record<string, readonly Element[]>>,
  records: readonly string[] = [],
): Element {
  const list = Object.entries(resources).map(([id, entries]) => element("lrm_resource", { id }, entries));
  const lrm = element("lrm", { id: "2" }, [
    element("lrm_resources", {}, list),
    ...records.map((id) => element("start_record", { id, class: "", type: "" })),
  ]);
  return element("node_state", { id: "2", [INCARNATION]: `${incarnation}` }, [lrm]);
}

test("a pending start is known to the next coordinator", () => {
  const recorded = state(1, { web: [entry("web_last_0", 3)] });
  const own = state(1, { web: [entry("web_last_0", -1)] });
  assert.deepEqual(mergeNodeState(recorded, own), own);
});

test("an unrecorded result counts, even for a resource that the status lacks", () => {
  const recorded = state(1, { web: [entry("web_last_0", 3)] });
  const own = state(1, { web: [entry("web_last_0", 3)], shop: [entry("shop_last_0", 4)] });
  assert.deepEqual(mergeNodeState(recorded, own), own);
});

test("a digest that a command has changed survives an unrecorded result", () => {
  const changed = element("lrm_rsc_op", { id: "web_last_0", "call-id": "3", "op-digest": "changed" });
  const own = state(1, { web: [entry("web_last_0", 3), entry("web_monitor_1000", 4)] });
  assert.deepEqual(
    mergeNodeState(state(1, { web: [changed] }), own),
    state(1, { web: [changed, entry("web_monitor_1000", 4)] }),
  );
});

test("a cleaned-up history does not come back", () => {
  const recorded = state(1, { web: [entry("web_last_0", 5)] }, ["shop"]);
  const own = state(1, {
    web: [entry("web_last_failure_0", 4), entry("web_last_0", 5)],
    shop: [entry("shop_last_0", 2)],
  });
  assert.equal(mergeNodeState(recorded, own), recorded);
  const busy = state(1, { web: [entry("web_last_failure_0", 4), entry("web_last_0", -1)] });
  assert.deepEqual(mergeNodeState(recorded, busy), state(1, { web: [entry("web_last_0", -1)] }, ["shop"]));
});

test("a pending entry that the node does not confirm is replaced by the node's state", () => {
  const pending = element("lrm_rsc_op", { id: "web_last_0", "call-id": "-1", "op-status": "-1" });
  const recorded = state(1, { web: [entry("web_monitor_10000", 2), pending], shop: [pending] });
  const own = state(1, { web: [entry("web_last_0", 1), entry("web_monitor_10000", 2)] });
  const merged = state(1, { web: [entry("web_monitor_10000", 2), entry("web_last_0", 1)] }, ["shop"]);
  assert.deepEqual(mergeNodeState(recorded, own), merged);
  const busy = state(1, { web: [pending, entry("web_monitor_10000", 2)] });
  assert.deepEqual(mergeNodeState(busy, busy), busy);
});

test("a history that the node has cleared gives way to a start record, whether or not the cleanup was committed", () => {
  const recorded = state(1, { web: [entry("web_last_0", 3)], shop: [entry("shop_last_0", 5)] });
  const own = state(1, { shop: [entry("shop_last_0", 5)] });
  assert.deepEqual(mergeNodeState(recorded, own), state(1, { shop: [entry("shop_last_0", 5)] }, ["web"]));
  assert.deepEqual(mergeNodeState(recorded, state(1, {})), state(1, {}, ["web", "shop"]));
});

test("a monitor that the node has ended no longer counts as active, but a failure that it found stays", () => {
  const recurring = (id: string, callId: number) =>
    element("lrm_rsc_op", { id, "call-id": `${callId}`, interval: "10000" });
  const last = entry("web_last_0", 3);
  const failure = recurring("web_last_failure_0", 4);
  const recorded = state(1, { web: [last, failure, recurring("web_monitor_10000", 5)] });
  assert.deepEqual(mergeNodeState(recorded, state(1, { web: [last] })), state(1, { web: [last, failure] }));
  const going = state(1, { web: [last, recurring("web_monitor_10000", 5)] });
  assert.equal(mergeNodeState(recorded, going), recorded);
});

test("for another incarnation, only the node's own state counts", () => {
  const own = state(2, {});
  assert.equal(mergeNodeState(state(1, { web: [entry("web_last_0", 9)] }), own), own);
});

// Tests which probes, cancellations, notifications and deletions of history a plan has.
//
// Clusters are written in the notation of test/golden/scheduler/cib-text.ts: "ran web start n1 0" is a history entry
// with its exit code (7: not running).

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { schedule } from "../../../../../runtime/services/scheduler/schedule.ts";
import { cibFromLines } from "../../../../golden/scheduler/cib-text.ts";

const md5Hex = (text: string) => createHash("md5").update(text).digest("hex");

/** The planned calls of one operation, as "KEY NODE". */
function planned(operation: string, ...lines: string[]): string[] {
  const cib = cibFromLines(["property stonith-enabled=false", ...lines].join("\n"));
  const actions = schedule(cib, { nowEpochSeconds: 1_700_000_000, md5Hex }).graph.synapses.map(({ action }) => action);
  const calls = actions.filter((action) => action.operation === operation);
  return calls.map(({ operationKey, node }) => `${operationKey} ${node}`).sort();
}

test("an anonymous clone is probed once on a node, and a unique clone once for each copy", () => {
  const lines = ["nodes n1", "primitive web"];
  assert.deepEqual(planned("monitor", ...lines, "clone webs of web clone-max=2"), ["web_monitor_0 n1"]);
  assert.deepEqual(planned("monitor", ...lines, "clone webs of web clone-max=2 globally-unique=true"), [
    "web:0_monitor_0 n1",
    "web:1_monitor_0 n1",
  ]);
});

test("resource-discovery limits the nodes that are probed", () => {
  const probes = (discovery: string) =>
    planned("monitor", "nodes n1 n2", "primitive web", `location web on n1 5 resource-discovery=${discovery}`);
  assert.deepEqual(probes("exclusive"), ["web_monitor_0 n1"]);
  assert.deepEqual(probes("never"), ["web_monitor_0 n2"]);
});

test("a monitor is cancelled when it is removed, and in maintenance", () => {
  const running = ["ran web start n1 0", "ran web monitor n1 0 10 with CRM_meta_timeout=20000"];
  const monitored = "primitive web op monitor interval=10s";
  assert.deepEqual(planned("cancel", "nodes n1", monitored, ...running), []);
  assert.deepEqual(planned("cancel", "nodes n1", "primitive web", ...running), ["web_monitor_10000 n1"]);
  assert.deepEqual(planned("cancel", "node n1 maintenance", monitored, ...running), ["web_monitor_10000 n1"]);
});

test("a monitor that a stop ends is not cancelled", () => {
  const running = ["ran web start n1 0", "ran web monitor n1 0 10 with CRM_meta_timeout=20000"];
  assert.deepEqual(planned("cancel", "nodes n1", "primitive web", "location web on n1 -INFINITY", ...running), []);
});

test("only instances that are active and managed at the time are notified", () => {
  const clone = ["primitive db", "clone dbs of db notify=true", "ran db start n1 0", "ran db start n3 0"];
  assert.deepEqual(planned("notify", "nodes n1 n2", "node n3 maintenance", ...clone), [
    "db_post_notify_start_0 n1",
    "db_post_notify_start_0 n2",
    "db_pre_notify_start_0 n1",
  ]);
});

test("the history of a removed resource is deleted, unless it is left running", () => {
  const lines = ["nodes n1", "ran old start n1 0"];
  assert.deepEqual(planned("delete", ...lines), ["old_delete_0 n1"]);
  assert.deepEqual(planned("delete", ...lines, "property stop-orphan-resources=false"), []);
});

test("the history of a removed resource is kept everywhere until its failure on a node that is fenced is recovered", () => {
  const lines = ["nodes n1 n2", "property stonith-enabled=true", "primitive power stonith:fence_dummy"];
  const history = ["ran old monitor n1 7", "ran old start n2 0"];

  assert.deepEqual(planned("delete", ...lines, ...history), ["old_delete_0 n1", "old_delete_0 n2"]);
  assert.deepEqual(planned("delete", ...lines, ...history, "ran old stop n2 1"), []);
});

test("in maintenance, no monitor is cancelled behind a connection that was on a lost node", () => {
  const cancellations = (state: string) =>
    planned(
      "cancel",
      ...["nodes n1", `node n2 ${state}`, "property stonith-enabled=true maintenance-mode=true"],
      ...["primitive far ocf:pacemaker:remote", "ran far start n2 0", "state far remote_node=true"],
      ...["primitive web op monitor interval=10s", "ran web start far 0", "ran web monitor far 0 10"],
    );

  assert.deepEqual(cancellations("online"), ["web_monitor_10000 far"]);
  assert.deepEqual(cancellations("unclean"), []);
});

// Tests the actions of the finished graph: their ids, their attributes, and what they wait for.
//
// Clusters are written in the notation of test/golden/scheduler/cib-text.ts: "ran web start n1 0" is a history entry
// with its exit code (7: not running).

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { TransitionRun } from "../../../../../runtime/services/controller/transition/run.ts";
import { schedule } from "../../../../../runtime/services/scheduler/schedule.ts";
import { Reachability } from "../../../../../runtime/services/scheduler/verify/precedence.ts";
import type { GraphAction, TransitionGraph } from "../../../../../runtime/services/transition.ts";
import { cibFromLines } from "../../../../golden/scheduler/cib-text.ts";

const md5Hex = (text: string) => createHash("md5").update(text).digest("hex");
const UNFENCED = "property stonith-enabled=false";

function graphOf(...lines: string[]): TransitionGraph {
  return schedule(cibFromLines(lines.join("\n")), { nowEpochSeconds: 1_700_000_000, md5Hex }).graph;
}

function actionsOf({ synapses }: TransitionGraph, wanted: string): GraphAction[] {
  return synapses.map(({ action }) => action).filter(({ operation }) => operation === wanted);
}

test("the probes of a resource share their attributes", () => {
  const [first, second] = actionsOf(graphOf(UNFENCED, "nodes n1 n2", "primitive web params port=80"), "monitor");
  assert.equal(first?.attributes["port"], "80");
  assert.equal(first?.attributes, second?.attributes);
});

test("a copy of an anonymous clone is stopped under the id under which it runs", () => {
  const clone = ["primitive web", "clone webs of web target-role=Stopped"];
  const graph = graphOf(UNFENCED, "nodes n1 n2", ...clone, "ran web:7 start n1 0", "ran web start n2 0");
  const stops = actionsOf(graph, "stop").map(({ primitive, node }) => `${primitive?.id} ${node}`);
  assert.deepEqual(stops.sort(), ["web n2", "web:7 n1"]);
});

test("a start is announced even if the transition is aborted while it runs", () => {
  const clone = ["primitive db", "group all of db", "clone dbs of all notify=true", "ran db monitor n1 7"];
  const run = new TransitionRun(graphOf(UNFENCED, "nodes n1", ...clone), 1, "a test");
  const [start] = run.candidates();
  assert.equal(start?.operation, "start");

  run.start(start.id);
  run.abort(() => false);
  run.confirm(start.id);
  assert.deepEqual(
    [...run.candidates()].map(({ operationKey }) => operationKey),
    ["db_post_notify_start_0"],
  );
});

test("the fence of the lost node with the highest priority is delayed", () => {
  const fenceWith = (history: string) => {
    const resources = ["primitive power stonith:fence_ipmilan", "primitive db priority=5"];
    const graph = graphOf("nodes n1", "node n2 unclean", "property priority-fencing-delay=15s", ...resources, history);
    const [fence] = actionsOf(graph, "stonith");
    return [fence?.attributes["CRM_meta_priority_fencing_delay"], fence?.priorityDecides];
  };
  assert.deepEqual(fenceWith("ran db start n2 0"), ["15", true]);
  assert.deepEqual(fenceWith("ran db start n1 0"), ["0", true]);
  assert.deepEqual(fenceWith("ran db monitor n1 7"), ["0", undefined]);
});

const BUNDLE = ["primitive app", "bundle apps of app image=app replicas=1 network control-port=3123"];

test("a replica's node is not unfenced while its container has no node", () => {
  const device = "primitive disk stonith:fence_scsi provides=unfencing";
  const graph = graphOf("nodes n1", device, ...BUNDLE, "location apps on n1 -INFINITY");

  const unfenced = actionsOf(graph, "stonith").map(({ node }) => node);
  assert.deepEqual(unfenced, ["n1"]);
});

test("a container stops for a move only when the other replicas are probed on its target", () => {
  const graph = graphOf(
    ...[UNFENCED, "nodes n1", "node n2 standby", "bundle apps image=app replicas=2"],
    ...["ran apps-docker-0 start n2 0 op-digest=-", "ran apps-docker-0 monitor n1 7", "ran apps-docker-1 monitor n2 7"],
  );

  const [stop] = actionsOf(graph, "stop");
  const probe = actionsOf(graph, "monitor").find(({ operationKey }) => operationKey === "apps-docker-1_monitor_0");
  assert.ok(stop && probe && new Reachability(graph.synapses).precedes(probe.id, stop.id));
});

// Tests the predictions for the loss of remote nodes, guest nodes, and the members that serve them.
//
// The CIBs are written by hand (../../model/status/remote-cibs.ts). `member(id, running, isLost)` and `remote(name,
// running, state)` give the status of a node, with the resources that run there. By default, n1 holds the connection of
// r1, which runs web.

import assert from "node:assert/strict";
import { test } from "node:test";
import { assess } from "../../../../runtime/advice/forecast/assess.ts";
import { predict, type Snapshot } from "../../../../runtime/advice/forecast/predict.ts";
import { asLostNode } from "../../../../runtime/advice/forecast/remote-nodes.ts";
import { runTransition } from "../../../../runtime/formats/simulate/run-transition.ts";
import type { Element } from "../../../../runtime/kernel/cib/element.ts";
import { remoteNodes } from "../../../../runtime/model/cib/remote-nodes.ts";
import type { Preflight } from "../../../../runtime/model/records/preflight.ts";
import { runToCompletion } from "../../../../runtime/model/steps.ts";
import { md5Hex } from "../../../../runtime/os/md5.ts";
import { schedule } from "../../../../runtime/services/scheduler/schedule.ts";
import {
  BUNDLE,
  GUEST,
  member,
  type Parts,
  power,
  R1,
  remote,
  remoteCib,
  resource,
} from "../../model/status/remote-cibs.ts";
import { observedSnapshot, settledCluster, snapshotOf } from "./fixtures.ts";

const members = settledCluster({ resources: "" });

/** Simulates two transitions, which add the probes and digests that a hand-made history lacks. */
function settled(cib: Element): Element {
  const options = { nowEpochSeconds: 1, md5Hex, failures: [], startFailureFatal: true };
  const step = (now: Element) => runTransition(now, schedule(now, options).graph, options).cib;
  return step(step(cib));
}

/** "power" reads every node as on. */
function snapshot(parts: Parts = {}): Snapshot {
  const readers = ["n1", "n2", "n3"];
  const readings = readers.map((from) => ({ from, power: "on" as const, tookMs: 1 }));
  const devices = [{ id: "power", type: "fence_dummy", readings }];
  const nodes = [...readers, "r1", "r2"].map((name) => ({ name, devices }));
  return { ...snapshotOf(members, { cib: settled(remoteCib(parts)) }), board: { nodes, readers, silent: [] } };
}

function lossOf(name: string, parts?: Parts) {
  const input = snapshot(parts);
  const guest = remoteNodes(input.report.cib).get(name);
  const { losses } = runToCompletion(predict(input, guest?.kind === "guest" ? asLostNode(guest) : undefined));
  const loss = losses.find(({ node }) => node === name) ?? assert.fail(name);
  return { ...loss, kinds: loss.effects.map(({ resource, kind }) => `${resource} ${kind}`).sort() };
}

test("a lost remote node is fenced, and its service moves to a member", () => {
  const { isSurvived, quorum, fencing, kinds, effects, downtime } = lossOf("r1");
  assert.deepEqual([isSurvived, quorum.votes, fencing.devices, kinds], [true, 3, ["power"], ["web moved"]]);
  assert.match(effects[0]?.to.join() ?? "", /^n\d$/);
  assert.deepEqual(
    downtime?.steps.slice(0, 2).map(({ action }) => action),
    ["detect", "fence"],
  );
});

test("without a device for it, the loss of a remote node is not survived", () => {
  const { verdict, fencing, kinds } = lossOf("r1", { resources: [power("n1 n2 n3"), R1, resource("web")] });
  assert.deepEqual([verdict, fencing.code, kinds], ["fails", "not-listed", ["web down"]]);
});

test("the loss of the connection's owner disturbs nothing", () => {
  const { verdict, kinds } = lossOf("n1");
  assert.deepEqual([verdict, kinds], ["survives", []]);
});

const WITH_GUEST: Parts = {
  resources: [power("n1 n2 n3"), GUEST, resource("web")],
  constraints: '<rsc_location id="web-on-g1" rsc="web" node="g1" score="INFINITY"/>',
  states: [member(1, ["vm", "g1"]), member(2, ["power"]), member(3), remote("g1", ["web"])],
};

test("the loss of a guest's host moves the machine, and restarts what runs inside", () => {
  const { isSurvived, kinds } = lossOf("n1", WITH_GUEST);
  assert.deepEqual([isSurvived, kinds], [true, ["vm moved", "web restarted"]]);
});

test("a lost guest needs no fence device", () => {
  const { isSurvived, fencing, kinds } = lossOf("g1", WITH_GUEST);
  assert.deepEqual([isSurvived, fencing.code, kinds.at(-1)], [true, "ready", "web restarted"]);
});

test("a start on a remote node that has reported no preflight is a doubt", () => {
  const parts = {
    resources: [power("n1 n2 n3 r1 r2"), R1, resource("r2"), resource("web")],
    constraints: ["r1", "r2"]
      .map((node, at) => `<rsc_location id="on-${node}" rsc="web" node="${node}" score="${9 - at}"/>`)
      .join(""),
    states: [member(1, ["r1"]), member(2, ["power"]), member(3, ["r2"]), remote("r1", ["web"]), remote("r2")],
  };
  assert.equal(lossOf("r1", parts).verdict, "unknown");

  const { verdict, faults, losses } = runToCompletion(assess(snapshot(parts)));
  assert.deepEqual([verdict, faults, losses.map(({ node }) => node)], ["unknown", [], ["n1", "n2", "n3", "r1", "r2"]]);
});

test("the preflight of its containers decides whether a bundle fails over, and its resource is only a warning", () => {
  const states = [
    member(1, ["box-ip-192.0.2.20", "box-podman-0", "box-0"]),
    member(2, ["power"]),
    member(3),
    remote("box-0", ["inner"]),
  ];
  const cib = settled(remoteCib({ resources: [power("n1 n2 n3"), BUNDLE], constraints: "", states }));
  const assessed = (result: Preflight) =>
    runToCompletion(assess(observedSnapshot(members, { n2: result, n3: result }, { cib })));

  assert.equal(assessed({ state: "ready" }).verdict, "survives");
  assert.equal(assessed({ state: "unknown", reason: "It has to pull the image." }).verdict, "unknown");
  const { verdict, faults } = assessed({ state: "not-ready", reason: "No Podman." });
  assert.notEqual(verdict, "survives");
  assert.deepEqual(
    faults.map(({ code, node }) => `${code} ${node}`),
    ["preflight n2", "preflight n3"],
  );
});

// Tests the usual upgrade: maintenance on, a node's software restarts, maintenance off. The services keep running, are
// not recovered elsewhere, and no node is fenced.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views. `doubles` lists each
// start of web while it ran on another node.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import type { NodeId } from "../../../runtime/kernel/membership/view.ts";
import type { ChangeOutcome } from "../../../runtime/kernel/messages.ts";
import type { RequestOutcome } from "../../../runtime/services/messages.ts";
import { schedule } from "../../../runtime/services/scheduler/schedule.ts";
import { Shutdown } from "../../../runtime/services/shutdown.ts";
import { Cluster, EPOCH_MS } from "./cluster.ts";

const ALL: readonly NodeId[] = [1, 2, 3];

/** Three running nodes, with web on the node `on`. `more` adds cluster properties. */
function started(fencing: boolean, more = "", on = "n2", alerts = ""): Cluster {
  const pairs = `<nvpair id="o-f" name="stonith-enabled" value="${fencing}"/>${more}`;
  const options = `<crm_config><cluster_property_set id="options">${pairs}</cluster_property_set></crm_config><nodes/>`;
  const web = `<primitive id="web" class="ocf" provider="systole" type="dummy"><operations><op id="web-m" name="monitor" interval="10s" timeout="5s"/></operations></primitive>`;
  const power = `<primitive id="power" class="stonith" type="systole:dummy"/>`;
  const there = `<constraints><rsc_location id="l" rsc="web" node="${on}" score="50"/></constraints>`;
  const cluster = new Cluster(3, `${options}<resources>${power}${web}</resources>${there}${alerts}`);
  cluster.start(...ALL);
  cluster.view(ALL);
  cluster.run(3000);
  assert.deepEqual(cluster.where("web"), [on]);
  return cluster;
}

const OPTIONS = [{ name: "configuration" }, { name: "crm_config" }, { name: "cluster_property_set", id: "options" }];

function property(cluster: Cluster, name: string, value: string): void {
  const pair = [...OPTIONS, { name: "nvpair", id: `options-${name}` }];
  const edits = [{ edit: "set", path: pair, attributes: { name, value } }] as const;
  const id = `${name}=${value} at ${cluster.nowMs}`;
  cluster.input(1, { type: "change", request: { id, who: "test", why: "test", edits } });
  cluster.run(1000);
  assert.equal(cluster.answers.get(id)?.outcome, "done");
}

/** The log lines since `sinceMs` about an action on web or on a node's power. */
function actionsSince(cluster: Cluster, sinceMs: number): string[] {
  const lines = cluster.lines.filter(({ atMs, text }) => atMs >= sinceMs && /^\w+ web on|switches|dies/.test(text));
  return lines.map(({ text }) => text);
}

function stop(cluster: Cluster, id: NodeId, withinMs = 4000): void {
  cluster.input(id, { type: "shutdown" });
  cluster.run(withinMs, () => cluster.node(id).exit !== undefined);
  assert.equal(cluster.node(id).exit?.code, 0, `n${id} has left: ${JSON.stringify(cluster.node(id).exit)}`);
}

for (const fencing of [true, false]) {
  test(`each node's software starts again in maintenance ${fencing ? "with" : "without"} fencing, and the services run on`, () => {
    const cluster = started(fencing);
    property(cluster, "maintenance-mode", "true");
    const sinceMs = cluster.nowMs;
    for (const id of ALL) {
      stop(cluster, id);
      cluster.view(
        ALL.filter((other) => other !== id),
        "left",
      );
      cluster.run(30_000);
      cluster.start(id);
      cluster.view(ALL);
      cluster.run(5000);
    }
    property(cluster, "maintenance-mode", "false");
    cluster.run(30_000);
    assert.deepEqual(actionsSince(cluster, sinceMs), []);
    assert.deepEqual(cluster.where("web"), ["n2"]);
    assert.match(cluster.xml(1), /web_monitor_10000/, "and it is watched again");
  });

  test(`all stop at once in maintenance, ${fencing ? "with" : "without"} fencing`, () => {
    const cluster = started(fencing);
    property(cluster, "maintenance-mode", "true");
    const sinceMs = cluster.nowMs;
    for (const id of ALL) cluster.input(id, { type: "shutdown" });
    for (let here = [...ALL]; here.length > 0; ) {
      cluster.run(4000, () => here.some((id) => cluster.node(id).exit !== undefined));
      const remaining = here.filter((id) => cluster.node(id).exit === undefined);
      assert.notEqual(remaining.length, here.length, `n${here.join(", n")} do not leave`);
      here = remaining;
      if (here.length > 0) cluster.view(here, "left");
    }
    cluster.start(...ALL);
    cluster.view(ALL);
    cluster.run(5000);
    property(cluster, "maintenance-mode", "false");
    cluster.run(30_000);
    assert.deepEqual(actionsSince(cluster, sinceMs), []);
    assert.deepEqual(cluster.where("web"), ["n2"]);
  });

  test(`maintenance ends while the node is away, ${fencing ? "with" : "without"} fencing: nothing runs twice`, () => {
    const cluster = started(fencing);
    property(cluster, "maintenance-mode", "true");
    stop(cluster, 2);
    cluster.view([1, 3], "left");
    cluster.run(2000);
    const sinceMs = cluster.nowMs;
    property(cluster, "maintenance-mode", "false");
    cluster.run(30_000);
    assert.deepEqual(cluster.doubles, []);
    assert.equal(cluster.where("web").length, 1);
    if (fencing) assert.match(actionsSince(cluster, sinceMs).join("\n"), /switches n2 off[\s\S]*start web on/);
    else assert.notEqual(cluster.whenEvent({ code: "left-running", node: "n2" }), undefined);
  });
}

test("a node that is away is fenced before its service starts elsewhere, also after all others have restarted", () => {
  const cluster = started(true);
  cluster.input(2, { type: "attribute", name: "maintenance", value: "true" });
  cluster.run(100);
  stop(cluster, 2);
  cluster.view([1, 3], "left");
  property(cluster, "maintenance-mode", "true");
  const sinceMs = cluster.nowMs;
  cluster.start(1, 3);
  cluster.view([1, 3]);
  cluster.run(5000);
  property(cluster, "maintenance-mode", "false");
  cluster.run(120_000);
  assert.deepEqual(cluster.doubles, []);
  assert.match(actionsSince(cluster, sinceMs).join("\n"), /switches n2 off[\s\S]*start web on/);
});

test("without fencing, its service is not started a second time after all others have restarted", () => {
  const cluster = started(false);
  property(cluster, "maintenance-mode", "true");
  stop(cluster, 2);
  cluster.start(1, 3);
  cluster.view([1, 3]);
  cluster.run(5000);

  property(cluster, "maintenance-mode", "false");
  cluster.run(120_000);
  assert.deepEqual(cluster.where("web"), ["n2"]);
  assert.notEqual(cluster.whenEvent({ code: "left-running", node: "n2" }), undefined);
});

function skippedIn(answer: RequestOutcome | ChangeOutcome | undefined): readonly string[] | undefined {
  assert.equal(answer?.outcome, "done");
  return "skipped" in answer ? answer.skipped : undefined;
}

test("a member is told what a cleanup has skipped", () => {
  const cluster = started(true);
  property(cluster, "maintenance-mode", "true");
  stop(cluster, 2);
  cluster.view([1, 3], "left");
  cluster.run(2000);

  cluster.input(3, { type: "request", request: { id: "c", request: "cleanup", who: "test" } });
  cluster.run(1000);
  assert.equal(skippedIn(cluster.answers.get("c"))?.length, 1);
});

test("a cleanup does not forget the services that an absent node has left running", () => {
  for (const fencing of [true, false]) {
    const cluster = started(fencing);
    property(cluster, "maintenance-mode", "true");
    stop(cluster, 2);
    cluster.view([1, 3], "left");
    cluster.run(2000);
    cluster.input(1, { type: "request", request: { id: "c", request: "cleanup", who: "test" } });
    cluster.run(1000);
    assert.equal(skippedIn(cluster.answers.get("c"))?.length, 1);
    property(cluster, "maintenance-mode", "false");
    cluster.run(30_000);
    assert.deepEqual(cluster.doubles, []);
    assert.equal(cluster.where("web").length, 1);
  }
});

test("a node that is managed again before it has left stops its services first", () => {
  const alerts = `<alerts><alert id="ops" path="systole:webhook"><select><select_attributes/></select></alert></alerts>`;
  const cluster = started(true, "", "n1", alerts);
  // Its last alerts keep n1 for a while after the coordinator, n1 itself, has let it go.
  cluster.onAlertCall = () => "hang";
  property(cluster, "maintenance-mode", "true");
  cluster.input(1, { type: "shutdown" });
  cluster.run(3000, () => cluster.whenEvent({ code: "may-leave", node: "n1" }) !== undefined);
  assert.equal(cluster.node(1).exit, undefined);
  const sinceMs = cluster.nowMs;
  property(cluster, "maintenance-mode", "false");
  cluster.run(10_000, () => cluster.node(1).exit !== undefined);
  assert.match(cluster.node(1).exit?.text ?? "", /is leaving; no service runs there/);
  cluster.view([2, 3], "left");
  cluster.run(5000);
  assert.doesNotMatch(actionsSince(cluster, sinceMs).join(), /switches/, "nobody is fenced");
  assert.equal(cluster.where("web").length, 1);
  assert.deepEqual(cluster.doubles, []);
});

test("a node that is to be fenced once maintenance has ended does not leave cleanly with its services", () => {
  const alerts = `<alerts><alert id="ops" path="systole:webhook"><select><select_attributes/></select></alert></alerts>`;
  const cluster = started(true, "", "n1", alerts);
  cluster.onAlertCall = () => "hang";
  // The stop fails only when maintenance has begun, so nobody is fenced for it yet.
  cluster.onAgentCall = (_, { verb }) =>
    verb === "stop" ? { outcome: "error", code: "generic", reason: "busy" } : undefined;
  cluster.agentMs.set("stop web", 1500);
  cluster.devices.set("power", "hangs");
  cluster.input(1, { type: "shutdown" });
  cluster.run(3000, () => cluster.whenEvent({ code: "stop", node: "n1" }) !== undefined);
  property(cluster, "maintenance-mode", "true");
  cluster.run(3000, () => cluster.whenEvent({ code: "may-leave", node: "n1" }) !== undefined);
  assert.ok(cluster.whenEvent({ code: "may-leave", node: "n1" }) !== undefined);
  property(cluster, "maintenance-mode", "false");
  cluster.run(5000);
  assert.equal(cluster.whenDone({ action: "leave", node: "n1" }), undefined);
});

test("a node that was allowed to leave in maintenance, and sees that it has ended, stays until its services are stopped", () => {
  const cluster = started(true);
  property(cluster, "maintenance-mode", "true");
  const { machine } = cluster.node(2);
  const { standing } = machine;
  stop(cluster, 2);
  // The state when it left: the coordinator had recorded that it may leave, with web running.
  const letGo = machine.cib;
  // Asks the shutdown logic of n2 directly. Returns the text with which it would leave, or undefined if it stays.
  const leaves = (cib: Element) => {
    const parts = {
      kernel: { cib, standing },
      controller: { mayLeave: () => false },
      executor: { active: ["web"], inFlight: [] },
      alerts: { busy: false },
      watchdogs: { wouldStrand: false },
    };
    const md5Hex = (text: string): string => createHash("md5").update(text).digest("hex");
    const options = () => ({ nowEpochSeconds: EPOCH_MS / 1000, md5Hex });
    return new Shutdown({ self: 2, incarnation: 1, schedule }, "n2", parts, options).decide(0)?.text;
  };
  assert.match(leaves(letGo) ?? "", /n2 is leaving; web keeps running, unmanaged/);
  const path = [...OPTIONS, { name: "nvpair", id: "options-maintenance-mode" }];
  const ended = applyEdits(letGo, [{ edit: "set", path, attributes: { value: "false" } }]);
  assert.ok(ended.ok);
  assert.equal(leaves(ended.cib), undefined);
});

for (const [what, path, edited] of [
  [
    "a resource that is not managed",
    ["resources", "primitive web", "meta_attributes m", "nvpair m-m"],
    "is-managed=false",
  ],
  ["a node in maintenance", ["nodes", "node 2", "instance_attributes i", "nvpair i-m"], "maintenance=true"],
] as const) {
  test(`${what} keeps no node, and nothing is started elsewhere`, () => {
    for (const fencing of [true, false]) {
      const cluster = started(fencing);
      const [name = "", value = ""] = edited.split("=");
      const edits = [{ edit: "set", path: stepsOf(path), attributes: { name, value } }] as const;
      cluster.input(1, { type: "change", request: { id: "x", who: "test", why: "test", edits } });
      cluster.run(1000);
      assert.equal(cluster.answers.get("x")?.outcome, "done");
      const sinceMs = cluster.nowMs;
      stop(cluster, 2);
      cluster.view([1, 3], "left");
      cluster.run(30_000);
      cluster.start(2);
      cluster.view(ALL);
      cluster.run(30_000);
      assert.deepEqual(actionsSince(cluster, sinceMs), []);
    }
  });
}

const WEB_META = ["resources", "primitive web", "meta_attributes m", "nvpair m-m"];

function setPair(cluster: Cluster, path: readonly string[], name: string, value: boolean): void {
  const edits = [{ edit: "set", path: stepsOf(path), attributes: { name, value: `${value}` } }] as const;
  const id = `${name} at ${cluster.nowMs}`;
  cluster.input(1, { type: "change", request: { id, who: "test", why: "test", edits } });
  cluster.run(1000);
  assert.equal(cluster.answers.get(id)?.outcome, "done");
}

/** Converts steps of the form "NAME" or "NAME ID" into a path below <configuration>. */
function stepsOf(path: readonly string[]) {
  return ["configuration", ...path].map((step) => {
    const [name = "", id] = step.split(" ");
    return id === undefined ? { name } : { name, id };
  });
}

const MAINTENANCES: Readonly<Record<string, (cluster: Cluster, isOn: boolean) => void>> = {
  "cluster maintenance": (cluster, isOn) => property(cluster, "maintenance-mode", `${isOn}`),
  "node maintenance": (cluster, isOn) =>
    setPair(cluster, ["nodes", "node 2", "instance_attributes i", "nvpair i-m"], "maintenance", isOn),
  "resource maintenance": (cluster, isOn) => setPair(cluster, WEB_META, "maintenance", isOn),
  "is-managed=false": (cluster, isOn) => setPair(cluster, WEB_META, "is-managed", !isOn),
};

for (const [kind, setMaintenance] of Object.entries(MAINTENANCES)) {
  test(`the end of ${kind} fences a stopped node only if its service was not seen stopped`, () => {
    for (const state of ["stopped", "running", "unknown"]) {
      const cluster = started(true);
      setMaintenance(cluster, true);
      if (state === "stopped") cluster.node(2).services.delete("web");
      if (state === "unknown") cluster.onAgentCall = (node) => (node === "n2" ? "hang" : undefined);
      stop(cluster, 2, 30_000);
      cluster.view([1, 3], "left");
      cluster.run(1000);
      assert.equal(cluster.whenEvent({ code: "fence-begins" }), undefined, state);

      setMaintenance(cluster, false);
      assert.equal(cluster.whenDone({ action: "power-off", node: "n2" }) === undefined, state === "stopped", state);
      assert.deepEqual([cluster.where("web").length, cluster.doubles], [1, []], state);
    }
  });
}

test("a stopped node is not fenced for its fence device", () => {
  const cluster = started(true);
  const attributes = { rsc: "power", node: "n2", score: "INFINITY" };
  const edits = [{ edit: "set", path: stepsOf(["constraints", "rsc_location p"]), attributes }] as const;
  cluster.input(1, { type: "change", request: { id: "x", who: "test", why: "test", edits } });
  setPair(cluster, WEB_META, "is-managed", false);
  property(cluster, "maintenance-mode", "true");
  stop(cluster, 2);
  cluster.view([1, 3], "left");
  cluster.run(1000);

  const sinceMs = cluster.nowMs;
  property(cluster, "maintenance-mode", "false");
  assert.deepEqual(actionsSince(cluster, sinceMs), []);
  assert.notEqual(cluster.whenEvent({ code: "start", resource: "power" }, sinceMs), undefined);
});

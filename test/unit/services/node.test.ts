// Tests whole nodes through starts, failovers, shutdowns, and the loss of the coordinator.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views. `kill` cuts a node's
// power, whereas after `silence` its services keep running. `doubles` lists each start of web while it ran on another
// node.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { skipIfQuick } from "../../runs.ts";
import { AGENT_MS, Cluster, DEVICE_MS, MESSAGE_MS } from "./cluster.ts";

const SETTLE_MS = 3000;

function options(values: Record<string, string>): string {
  const pairs = Object.entries(values).map(
    ([name, value]) => `<nvpair id="o-${name}" name="${name}" value="${value}"/>`,
  );
  return `<crm_config><cluster_property_set id="o">${pairs.join("")}</cluster_property_set></crm_config><nodes/>`;
}

function primitive(id: string, meta: Record<string, string> = {}, operations = ""): string {
  const pairs = Object.entries(meta).map(
    ([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`,
  );
  return `<primitive id="${id}" class="ocf" provider="systole" type="dummy"><meta_attributes id="${id}-meta">${pairs.join("")}</meta_attributes><operations>${operations}</operations></primitive>`;
}

function monitor(id: string, interval = "10s"): string {
  return `<op id="${id}-monitor" name="monitor" interval="${interval}" timeout="5s"/>`;
}

const POWER = `<primitive id="power" class="stonith" type="systole:dummy"><operations>${monitor("power", "60s")}</operations></primitive>`;
const FENCING = options({ "stonith-enabled": "true", "stonith-action": "off" });
const WEB = primitive("web", { "resource-stickiness": "100" }, monitor("web"));
const PREFER_N2 = `<constraints><rsc_location id="web-on-n2" rsc="web" node="n2" score="50"/></constraints>`;

/** Three nodes that run `web` on n2 (and the fence device), settled. */
function running(more = "", constraints = PREFER_N2, config = FENCING): Cluster {
  const cluster = new Cluster(3, `${config}<resources>${POWER}${WEB}${more}</resources>${constraints}`);
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(SETTLE_MS);
  return cluster;
}

function assertIdle(cluster: Cluster, id: number): void {
  const { transition, inFlight } = cluster.node(id).machine;
  assert.equal(transition, undefined);
  assert.deepEqual(inFlight, []);
}

function assertIdleBut(cluster: Cluster, what: string): void {
  const { inFlight } = cluster.node(1).machine;
  assert.deepEqual(
    inFlight.map((flight) => flight.what),
    [what],
  );
}

const skipPacemaker =
  skipIfQuick ||
  (spawnSync("crm_simulate", ["--version"]).status !== 0 && "missing: crm_simulate (pacemaker-cli-utils)");

/**
 * Pacemaker's crm_simulate plans nothing for this node's CIB. Where it cannot judge, the test below is reported as
 * skipped.
 */
function assertNothingToDo(cluster: Cluster, id: number): void {
  if (skipPacemaker) return;
  const directory = mkdtempSync(join(tmpdir(), "systole-node-"));
  const file = join(directory, "cib.xml");
  const graph = join(directory, "graph.xml");
  writeFileSync(file, cluster.xml(id));
  const run = spawnSync("crm_simulate", ["--simulate", "-x", file, "-G", graph], { encoding: "utf8" });
  const summary = /Transition Summary:([\s\S]*?)Executing/.exec(run.stdout)?.[1]?.trim();
  assert.equal(summary, "", run.stdout + run.stderr);
  const executing = /Executing Cluster Transition:([\s\S]*?)(Using|Revised)/.exec(run.stdout)?.[1]?.trim();
  assert.equal(executing, "", run.stdout);
  rmSync(directory, { recursive: true });
}

test("Pacemaker judges the clusters of this file to be idle", { skip: skipPacemaker }, () => {
  assertNothingToDo(running(), 1);
});

test("a cluster starts: everything is probed, then runs, and there is nothing left to do", () => {
  const group = `<group id="shop">${primitive("catalogue")}${primitive("basket")}</group>`;
  const clone = `<clone id="caches">${primitive("cache", {}, monitor("cache"))}</clone>`;
  const cluster = running(group + clone);
  assert.deepEqual(cluster.where("web"), ["n2"]);
  assert.deepEqual(cluster.where("cache"), ["n1", "n2", "n3"]);
  assert.equal(cluster.where("catalogue").length, 1);
  assert.deepEqual(cluster.where("basket"), cluster.where("catalogue"));
  for (const id of [1, 2, 3]) assertIdle(cluster, id);
  assertNothingToDo(cluster, 1);
  assertNothingToDo(cluster, 3);
});

test("a client's change is answered, even if its id looks like one of the node's own", () => {
  const cluster = running();
  const id = "00000001-0000-0000-0000-000000000001:status-9";
  const path = [{ name: "configuration" }, { name: "resources" }, { name: "primitive", id: "web" }];
  const request = {
    id,
    edits: [{ edit: "set", path, attributes: { description: "shop" } }],
    who: "me",
    why: "",
  } as const;
  cluster.input(1, { type: "change", request });
  cluster.run(100);
  assert.equal(cluster.answers.get(id)?.outcome, "done");
});

for (const writer of [1, 3])
  test(`constant changes from n${writer} neither starve a slow plan nor force it into the main thread, and none is lost`, () => {
    const cluster = running();
    const path = [{ name: "configuration" }, { name: "resources" }, { name: "primitive", id: "web" }];
    const ids = Array.from({ length: 100 }, (_, at) => `change-${at}`);
    cluster.planMs = 500;
    cluster.synchronousPlans = 0;
    cluster.kill(2);
    cluster.view([1, 3]);
    for (const id of ids) {
      const edits = [{ edit: "set", path, attributes: { description: id } }] as const;
      cluster.input(writer, { type: "change", request: { id, edits, who: "me", why: "" } });
      cluster.run(50);
    }
    assert.equal(cluster.where("web").length, 1);
    assert.equal(cluster.synchronousPlans, 0);
    cluster.run(SETTLE_MS);
    assert.deepEqual(new Set(ids.map((id) => cluster.answers.get(id)?.outcome)), new Set(["done"]));
    assert.match(cluster.xml(1), /description="change-99"/);
  });

test("failover: the start elsewhere is called one message after the power was read as off", () => {
  const cluster = running();
  cluster.kill(2);
  cluster.run(1000);
  const viewMs = cluster.nowMs;
  cluster.view([1, 3]);
  cluster.run(SETTLE_MS);
  const fencedMs = cluster.whenEvent({ code: "fenced", node: "n2" }, viewMs) ?? Number.NaN;
  const startMs = cluster.whenDone({ action: "start", resource: "web" }, viewMs) ?? Number.NaN;
  const runsMs = cluster.whenEvent({ code: "start-done", resource: "web" }, viewMs) ?? Number.NaN;
  const switchedMs = cluster.whenDone({ action: "power-off", node: "n2" }, viewMs) ?? Number.NaN;
  assert(switchedMs - viewMs <= 10, "the fence begins as soon as the view is established");
  assert.equal(fencedMs - switchedMs, 2 * DEVICE_MS, "one call to switch, one to read");
  assert(startMs - fencedMs <= MESSAGE_MS, "no tick and no round trip between the fence and the start");
  assert(runsMs - startMs <= 2 * AGENT_MS + MESSAGE_MS, "one call to start, one to read");
  assert.equal(cluster.where("web").length, 1);
  assertIdle(cluster, 1);
  assertNothingToDo(cluster, 1);
});

for (const behaviour of ["lies", "fails", "hangs"] as const) {
  test(`a device that ${behaviour}: nothing is started elsewhere until one has read off`, () => {
    const cluster = running();
    cluster.devices.set("power", behaviour);
    cluster.silence(2);
    cluster.run(1000);
    cluster.view([1, 3]);
    cluster.run(300_000);
    assert.deepEqual(cluster.where("web"), ["n2"], "it still runs there, and only there");
    assert.notEqual(cluster.whenEvent({ code: "fence-failed", node: "n2" }), undefined);
    cluster.devices.set("power", "works");
    cluster.run(120_000);
    assert.equal(cluster.where("web").length, 1);
    assert.notDeepEqual(cluster.where("web"), ["n2"]);
  });
}

test("an operation that hangs elsewhere delays neither the fence nor the recovery", () => {
  const cluster = running(primitive("slow", {}, `<op id="slow-start" name="start" interval="0" timeout="100s"/>`));
  cluster.onAgentCall = (_node, call) => (call.resource.id === "slow" && call.verb === "stop" ? "hang" : undefined);
  const home = cluster.where("slow")[0] ?? "";
  const target = [{ name: "configuration" }, { name: "resources" }, { name: "primitive", id: "slow" }];
  const pair = [...target, { name: "meta_attributes", id: "slow-meta" }, { name: "nvpair", id: "slow-role" }];
  cluster.input(1, {
    type: "change",
    request: {
      id: "c1",
      who: "test",
      why: "stop slow",
      edits: [{ edit: "set", path: pair, attributes: { name: "target-role", value: "Stopped" } }],
    },
  });
  cluster.run(100);
  assert.notEqual(cluster.whenEvent({ code: "stop", resource: "slow", node: home }), undefined);
  const victim = 2;
  assert.notEqual(home, "n2");
  cluster.kill(victim);
  const viewMs = cluster.nowMs;
  cluster.view([1, 3]);
  cluster.run(200);
  const startMs = cluster.whenDone({ action: "start", resource: "web" }, viewMs);
  assert(startMs !== undefined && startMs - viewMs < 50);
});

test("the coordinator dies in the middle of a transition: its successor fences it and finishes", () => {
  const cluster = new Cluster(3, `${FENCING}<resources>${POWER}${WEB}</resources>${PREFER_N2}`);
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(1000, () => cluster.whenDone({ action: "start", resource: "web", node: "n2" }) !== undefined);
  cluster.kill(1);
  cluster.run(1000);
  cluster.view([2, 3]);
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.where("web"), ["n2"]);
  assert.equal(cluster.lines.filter((line) => /^start web on/.test(line.text)).length, 1, "it was started once");
  assertIdle(cluster, 2);
  assertNothingToDo(cluster, 2);
});

test("a start that is pending when the coordinator dies is not repeated elsewhere", () => {
  const cluster = new Cluster(3, `${FENCING}<resources>${POWER}${WEB}</resources>${PREFER_N2.replace('"n2"', '"n3"')}`);
  cluster.agentMs.set("start web", 3000);
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(1000, () => cluster.whenDone({ action: "start", resource: "web", node: "n3" }) !== undefined);
  const path = [{ name: "configuration" }, { name: "constraints" }, { name: "rsc_location", id: "web-on-n2" }];
  const edits = [{ edit: "set", path, attributes: { node: "n2", score: "500" } }] as const;
  cluster.input(2, { type: "change", request: { id: "c1", who: "test", why: "rather on n2", edits } });
  cluster.run(50);
  cluster.kill(1);
  cluster.run(1000);
  cluster.view([2, 3]);
  cluster.run(1000);
  assert.deepEqual(cluster.where("web"), ["n3"], "it is still starting there");
  cluster.run(5000);
  assert.deepEqual(cluster.doubles, []);
  assert.deepEqual(cluster.where("web"), ["n2"], "moved, once the start had ended");
  assertNothingToDo(cluster, 2);
});

test("actions ordered after a start that was pending when the coordinator died wait for it", () => {
  const constraints = `<constraints><rsc_location id="w" rsc="web" node="n3" score="50"/><rsc_order id="o1" first="web" then="after"/></constraints>`;
  const cluster = new Cluster(3, `${FENCING}<resources>${POWER}${WEB}${primitive("after")}</resources>${constraints}`);
  cluster.agentMs.set("start web", 3000);
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(1000, () => cluster.whenDone({ action: "start", resource: "web", node: "n3" }) !== undefined);
  const lostMs = cluster.nowMs;
  cluster.kill(1);
  cluster.run(1000);
  cluster.view([2, 3]);
  cluster.run(1000);
  assert.deepEqual(cluster.where("after"), []);
  cluster.run(5000);
  assert.equal(cluster.where("after").length, 1);
  assert.equal(
    cluster.whenEvent({ code: "start", resource: "web" }, lostMs),
    undefined,
    "the start is not asked for a second time",
  );
  assert.deepEqual(cluster.where("web"), ["n3"]);
  assertIdle(cluster, 2);
  assertNothingToDo(cluster, 2);
});

test("a start that is pending at a new plan blocks only related actions", () => {
  const constraints = `<constraints><rsc_order id="o1" first="web" then="after"/><rsc_location id="w" rsc="web" node="n2" score="50"/></constraints>`;
  const cluster = new Cluster(
    3,
    `${FENCING}<resources>${POWER}${WEB}${primitive("after")}${primitive("other")}</resources>${constraints}`,
  );
  cluster.agentMs.set("start web", 2000);
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(100);
  const path = [{ name: "configuration" }, { name: "crm_config" }, { name: "cluster_property_set", id: "o" }];
  const pair = [...path, { name: "nvpair", id: "o-x" }];
  const edits = [{ edit: "set", path: pair, attributes: { name: "cluster-name", value: "x" } }] as const;
  cluster.input(2, { type: "change", request: { id: "c1", who: "test", why: "a name", edits } });
  cluster.input(2, { type: "request", request: { id: "c2", request: "cleanup", resource: "other", who: "test" } });
  cluster.run(500);
  assert.notEqual(cluster.whenEvent({ code: "start-done", resource: "other" }), undefined);
  assert.equal(cluster.whenEvent({ code: "start", resource: "after" }), undefined);
  assertIdleBut(cluster, "start of web on n2");
  cluster.run(SETTLE_MS);
  assert.notEqual(cluster.whenEvent({ code: "start-done", resource: "after" }), undefined);
  assert.equal(cluster.lines.filter((line) => line.text === "start web on n2").length, 1);
  assertNothingToDo(cluster, 1);
});

test("a graceful shutdown: resources move, the node leaves with status 0, and nobody is fenced", () => {
  const cluster = running();
  cluster.input(2, { type: "shutdown" });
  cluster.run(SETTLE_MS);
  assert.equal(cluster.node(2).exit?.code, 0);
  assert.notEqual(cluster.whenDone({ action: "leave", node: "n2" }), undefined);
  cluster.view([1, 3], "left");
  cluster.run(SETTLE_MS);
  assert.equal(cluster.where("web").length, 1);
  assert.notDeepEqual(cluster.where("web"), ["n2"]);
  assert.equal(cluster.whenEvent({ kind: "fence" }), undefined);
  assert.equal(cluster.whenDone({ action: "power-off" }), undefined);
  assertNothingToDo(cluster, 1);
  cluster.start(2);
  cluster.view([1, 2, 3]);
  cluster.run(SETTLE_MS);
  assertIdle(cluster, 1);
  assertNothingToDo(cluster, 1);
});

test("the coordinator shuts down, and the last node too", () => {
  const cluster = running();
  cluster.input(1, { type: "shutdown" });
  cluster.run(SETTLE_MS);
  assert.equal(cluster.node(1).exit?.code, 0);
  cluster.view([2, 3], "left");
  cluster.run(SETTLE_MS);
  cluster.input(3, { type: "shutdown" });
  cluster.run(SETTLE_MS);
  assert.equal(cluster.node(3).exit?.code, 0);
  cluster.view([2], "left");
  cluster.run(SETTLE_MS);
  cluster.input(2, { type: "shutdown" });
  cluster.run(SETTLE_MS);
  assert.equal(cluster.node(2).exit?.code, 0);
  assert.deepEqual(cluster.where("web"), []);
  assert.equal(cluster.whenDone({ action: "power-off" }), undefined);
});

test("a failed monitor restarts the resource; at migration-threshold it goes elsewhere", () => {
  const db = primitive("db", { "migration-threshold": "2" }, monitor("db", "1s"));
  const constraints = `<constraints><rsc_location id="db-on-n3" rsc="db" node="n3" score="50"/></constraints>`;
  const cluster = running(db, constraints);
  assert.deepEqual(cluster.where("db"), ["n3"]);
  cluster.node(3).services.set("db", "failed");
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.where("db"), ["n3"]);
  assert.equal(cluster.lines.filter((line) => line.text === "start db on n3").length, 2);
  assert.match(cluster.xml(1), /name="fail-count-db#monitor_1000" value="1"/);
  assertNothingToDo(cluster, 1);
  cluster.node(3).services.delete("db");
  cluster.run(SETTLE_MS);
  assert.match(cluster.xml(1), /name="fail-count-db#monitor_1000" value="2"/);
  assert.notDeepEqual(cluster.where("db"), ["n3"]);
  assert.equal(cluster.where("db").length, 1);
  assertNothingToDo(cluster, 1);
  cluster.input(2, { type: "request", request: { id: "r1", request: "cleanup", resource: "db", who: "test" } });
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.answers.get("r1")?.outcome, "done");
  assert.doesNotMatch(cluster.xml(1), /fail-count-db/);
  assert.deepEqual(cluster.where("db"), ["n3"], "forgiven, it goes where it is wanted");
  assertNothingToDo(cluster, 1);
});

test("a stop that fails has the node fenced, though it is a member", () => {
  const cluster = running();
  cluster.onAgentCall = (node, call) =>
    node === "n2" && call.resource.id === "web" && call.verb === "stop"
      ? { outcome: "error", code: "generic", reason: "it will not stop" }
      : undefined;
  cluster.node(2).services.set("web", "failed");
  cluster.run(11_000);
  assert.notEqual(cluster.whenDone({ action: "power-off", node: "n2", by: "n1" }), undefined);
  assert.equal(cluster.where("web").length, 1, "the start elsewhere does not wait until the silence is noticed");
  assert.notDeepEqual(cluster.where("web"), ["n2"]);
  cluster.view([1, 3]);
  cluster.run(SETTLE_MS);
  assert.equal(
    cluster.actions.filter(({ action, node }) => action === "power-off" && node === "n2").length,
    1,
    "once is enough",
  );
  assertIdle(cluster, 1);
});

test("a node without quorum stops what it runs, and fences nobody", () => {
  const cluster = running();
  cluster.view([2], "unreachable");
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.where("web"), []);
  assert.equal(cluster.whenDone({ action: "power-off" }), undefined);
});

test("a node that returns before its earlier incarnation was accounted for is still fenced", () => {
  const cluster = running();
  cluster.silence(2);
  cluster.start(2);
  cluster.view([1, 2, 3], "restarted");
  cluster.run(SETTLE_MS);
  assert.notEqual(cluster.whenDone({ action: "power-off", node: "n2", by: "n1" }), undefined);
  assert.equal(cluster.where("web").length, 1);
  assert.deepEqual(cluster.doubles, []);
  cluster.view([1, 3]);
  cluster.run(SETTLE_MS);
  cluster.start(2);
  cluster.view([1, 2, 3]);
  cluster.run(SETTLE_MS);
  assert.equal(cluster.actions.filter(({ action, node }) => action === "power-off" && node === "n2").length, 1);
  assert.match(cluster.xml(1), /uname="n2"[^>]*crmd="online"|crmd="online"[^>]*uname="n2"/);
  assertIdle(cluster, 1);
  assertNothingToDo(cluster, 1);
});

test("without fencing, a node whose process was restarted is probed, and what still runs there is adopted", () => {
  const cluster = running("", PREFER_N2, options({ "stonith-enabled": "false" }));
  cluster.silence(2);
  cluster.start(2);
  cluster.view([1, 2, 3], "restarted");
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.where("web"), ["n2"]);
  assert.equal(cluster.lines.filter((line) => /^start web/.test(line.text)).length, 1);
  assertIdle(cluster, 1);
  assertNothingToDo(cluster, 1);
});

test("two of three start: the third gets its time to appear, then is fenced before anything starts", () => {
  const cluster = new Cluster(3, `${FENCING}<resources>${POWER}${WEB}</resources>${PREFER_N2}`);
  cluster.start(1, 2);
  cluster.view([1, 2]);
  cluster.run(10_000);
  assert.deepEqual(cluster.where("web"), []);
  cluster.run(20_000);
  assert.notEqual(cluster.whenDone({ action: "power-off", node: "n3" }), undefined);
  assert.deepEqual(cluster.where("web"), ["n2"]);
});

test("attributes set by an agent or an operator are in the status", () => {
  const cluster = running();
  cluster.input(3, { type: "attribute", name: "master-db", value: "10" });
  cluster.input(2, {
    type: "request",
    request: { id: "a1", request: "attribute", node: "n1", name: "ping", value: "5", dampeningMs: 500, who: "op" },
  });
  cluster.run(100);
  assert.match(cluster.xml(1), /id="status-3-master-db" name="master-db" value="10"/);
  assert.doesNotMatch(cluster.xml(1), /name="ping"/);
  cluster.run(1000);
  assert.match(cluster.xml(1), /name="ping" value="5"/);
  cluster.input(3, { type: "attribute", name: "master-db", value: null });
  cluster.run(100);
  assert.doesNotMatch(cluster.xml(1), /master-db/);
  assertIdle(cluster, 1);
});

test("an agent can let its attribute wait for those of the other nodes", () => {
  const cluster = running();
  cluster.input(2, { type: "attribute", name: "pingd", value: "0", dampeningMs: 500 });
  cluster.run(300);
  cluster.input(3, { type: "attribute", name: "pingd", value: "0", dampeningMs: 500 });
  assert.doesNotMatch(cluster.xml(1), /pingd/);
  cluster.run(300);
  assert.equal(cluster.xml(1).match(/name="pingd" value="0"/g)?.length, 2);
});

test("a member that never reports its operations is not waited for, although nothing is planned", () => {
  const cluster = running();
  cluster.silence(3);
  cluster.start(3);
  cluster.view([1, 2, 3]);
  // Its machine is powered off as soon as its earlier incarnation is fenced, while it is still in the view.
  cluster.run(10_000);
  assertIdle(cluster, 1);
});

test("an incarnation that has probed nothing yet does not leave as if nothing ran there", () => {
  const cluster = running();
  cluster.kill(1);
  cluster.kill(3);
  cluster.silence(2);
  cluster.start(1, 2);
  cluster.view([1, 2]);
  // Nothing is probed before n3 has had its time to appear, and then another view forms.
  cluster.run(100);
  cluster.start(3);
  cluster.view([1, 2, 3]);
  cluster.input(2, { type: "shutdown" });
  cluster.run(SETTLE_MS, () => cluster.node(2).exit !== undefined);
  assert.equal(cluster.node(2).exit?.code, 0);
  cluster.view([1, 3], "left");
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.doubles, []);
  assert.equal(cluster.whenDone({ action: "power-off" }), undefined);
  assert.equal(cluster.where("web").length, 1);
});

test("even without quorum, a node that shares a view is probed before it leaves; a node that is alone announces no leave", () => {
  const cluster = new Cluster(5, `${FENCING}<resources>${POWER}${WEB}</resources>${PREFER_N2}`);
  cluster.start(1, 2, 3, 4, 5);
  cluster.view([1, 2, 3, 4, 5]);
  cluster.run(SETTLE_MS);
  for (const id of [1, 3, 4, 5]) cluster.kill(id);
  cluster.silence(2);
  cluster.start(1, 2);
  cluster.view([1, 2]);
  cluster.run(100);
  cluster.input(2, { type: "shutdown" });
  cluster.run(60_000, () => cluster.node(2).exit !== undefined);
  assert.equal(cluster.node(2).exit?.code, 0);
  assert.deepEqual(cluster.where("web"), [], "it was found and stopped");
  assert.notEqual(cluster.whenDone({ action: "leave", node: "n2" }), undefined);
  cluster.start(3);
  cluster.view([3]);
  cluster.input(3, { type: "shutdown" });
  assert.equal(cluster.node(3).exit?.code, 0);
  assert.equal(cluster.whenDone({ action: "leave", node: "n3" }), undefined);
});

test("a resource that was cleared on the nodes, but not yet in the status, is probed again by the next coordinator", () => {
  const place = (score: number, at: number) => `<rsc_location id="p${at}" rsc="web" node="n${at}" score="${score}"/>`;
  const web = primitive("web", { "migration-threshold": "1" }, monitor("web", "1s"));
  const places = `<constraints>${place(50, 2)}${place(40, 3)}${place(0, 4)}</constraints>`;
  const cluster = new Cluster(5, `${FENCING}<resources>${POWER}${web}</resources>${places}`);
  cluster.start(1, 2, 3, 4, 5);
  cluster.view([1, 2, 3, 4, 5]);
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.where("web"), ["n2"]);
  const score = (id: string, node: string, value: string) => {
    const path = [{ name: "configuration" }, { name: "constraints" }, { name: "rsc_location", id: "p4" }];
    const edits = [{ edit: "set", path, attributes: { node, score: value } }] as const;
    cluster.input(2, { type: "change", request: { id, who: "test", why: "a place", edits } });
  };
  // One member does not answer, so the change is not committed, nor anything that comes after it.
  cluster.silence(5);
  score("c1", "n4", "1");
  cluster.node(2).services.set("web", "failed");
  cluster.run(1500, () => cluster.whenEvent({ code: "start-done", resource: "web", node: "n3" }) !== undefined);
  assert.deepEqual(cluster.where("web"), ["n3"]);
  cluster.input(1, { type: "request", request: { id: "r1", request: "cleanup", who: "test" } });
  cluster.run(2);
  cluster.kill(1);
  cluster.view([2, 3, 4]);
  cluster.run(SETTLE_MS);
  assert.equal(cluster.where("web").length, 1);
  score("c2", "n4", "500");
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.where("web"), ["n4"]);
  assert.deepEqual(cluster.doubles, []);
  assertNothingToDo(cluster, 2);
});

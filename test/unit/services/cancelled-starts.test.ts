// Tests which changes cancel a pending start, and that a stop follows without a failure.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time. The first start of `web` hangs, with a timeout of an hour.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { CibEdit, CibPath } from "../../../runtime/kernel/messages.ts";
import { FEATURES } from "../../../runtime/kernel/release.ts";
import { CRM_CONFIG, NODES, RESOURCES } from "../../../runtime/model/cib/sections.ts";
import { clusterStatus } from "../../../runtime/model/status.ts";
import { Cluster } from "./cluster.ts";
import { configuration, RemoteCluster } from "./remote/remote-cluster.ts";

const SETTLE_MS = 10_000;
const START = `<op id="web-start" name="start" interval="0" timeout="1h" on-fail="fence"/>`;
const primitive = (id: string, content = "") =>
  `<primitive id="${id}" class="ocf" provider="systole" type="dummy">${content}</primitive>`;
const WEB = primitive("web", `<operations>${START}</operations>`);
const PAGER = `<alerts><alert id="pager" path="systole:webhook"><meta_attributes id="pager-meta">
  <nvpair id="pager-failures" name="failures-only" value="true"/></meta_attributes></alert></alerts>`;

const resource = (name: string, id: string): CibPath => [...RESOURCES, { name, id }];
const web = resource("primitive", "web");

function pair(owner: CibPath, kind: string, name: string, value: string): CibEdit {
  const id = `${owner.at(-1)?.id ?? "cluster"}-${kind}`;
  const path = [...owner, { name: kind, id }, { name: "nvpair", id: `${id}-${name}` }];
  return { edit: "set", path, attributes: { name, value } };
}
const meta = (owner: CibPath, name: string, value: string) => pair(owner, "meta_attributes", name, value);
const role = (value: string, owner = web) => meta(owner, "target-role", value);
const port = (owner = web) => pair(owner, "instance_attributes", "port", "81");
const property = (name: string) => pair(CRM_CONFIG, "cluster_property_set", name, "true");
const mode = (name: string) => pair([...NODES, { name: "node", id: "2" }], "instance_attributes", name, "true");

function change(cluster: Cluster, ...edits: CibEdit[]): void {
  const request = { id: `at ${cluster.nowMs}`, who: "test", why: "test", edits };
  cluster.input(3, { type: "change", request });
  cluster.run(1000, () => cluster.answers.has(request.id));
  assert.equal(cluster.answers.get(request.id)?.outcome, "done");
}

/** Makes the first start of web hang. Returns the starts and stops of web, as they come. */
function hangFirstStart(cluster: Cluster): string[] {
  const calls: string[] = [];
  cluster.onAgentCall = (node, { verb, resource: { id } }) => {
    if (id !== "web" || verb === "monitor") return undefined;
    calls.push(`${verb} ${node}`);
    return calls.length === 1 ? "hang" : undefined;
  };
  return calls;
}

/** `web` is starting on n2. */
function starting(resources = WEB, top = "web") {
  const power = `<primitive id="power" class="stonith" type="systole:dummy"/>`;
  const place = `<constraints><rsc_location id="place" rsc="${top}" node="n2" score="100"/></constraints>`;
  const all = `<resources>${power}${primitive("other")}${resources}</resources>`;
  const cluster = new Cluster(3, `<crm_config/><nodes/>${all}${place}${PAGER}`);
  const calls = hangFirstStart(cluster);
  const alerts: unknown[] = [];
  cluster.onAlertCall = (_, { alert }) => void (alert && alerts.push(alert));
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(SETTLE_MS);
  assert.deepEqual(calls, ["start n2"]);
  return { cluster, calls, alerts };
}

function assertNoFailure(cluster: Cluster): void {
  const { failures, failedOperations } = clusterStatus(cluster.node(3).machine.cib);
  assert.deepEqual([failures, failedOperations], [[], []]);
  assert.equal(cluster.whenEvent({ code: "start-failed" }), undefined);
  assert.equal(cluster.whenDone({ action: "power-off" }), undefined);
}

const GROUP = `<group id="top">${WEB}${primitive("after")}</group>`;
const CLONE = `<clone id="top"><meta_attributes id="one"><nvpair id="max" name="clone-max" value="1"/></meta_attributes>${WEB}</clone>`;

const CANCELLING: readonly { what: string; edit: CibEdit; within?: string; startsAgain?: true }[] = [
  { what: "a stop", edit: role("Stopped") },
  { what: "a stop of its group", edit: role("Stopped", resource("group", "top")), within: GROUP },
  { what: "a stop of its clone", edit: role("Stopped", resource("clone", "top")), within: CLONE },
  { what: "a stop of all resources", edit: property("stop-all-resources") },
  { what: "a new parameter", edit: port(), startsAgain: true },
  { what: "another agent", edit: { edit: "set", path: web, attributes: { type: "process" } }, startsAgain: true },
];

for (const { what, edit, within, startsAgain } of CANCELLING) {
  test(`${what} cancels a pending start, and a stop follows without a failure`, () => {
    const { cluster, calls, alerts } = starting(within, within && "top");
    change(cluster, edit);
    cluster.run(60_000);
    assert.deepEqual(calls, ["start n2", "stop n2", ...(startsAgain ? ["start n2"] : [])]);
    assert.notEqual(cluster.whenEvent({ code: "start-cancelled" }), undefined);
    assert.equal(cluster.whenDone({ action: "start", resource: "after" }), undefined);
    assertNoFailure(cluster);
    assert.deepEqual(alerts, []);
  });
}

test("a deletion cancels a pending start", () => {
  const { cluster, calls } = starting();
  const place = [{ name: "configuration" }, { name: "constraints" }, { name: "rsc_location", id: "place" }];
  change(cluster, { edit: "delete", path: place }, { edit: "delete", path: web });
  cluster.run(SETTLE_MS);
  assert.deepEqual(calls, ["start n2", "stop n2"]);
  assertNoFailure(cluster);
});

for (const [type, isCheck] of [
  ["http-check", true],
  ["process", false],
] as const) {
  test(`the failure of the resource before it ${isCheck ? "cancels" : "does not cancel"} the start of ${type}`, () => {
    const unit = primitive("unit", `<operations><op id="unit-monitor" name="monitor" interval="1s"/></operations>`);
    const { cluster, calls } = starting(`<group id="top">${unit}${WEB.replace("dummy", type)}</group>`, "top");
    const { onAgentCall, nowMs } = cluster;
    const isStopped = () => cluster.whenDone({ action: "stop", resource: "unit" }, nowMs) !== undefined;
    cluster.onAgentCall = (node, call) =>
      call.resource.id === "unit" && call.verb === "monitor" && !isStopped()
        ? { outcome: "state", state: "failed", reason: "it has died" }
        : onAgentCall?.(node, call);

    cluster.run(SETTLE_MS);
    assert.deepEqual(calls, ["start n2", ...(isCheck ? ["stop n2", "start n2"] : [])]);
    assert.equal(isStopped(), isCheck);
    assert.equal(cluster.whenEvent({ code: "start-failed" }), undefined);
  });
}

const cleanUp = (cluster: Cluster) =>
  cluster.input(3, { type: "request", request: { id: "cleanup", request: "cleanup", resource: "web" } });

test("nothing else cancels a pending start", () => {
  const changes: readonly (readonly CibEdit[])[] = [
    [meta(web, "priority", "5")],
    [port(resource("primitive", "other"))],
    [mode("standby")],
    [role("Stopped"), meta(web, "is-managed", "false")],
    [role("Stopped"), mode("maintenance")],
    [port(), property("maintenance-mode")],
  ];
  for (const edits of changes) {
    const { cluster, calls } = starting();
    change(cluster, ...edits);
    cluster.run(SETTLE_MS);
    cleanUp(cluster);
    cluster.run(SETTLE_MS);
    assert.deepEqual(calls, ["start n2"], JSON.stringify(edits));
    assert.equal(cluster.whenEvent({ code: "start-cancelled" }), undefined);
  }
});

test("a cancelled start is followed by a stop, even if the change is undone and the resource is cleaned up", () => {
  const { cluster, calls } = starting();
  // Slow plans leave time between the cancellation and the stop.
  cluster.planMs = 500;
  change(cluster, role("Stopped"));
  cluster.run(SETTLE_MS, () => cluster.whenEvent({ code: "start-cancelled" }) !== undefined);
  cleanUp(cluster);
  change(cluster, role("Started"));
  const { activities } = clusterStatus(cluster.node(3).machine.cib).resources.find(({ id }) => id === "web") ?? {};
  assert.deepEqual(
    activities?.map(({ failed, pending }) => [failed, pending]),
    [[false, "stopping"]],
  );

  cluster.run(SETTLE_MS);
  assert.deepEqual(calls, ["start n2", "stop n2", "start n2"]);
  assertNoFailure(cluster);
});

test("at whichever moment the coordinator is lost, the next one cancels the start and stops the resource", () => {
  for (let afterMs = 0; afterMs < 8; afterMs++) {
    const { cluster, calls } = starting();
    change(cluster, role("Stopped"));
    cluster.run(afterMs);
    cluster.kill(1);
    cluster.view([2, 3]);
    cluster.run(SETTLE_MS);
    assert.deepEqual([...new Set(calls)], ["start n2", "stop n2"], `${afterMs} ms`);
    assert.deepEqual(clusterStatus(cluster.node(3).machine.cib).failedOperations, []);
  }
});

test("a start that a new coordinator has inherited is cancelled", () => {
  const { cluster, calls } = starting();
  cluster.kill(1);
  cluster.view([2, 3]);
  cluster.run(SETTLE_MS);
  assert.deepEqual(calls, ["start n2"]);
  change(cluster, port());
  cluster.run(SETTLE_MS);
  assert.deepEqual(calls, ["start n2", "stop n2", "start n2"]);
});

test("a start is not cancelled while a member lacks the feature", () => {
  const { cluster, calls } = starting();
  cluster.featureLevel = FEATURES.cancelledStarts - 1;
  cluster.view([1, 2, 3]);
  cluster.run(SETTLE_MS);
  change(cluster, role("Stopped"));
  cluster.run(SETTLE_MS);
  assert.deepEqual(calls, ["start n2"]);
});

test("a start on a remote node is cancelled", () => {
  const cluster = new RemoteCluster(configuration().replace(`<op id="web-monitor"`, `${START}$&`));
  const calls = hangFirstStart(cluster);
  cluster.form();
  change(cluster, port());
  cluster.run(SETTLE_MS);
  assert.deepEqual(calls, ["start r1", "stop r1", "start r1"]);
  assertNoFailure(cluster);
});

// Tests `systole cluster stop` and `start` on the nodes: an ordered shutdown, days without power, and a return to the
// same placement.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views.

import assert from "node:assert/strict";
import { test } from "node:test";
import { resourceProblems } from "../../../runtime/advice/checks/resources.ts";
import { problemLine } from "../../../runtime/advice/problem.ts";
import { whyLines } from "../../../runtime/client/explain.ts";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import { exitNodesEdits, holdEdits, releaseEdits } from "../../../runtime/model/edits/cluster-stop.ts";
import type { EditResult } from "../../../runtime/model/edits/plan.ts";
import { HOLD, holdOf, startTimeOf } from "../../../runtime/model/records/cluster-stop.ts";
import { leftBehind } from "../../../runtime/model/status/left-behind.ts";
import { clusterStatus } from "../../../runtime/model/status.ts";
import { parseInstant } from "../../../runtime/model/values/iso8601.ts";
import { MISSING_NODES_WAIT_MS } from "../../../runtime/services/controller/maintenance/cluster-restart.ts";
import { Cluster, EPOCH_MS } from "./cluster.ts";

const SETTLE_MS = 3000;
const DAY_MS = 24 * 3_600_000;
const SERVICES = ["a", "b", "c", "d", "e"];

function change(cluster: Cluster, id: number, edits: readonly CibEdit[]): void {
  const request = { id: `${id} at ${cluster.nowMs}`, who: "test", why: "test", edits };
  cluster.input(id, { type: "change", request });
  cluster.run(1000, () => cluster.answers.has(request.id));
  assert.equal(cluster.answers.get(request.id)?.outcome, "done");
}

function editsOf(result: EditResult): readonly CibEdit[] {
  assert.ok("edits" in result);
  return result.edits;
}

/** Runs services on nodes that the configuration alone would not choose. */
function scattered(nodes: number, alerts = ""): Cluster {
  const primitives = SERVICES.map((id) => `<primitive id="${id}" class="ocf" provider="systole" type="dummy"/>`);
  const power = `<primitive id="power" class="stonith" type="systole:dummy"/>`;
  const options = `<crm_config><cluster_property_set id="cib-bootstrap-options"><nvpair id="o-s" name="startup-fencing" value="true"/></cluster_property_set></crm_config><nodes/>`;
  const order = `<constraints><rsc_order id="order" first="a" then="b"/></constraints>`;
  const cluster = new Cluster(
    nodes,
    `${options}<resources>${power}${primitives.join("")}</resources>${order}${alerts}`,
  );
  const ids = Array.from({ length: nodes }, (_, at) => at + 1);
  cluster.start(...ids);
  cluster.view(ids);
  cluster.run(SETTLE_MS);
  for (const [at, id] of SERVICES.entries()) {
    const parent = [{ name: "configuration" }, { name: "constraints" }];
    const node = `n${((at * 2 + 1) % nodes) + 1}`;
    const element = {
      name: "rsc_location",
      attributes: { id: "move", rsc: id, node, score: "INFINITY" },
      children: [],
    };
    change(cluster, 1, [{ edit: "put", parent, element }]);
    cluster.run(SETTLE_MS);
    change(cluster, 1, [{ edit: "delete", path: [...parent, { name: "rsc_location", id: "move" }] }]);
  }
  cluster.run(SETTLE_MS);
  return cluster;
}

const places = (cluster: Cluster) => Object.fromEntries(SERVICES.map((id) => [id, cluster.where(id)]));

/**
 * Stops all services, lets all nodes leave, and powers them off. With `startsAgain`, the services start by themselves
 * when all nodes are back.
 */
function stopAll(cluster: Cluster, startsAgain: boolean): void {
  const ids = cluster.nodes.map(({ id }) => id);
  change(cluster, 1, editsOf(holdEdits(cluster.node(1).machine.cib, startsAgain)));
  cluster.run(SETTLE_MS);
  change(cluster, 1, editsOf(exitNodesEdits(cluster.node(1).machine.cib)));
  let here = ids;
  for (let round = 0; round < ids.length && here.length > 0; round++) {
    cluster.run(5000, () => here.some((id) => cluster.node(id).exit !== undefined));
    here = here.filter((id) => cluster.node(id).exit === undefined);
    if (here.length > 0) cluster.view(here, "left");
  }
  assert.deepEqual(here, [], "all have left");
  for (const id of ids) cluster.kill(id);
}

test("everything goes down in order without a move, and days later is back where it was", () => {
  for (const nodes of [2, 3, 5]) {
    const cluster = scattered(nodes);
    const before = places(cluster);
    assert.ok(
      SERVICES.every((id) => cluster.where(id).length === 1),
      JSON.stringify(before),
    );
    const sinceMs = cluster.nowMs;
    stopAll(cluster, false);
    const logged = cluster.lines.filter(({ atMs }) => atMs >= sinceMs).map(({ text }) => text);
    assert.deepEqual(
      logged.filter((text) => /^start |switches/.test(text)),
      [],
    );
    const stopped = (id: string) => logged.findIndex((text) => text.startsWith(`stop ${id} `));
    assert.ok(stopped("b") < stopped("a"), logged.join("\n"));

    cluster.run(2 * DAY_MS);
    const onMs = cluster.nowMs;
    // At first, only as many nodes are powered on as the quorum needs.
    const first = nodes === 5 ? [4, 2, 5] : nodes === 3 ? [3, 2] : [2, 1];
    for (const id of first) cluster.boot(id);
    cluster.view(first);
    cluster.run(60_000);
    assert.equal(cluster.whenDone({ action: "start" }, onMs), undefined, "nothing starts");
    assert.equal(cluster.whenDone({ action: "power-off" }, onMs), undefined, "nobody is fenced");
    const rest = cluster.nodes.map(({ id }) => id).filter((id) => !first.includes(id));
    for (const id of rest) cluster.boot(id);
    if (rest.length > 0) cluster.view(cluster.nodes.map(({ id }) => id));
    cluster.run(60_000);
    assert.deepEqual(cluster.whenDone({ action: "start" }, onMs), undefined);

    change(cluster, 2, editsOf(releaseEdits(cluster.node(2).machine.cib)));
    cluster.run(60_000);
    assert.deepEqual(places(cluster), before);
    assert.doesNotMatch(cluster.xml(1), /systole-cluster-stop|systole-kept/);
    assert.match(cluster.xml(1), /name="startup-fencing" value="true"/);
  }
});

test("a service that waits for the first ping result starts where it was", () => {
  const primitive = (id: string, type: string) =>
    `<primitive id="${id}" class="ocf" provider="systole" type="${type}"/>`;
  const rule = `<rule id="rule" score="-INFINITY"><expression id="none" attribute="pingd" operation="not_defined"/></rule>`;
  const cluster = new Cluster(
    2,
    `<crm_config><cluster_property_set id="o"><nvpair id="f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes/>
    <resources><clone id="pings">${primitive("ping", "ping")}</clone>${primitive("web", "dummy")}</resources>
    <constraints><rsc_location id="connected" rsc="web">${rule}</rsc_location></constraints>`,
  );
  const report = (ids: readonly number[], value: string | null) => {
    for (const id of ids) cluster.input(id, { type: "attribute", name: "pingd", value, dampeningMs: 5000 });
    cluster.run(10_000);
  };
  cluster.start(1, 2);
  cluster.view([1, 2]);
  cluster.run(SETTLE_MS);
  report([2], "1");
  change(cluster, 1, editsOf(holdEdits(cluster.node(1).machine.cib, false)));
  report([2], null);
  change(cluster, 1, editsOf(releaseEdits(cluster.node(1).machine.cib)));
  report([1, 2], "1");
  assert.deepEqual(cluster.where("web"), ["n2"]);
  assert.doesNotMatch(cluster.xml(1), /systole-cluster-stop/);
});

test("the services start by themselves when the last node is back, if that was asked for", () => {
  const cluster = scattered(3);
  const before = places(cluster);
  stopAll(cluster, true);
  cluster.run(DAY_MS);
  const onMs = cluster.nowMs;
  cluster.boot(3);
  cluster.boot(1);
  cluster.view([1, 3]);
  cluster.run(60_000);
  assert.equal(cluster.whenDone({ action: "start" }, onMs), undefined);
  cluster.boot(2);
  cluster.view([1, 2, 3]);
  cluster.run(60_000);
  assert.deepEqual(places(cluster), before);
  assert.equal(holdOf(cluster.node(1).machine.cib), undefined);
});

const PAGER = `<alerts><alert id="pager" path="systole:webhook"><meta_attributes id="pager-meta">
  <nvpair id="pager-failures" name="failures-only" value="true"/></meta_attributes></alert></alerts>`;

/** Stops the cluster, and boots only these nodes. */
function partlyBack(cluster: Cluster, ids: readonly number[], startsAgain = true): Cluster {
  stopAll(cluster, startsAgain);
  for (const id of ids) cluster.boot(id);
  cluster.view(ids);
  return cluster;
}

const running = (cluster: Cluster) => SERVICES.filter((id) => cluster.where(id).length === 1);

test("with quorum, the automatic start waits five minutes and alerts, and then starts without a fence", () => {
  const cluster = partlyBack(scattered(3, PAGER), [1, 2]);
  const onMs = cluster.nowMs;
  const down: unknown[] = [];
  cluster.onAlertCall = (_, { alert }) => void (alert?.kind === "resource" && !alert.ok && down.push(alert.resource));

  cluster.run(MISSING_NODES_WAIT_MS - SETTLE_MS);
  assert.deepEqual([running(cluster), down.filter((id) => id === "a")], [[], ["a"]]);
  const until = startTimeOf(cluster.node(2).machine.cib) ?? "";
  const waitMs = (parseInstant(until) ?? 0) * 1000 - EPOCH_MS - onMs;
  assert.ok(Math.abs(waitMs - MISSING_NODES_WAIT_MS) < SETTLE_MS, until);
  assert.match(leftBehind(cluster.node(2).machine.cib, 0)[0]?.text ?? "", new RegExp(` n3 .*${until}`));

  cluster.run(2 * SETTLE_MS);
  assert.deepEqual(running(cluster), SERVICES);
  assert.equal(cluster.whenEvent({ kind: "fence" }, onMs), undefined);
  assert.doesNotMatch(cluster.xml(1), /systole-cluster-stop|systole-starts-at/);
});

test("the status, its problem and `why` name the awaited node and the time of the start", () => {
  const cluster = partlyBack(scattered(3), [1, 2]);
  cluster.run(60_000);
  const { cib } = cluster.node(2).machine;
  const status = clusterStatus(cib, undefined, { epochMs: EPOCH_MS + cluster.nowMs, changedAt: { [HOLD]: EPOCH_MS } });
  const waiting = resourceProblems(status).find(({ code }) => code === "resources-waiting") ?? assert.fail();
  const [stop] = status.leftBehind;

  for (const text of [stop.text, problemLine(waiting), whyLines(cib, status, "a").join()])
    assert.match(text, new RegExp(` n3 .*${startTimeOf(cib)}`));
  assert.deepEqual([waiting.command, stop.sinceEpochMs], ["systole cluster start --without n3", undefined]);
});

test("the next coordinator continues the wait for missing nodes", () => {
  const cluster = partlyBack(scattered(5), [1, 2, 3, 4]);
  cluster.run(MISSING_NODES_WAIT_MS / 2);
  const until = startTimeOf(cluster.node(2).machine.cib);
  cluster.kill(1);
  cluster.view([2, 3, 4]);
  cluster.run(MISSING_NODES_WAIT_MS / 2 - SETTLE_MS);
  assert.deepEqual([running(cluster), startTimeOf(cluster.node(2).machine.cib)], [[], until]);
  cluster.run(2 * SETTLE_MS);
  assert.deepEqual(running(cluster), SERVICES);
});

test("the wait for missing nodes begins again after another power cut, and ignores a step of the clock", () => {
  const cluster = partlyBack(scattered(3), [1, 2]);
  cluster.run(MISSING_NODES_WAIT_MS / 2);
  for (const id of [1, 2]) cluster.kill(id);
  cluster.run(DAY_MS);
  for (const id of [1, 2]) cluster.boot(id);
  cluster.view([1, 2]);
  cluster.run(SETTLE_MS);
  for (const id of [1, 2]) cluster.input(id, { type: "wall-clock", epochMs: EPOCH_MS + cluster.nowMs + DAY_MS });
  cluster.run(MISSING_NODES_WAIT_MS - 2 * SETTLE_MS);
  assert.deepEqual(running(cluster), []);
  cluster.run(2 * SETTLE_MS);
  assert.deepEqual(running(cluster), SERVICES);
});

test("nothing starts by itself after a plain stop, without quorum, or before the nodes have exited", () => {
  const stopping = scattered(3);
  change(stopping, 1, editsOf(holdEdits(stopping.node(1).machine.cib, true)));
  stopping.kill(3);
  stopping.view([1, 2]);

  for (const cluster of [partlyBack(scattered(3), [1, 2], false), partlyBack(scattered(2), [1]), stopping]) {
    cluster.run(2 * MISSING_NODES_WAIT_MS);
    assert.deepEqual([running(cluster), startTimeOf(cluster.node(1).machine.cib)], [[], undefined]);
  }
});

test("a missing node that has not stopped cleanly is fenced before the automatic start", () => {
  const cluster = scattered(3);
  change(cluster, 1, editsOf(holdEdits(cluster.node(1).machine.cib, true)));
  for (const id of [1, 2, 3]) cluster.kill(id);
  for (const id of [1, 2]) cluster.boot(id);
  cluster.view([1, 2]);
  const onMs = cluster.nowMs;
  cluster.run(MISSING_NODES_WAIT_MS + 60_000);
  assert.deepEqual(running(cluster), SERVICES);
  const fencedMs = cluster.whenDone({ action: "power-off", node: "n3" }, onMs) ?? Number.POSITIVE_INFINITY;
  assert.ok(fencedMs < (cluster.whenDone({ action: "start" }, onMs) ?? 0));
});

test("a node that never comes back is not fenced: it stopped with all others, and its fence device may have no power", () => {
  const cluster = scattered(3);
  stopAll(cluster, false);
  cluster.devices.set("power", "fails");
  cluster.boot(1);
  cluster.boot(2);
  cluster.view([1, 2]);
  cluster.run(60_000);
  const sinceMs = cluster.nowMs;
  change(cluster, 1, editsOf(releaseEdits(cluster.node(1).machine.cib, ["3"])));
  cluster.run(60_000);
  assert.deepEqual(
    SERVICES.filter((id) => cluster.where(id).length !== 1),
    [],
  );
  assert.equal(cluster.whenEvent({ kind: "fence" }, sinceMs), undefined);
  cluster.boot(3);
  cluster.view([1, 2, 3]);
  cluster.run(SETTLE_MS);
  assert.match(cluster.xml(1), /<node_state id="3" uname="n3" in_ccm="true" crmd="online"/);
});

test("once all is back where it was, constraints count again at once, and not at some later change", () => {
  const cluster = scattered(3);
  const node = cluster.where("e")[0] === "n1" ? "n2" : "n1";
  stopAll(cluster, false);
  for (const id of [1, 2, 3]) cluster.boot(id);
  cluster.view([1, 2, 3]);
  cluster.run(SETTLE_MS);
  const prefers = { name: "rsc_location", attributes: { id: "prefers", rsc: "e", node, score: "50" }, children: [] };
  change(cluster, 1, [{ edit: "put", parent: [{ name: "configuration" }, { name: "constraints" }], element: prefers }]);
  change(cluster, 1, editsOf(releaseEdits(cluster.node(1).machine.cib)));
  cluster.run(SETTLE_MS);
  assert.deepEqual(cluster.where("e"), [node]);
});

// A stray copy is a service that runs on a node where the cluster has it stopped. Tests when a node looks for stray
// copies, which findings count, and what the status and the alerts make of them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { IDLE_ROUNDS, Preflights, ROUND_MS } from "../../../runtime/advice/standbys/rounds/preflights.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { nodeState } from "../../../runtime/model/cib/status-section.ts";
import { reportedCopiesIn, sightingsIn } from "../../../runtime/model/records/preflight/sightings.ts";
import { straysIn } from "../../../runtime/model/records/preflight/strays.ts";
import { preflightText } from "../../../runtime/model/records/preflight.ts";
import { isFailureAlert, strayChanged } from "../../../runtime/services/alerts/events.ts";
import { PlannedWork } from "../../../runtime/services/alerts/planned-work.ts";
import { InstanceProblems } from "../../../runtime/services/alerts/problems/instances.ts";
import { ProblemList } from "../../../runtime/services/alerts/problems/list.ts";
import { placementOf } from "../../../runtime/services/executor/placement-meta.ts";
import { pairs } from "../../lab/configuration.ts";

const MOMENT = { nowEpochSeconds: 0, zoneMinutes: 0 };

const meta = (id, values) => `<meta_attributes id="${id}-m">${pairs(`${id}-m`, values)}</meta_attributes>`;
const unit = (id, values = {}, type = id) =>
  `<primitive id="${id}" class="systemd" type="${type}">${meta(id, values)}</primitive>`;
const location = (id, node, score, discovery = "always") =>
  `<rsc_location id="at-${id}" rsc="${id}" node="${node}" score="${score}" resource-discovery="${discovery}"/>`;

function history(id, { operation = "monitor", rc = 7, expected = rc, intervalMs = 0, callId = 1, marks = "" } = {}) {
  return `<lrm_resource id="${id}" ${marks}><lrm_rsc_op id="${id}_last_0" operation="${operation}" interval="${intervalMs}"
    call-id="${callId}" op-status="0" rc-code="${rc}" transition-key="1:1:${expected}:x"/></lrm_resource>`;
}

/**
 * Without `histories`, each primitive was probed and found stopped. `value` is the attribute with the node's findings.
 */
function cibOf({ resources, constraints = "", properties = {}, attributes = {}, histories, peer = "" }, value) {
  const probed = [...resources.matchAll(/<primitive id="([^"]+)"/g)].map(([, id]) => history(id)).join("");
  const record = value === null ? {} : { "systole-preflight": value.replaceAll('"', "&quot;") };
  return parseXml(`<cib validate-with="pacemaker-3.9"><configuration>
    <crm_config><cluster_property_set id="o">${pairs("o", properties)}</cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"><instance_attributes id="n">${pairs("n", attributes)}</instance_attributes></node></nodes>
    <resources>${resources}</resources><constraints>${constraints}</constraints></configuration>
    <status><node_state id="1" uname="n1"><lrm id="1"><lrm_resources>${histories ?? probed}</lrm_resources></lrm>
    <transient_attributes id="1"><instance_attributes id="s">${pairs("s", record)}</instance_attributes></transient_attributes>
    </node_state>${peer}</status></cib>`);
}

/**
 * A node in virtual time. Each call of an agent takes 10 ms, and finds the state `node.answer()`, at first "running".
 * `node.asked` has the searches, and `node.overlaps` counts concurrent calls for one resource.
 */
function start(cluster) {
  const timers = new Set<{ atMs: number; call: () => void }>();
  const node = {
    asked: [],
    overlaps: 0,
    pendingResources: [],
    pendingElsewhere: { resources: [], complete: true },
    answer: () => "running",
  };
  const busy = new Set();
  let [nowMs, value] = [0, null];

  const after = (delayMs, call) => {
    const timer = { atMs: nowMs + delayMs, call };
    timers.add(timer);
    return () => void timers.delete(timer);
  };
  const work = async (id) => {
    node.overlaps += Number(busy.has(id));
    busy.add(id);
    await new Promise((resolve) => after(10, resolve));
    busy.delete(id);
  };
  const change = (changes) => {
    host.cib = cibOf(Object.assign(cluster, changes), value);
    preflights.changed();
  };
  const host = {
    cib: cibOf(cluster, null),
    standing: { primary: true, view: { members: [] } },
    stopping: false,
    attribute(_name, next) {
      value = next;
      host.cib = { ...host.cib, children: [host.cib.children[0], cibOf(cluster, value).children[1]] };
      preflights.changed();
    },
    pendingAttribute: () => undefined,
  };
  const preflights = new Preflights({
    self: { id: 1, name: "n1" },
    host,
    plugins: {
      secretNames: async () => new Set(),
      isIdle: () => false,
      survey: async () => undefined,
      preflight: ({ resource }) => work(resource.id).then(() => ({ result: "ready", paths: [] })),
      async findStray(call) {
        node.asked.push(call);
        await work(call.resource.id);
        return { state: node.answer(), reason: "It uses hunter22." };
      },
    },
    machine: node,
    collectPending: async () => node.pendingElsewhere,
    clusterKey: () => undefined,
    onError: assert.ifError,
    secrets: { redact: (text) => text.replace("hunter22", "***") },
    timers: { after, nowMs: () => nowMs },
    moment: () => MOMENT,
  });

  const pass = async (durationMs) => {
    const endMs = nowMs + durationMs;
    for (;;) {
      await nextTurn();
      const [next] = [...timers].sort((one, other) => one.atMs - other.atMs);
      if (next === undefined || next.atMs > endMs) break;
      timers.delete(next);
      nowMs = next.atMs;
      next.call();
    }
    nowMs = endMs;
  };
  const records = () => straysIn(nodeState(host.cib, "1"));
  const strays = () => records().map(({ instance }) => instance);
  /** Passes the next round, and resolves with the copies. */
  const round = () => pass(ROUND_MS - (nowMs % ROUND_MS) + 10_000).then(strays);
  return Object.assign(node, { host, preflights, change, pass, records, strays, round });
}

test("disabled, banned and unmanaged resources are asked, unless resource-discovery forbids it", async () => {
  const node = start({
    resources: [
      ...["plain", "banned", "never", "exclusive", "invited"].map((id) => unit(id)),
      unit("disabled", { "target-role": "Stopped" }),
      unit("unmanaged", { "is-managed": "false" }),
      `<group id="hidden">${unit("member")}</group><clone id="all">${unit("cloned")}</clone>`,
      '<primitive id="passive" class="ocf" provider="systole" type="ping"/><primitive id="bmc" class="stonith" type="x"/>',
    ].join(""),
    constraints: [
      location("banned", "n1", "-INFINITY"),
      location("never", "n1", "0", "never"),
      location("hidden", "n1", "-INFINITY", "never"),
      location("exclusive", "n2", "0", "exclusive"),
      location("invited", "n1", "0", "exclusive"),
    ].join(""),
  });

  const expected = ["banned", "cloned", "disabled", "invited", "plain", "unmanaged"];
  assert.deepEqual(await node.round(), expected);
  assert.deepEqual([...new Set(node.asked.map(({ resource }) => resource.id))].sort(), expected);
  assert.ok(node.asked.every((call) => placementOf(call).isUnmanaged));
  assert.deepEqual([node.records()[0].reason, node.overlaps], ["It uses ***.", 0]);
});

test("in maintenance, what differs from the history is a sighting and no stray copy", async () => {
  for (const maintenance of [
    { properties: { "maintenance-mode": "true" } },
    { attributes: { maintenance: "true" } },
    { resources: unit("app", { maintenance: "true" }) },
  ]) {
    const node = start({ resources: unit("app") });
    const sighted = () => sightingsIn(nodeState(node.host.cib, "1")).map(({ state }) => state);
    assert.deepEqual(await node.round(), ["app"]);

    node.change(maintenance);
    assert.deepEqual([await node.round(), sighted()], [[], ["running"]]);
    node.change({ histories: history("app", { operation: "start", rc: 0, callId: 2 }) });
    assert.deepEqual([await node.round(), sighted()], [[], []]);
    node.answer = () => "absent";
    assert.deepEqual([await node.round(), sighted()], [[], ["stopped"]]);
  }
});

test("a double run counts once both nodes have found their copy after the report of the other", async () => {
  const peer = (hasRival) => {
    const text = preflightText([], new Set(), [], [{ instance: "app", callId: 1, state: "running", hasRival }]);
    const record = pairs("t", { "systole-preflight": text.replaceAll('"', "&quot;") });
    return `<node_state id="2" uname="n2"><lrm id="2"><lrm_resources>${history("app")}</lrm_resources></lrm>
      <transient_attributes id="2"><instance_attributes id="t">${record}</instance_attributes></transient_attributes></node_state>`;
  };
  // Only n2 is in maintenance, and the cluster runs app on n1.
  const node = start({ resources: unit("app"), histories: history("app", { operation: "start", rc: 0 }) });
  const doublesAfter = async (changes) => {
    node.change(changes);
    await node.pass(10_000);
    return reportedCopiesIn(node.host.cib, nodeState(node.host.cib, "2")).length;
  };

  assert.equal(await doublesAfter({ peer: peer(false) }), 0);
  assert.equal(await doublesAfter({ peer: peer(true) }), 1);
  node.answer = () => "absent";
  await node.round();
  assert.equal(await doublesAfter({}), 0);
});

test("only an instance that is known to be stopped is asked", async () => {
  const histories = {
    stopped: { operation: "stop", rc: 0 },
    running: { operation: "start", rc: 0 },
    promoted: { operation: "promote", rc: 0 },
    died: { rc: 7, expected: 0, intervalMs: 10_000 },
    blocked: { operation: "stop", rc: 1, expected: 0 },
    source: { operation: "migrate_to", rc: 0 },
    target: { marks: 'systole-awaits-migration="n2"' },
  };
  const node = start({
    resources: [...Object.keys(histories), "unprobed"].map((id) => unit(id)).join(""),
    histories: Object.entries(histories)
      .map(([id, last]) => history(id, last))
      .join(""),
  });
  assert.deepEqual(await node.round(), ["stopped"]);
});

test("the instances of a unique clone are asked by their numbers", async () => {
  const node = start({
    resources: `<clone id="all">${meta("all", { "globally-unique": "true" })}<primitive id="w" class="ocf" provider="systole" type="x"/></clone>`,
    histories: history("w:0", { operation: "start", rc: 0 }) + history("w:1"),
  });
  assert.deepEqual([await node.round(), node.asked[0].meta.clone], [["w:1"], "1"]);
});

test("a copy does not count while any member has, or may have, an operation of its resource", async () => {
  const node = start({ resources: unit("app") });
  for (const pending of [
    { resources: ["app"], complete: true },
    { resources: [], complete: false },
  ]) {
    node.pendingElsewhere = pending;
    assert.deepEqual(await node.round(), []);
  }

  node.pendingElsewhere = { resources: ["other"], complete: true };
  assert.deepEqual(await node.round(), ["app"]);
});

test("a check that overlaps with a start and a stop on the node does not count", async () => {
  const node = start({ resources: unit("app") });
  node.answer = () => {
    if (node.asked.length === 2) node.change({ histories: history("app", { operation: "stop", rc: 0, callId: 3 }) });
    return "running";
  };
  assert.deepEqual([await node.round(), node.asked.length], [[], 2]);
});

test("what is seen only once is no copy", async () => {
  const node = start({ resources: unit("app") });
  node.answer = () => (node.asked.length === 1 ? "running" : "absent");
  assert.deepEqual(await node.round(), []);
});

test("a unit that the cluster runs here under another id is no copy", async () => {
  const node = start({
    resources: unit("old", { "target-role": "Stopped" }, "app") + unit("new", {}, "app.service"),
    histories: history("old") + history("new", { operation: "start", rc: 0 }),
  });
  assert.deepEqual(await node.round(), []);
});

test("a report lasts without an answer, and ends with the copy or with an operation, with one alert each", async () => {
  const node = start({ resources: unit("app") });
  const tracker = new InstanceProblems(1, new ProblemList(), new PlannedWork());
  // One entry for each new alert: true if it reports a failure, false if it reports the end of one.
  const pages = () =>
    tracker
      .changes(node.host.cib, MOMENT, { nowMs: 0, epochMs: 0 })
      .map((change) => isFailureAlert(strayChanged(change)));
  assert.deepEqual([await node.round(), pages()], [["app"], [true]]);

  node.answer = () => "unknown";
  assert.deepEqual([await node.round(), pages(), node.asked.at(-1).scope], [["app"], [], "full"]);

  node.answer = () => "absent";
  assert.deepEqual([await node.round(), pages()], [[], [false]]);

  node.answer = () => "running";
  assert.deepEqual(await node.round(), ["app"]);
  node.change({ histories: history("app", { operation: "stop", rc: 0, callId: 2 }) });
  assert.deepEqual(node.strays(), [], "before the node has withdrawn it");
});

test("only the rounds that wake idle agents are full, and only doctor asks scripts", async () => {
  const scripts = `<primitive id="ocf" class="ocf" provider="heartbeat" type="Filesystem"/><primitive id="lsb" class="lsb" type="x"/>`;
  const node = start({ resources: unit("app") + scripts });
  node.answer = () => "absent";
  const asked = () => node.asked.splice(0).map(({ resource, scope }) => `${resource.id} ${scope}`);
  await node.pass(IDLE_ROUNDS * ROUND_MS + 10_000);
  assert.deepEqual(asked(), [...Array(IDLE_ROUNDS - 1).fill("app light"), "app full"]);

  await Promise.all([node.preflights.refresh(), node.pass(2_000)]);
  assert.deepEqual(asked(), ["app full"]);

  node.answer = () => "running";
  // With `true`, the refresh also asks scripts, as doctor does.
  const [found] = await Promise.all([node.preflights.refresh(true).then(node.strays), node.pass(5_000)]);
  assert.deepEqual(found, ["app", "lsb", "ocf"]);

  asked();
  assert.deepEqual([await node.round(), asked()], [found, ["app full"]]);
});

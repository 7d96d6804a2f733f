// Tests what the prediction for the loss of a node says about quorum, and about the causes for which the node cannot be
// fenced.
//
// `settledCluster` (fixtures.ts) starts a simulated cluster, of three nodes by default.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Snapshot } from "../../../../runtime/advice/forecast/predict.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import type { CibEdit } from "../../../../runtime/kernel/messages.ts";
import { promiseEdits } from "../../../../runtime/model/watchdog.ts";
import { NO_TIME } from "../../../../runtime/protocol/peer/power-status.ts";
import { ARBITER } from "../../../../runtime/services/controller/voters.ts";
import { formatFalseOff } from "../../../../runtime/services/fencer/trust.ts";
import { deviceWith, installed } from "../../model/plugins/third-party.ts";
import { device, lossOf, SETTLE_MS, type Setup, service, setPair, settledCluster, snapshotOf } from "./fixtures.ts";

const WEB = { resources: service("web") };
const OPTIONS = { timeout: 120_000 };

function edited(snapshot: Snapshot, edits: readonly (CibEdit | undefined)[]): Snapshot {
  const result = applyEdits(
    snapshot.report.cib,
    edits.flatMap((edit) => edit ?? []),
  );
  assert.ok(result.ok);
  return { ...snapshot, report: { ...snapshot.report, cib: result.cib } };
}

test("two nodes keep quorum only by the two-node rule, the tie breaker or an arbiter", OPTIONS, () => {
  const cluster = settledCluster({ ...WEB, count: 2 });
  const quorum = { neededVotes: 2, twoNode: false, waitForAll: false, autoTieBreaker: false };
  const codes = (snapshot: Snapshot) => ["n1", "n2"].map((node) => lossOf(snapshot, node).quorum.code).join(" ");
  assert.equal(codes(snapshotOf(cluster)), "kept kept");
  assert.equal(codes(snapshotOf(cluster, { quorum })), "lost lost");
  assert.equal(codes(snapshotOf(cluster, { quorum: { ...quorum, autoTieBreaker: true } })), "lost kept");
  const path = [
    { name: "configuration" },
    { name: "crm_config" },
    { name: "cluster_property_set", id: "systole-cluster" },
    { name: "nvpair", id: "arbiter" },
  ];
  const withArbiter = (reachable: boolean) =>
    edited(snapshotOf(cluster, { quorum, arbiter: { votes: true, reachable, text: "" } }), [
      { edit: "set", path, attributes: { name: ARBITER, value: "0123456789abcdef" } },
    ]);
  assert.equal(codes(withArbiter(true)), "kept kept");
  assert.equal(codes(withArbiter(false)), "lost lost");
});

test("a node with most of the votes cannot be spared, nor can the only node", OPTIONS, () => {
  const cluster = settledCluster(WEB);
  const { standing, nodes } = snapshotOf(cluster).report;
  const weighted = snapshotOf(cluster, {
    nodes: nodes.map((node) => ({ ...node, votes: node.id === 1 ? 3 : 1 })),
    standing: { ...standing, votes: 5, expectedVotes: 5 },
  });
  assert.deepEqual(
    ["n1", "n2"].map((node) => lossOf(weighted, node).isSurvived),
    [false, true],
  );
  const alone = lossOf(snapshotOf(settledCluster({ ...WEB, count: 1 })), "n1");
  assert.deepEqual([alone.quorum.code, alone.isSurvived, alone.effects[0]?.kind], ["last-node", false, "down"]);
});

const TOPOLOGY = (...levels: readonly string[]): string =>
  `<fencing-topology>${levels.map((devices, at) => `<fencing-level id="l${at}" target="n2" index="${at + 1}" devices="${devices}"/>`).join("")}</fencing-topology>`;
const STOPPED = { "target-role": "Stopped" };
const WATCHDOG = '<primitive id="dog" class="stonith" type="systole:watchdog"/>';

test("each cause for which a node is not fenced has its own code", OPTIONS, () => {
  const setups: Readonly<Record<string, Partial<Setup>>> = {
    "no-device": { devices: "" },
    "device-stopped": { devices: device("power", {}, STOPPED) },
    "not-listed": { devices: device("power", { pcmk_host_list: "n1" }) },
    "level-incomplete": { devices: device("left") + device("right", {}, STOPPED), sections: TOPOLOGY("left,right") },
    watchdog: { devices: WATCHDOG },
  };
  for (const [code, setup] of Object.entries(setups)) {
    const { fencing, isSurvived } = lossOf(snapshotOf(settledCluster({ ...WEB, ...setup })), "n2");
    assert.deepEqual([fencing.code, isSurvived], [code, false]);
  }
});

test("an armed watchdog fences, and takes its timeout", OPTIONS, () => {
  const snapshot = snapshotOf(
    settledCluster({ resources: service("a") + service("b") + service("c"), devices: WATCHDOG }),
  );
  const { fencing, downtime } = lossOf(
    edited(snapshot, promiseEdits(snapshot.report.cib, "2", { totalMs: 15_000 })),
    "n2",
  );
  assert.equal(fencing.code, "ready");
  assert.equal(downtime?.steps.find(({ action }) => action === "fence")?.durationMs, 15_000);
});

test("without fencing, three nodes go on with a warning, and two do not", OPTIONS, () => {
  const setup = { ...WEB, devices: "", properties: { "stonith-enabled": false } };
  const three = lossOf(snapshotOf(settledCluster(setup)), "n2");
  assert.deepEqual([three.isSurvived, three.warnings.map(({ code }) => code)], [true, ["fencing-disabled"]]);
  const two = settledCluster({ ...setup, count: 2 });
  assert.equal(lossOf(snapshotOf(two), "n2").isSurvived, false);
  assert.equal(lossOf(snapshotOf(two, { acceptsLoss: true }), "n2").isSurvived, true);
});

test("a disabled service that still runs is a warning, not an outage", OPTIONS, () => {
  const resources = service("web", { "target-role": "Started", "is-managed": true });
  const meta = [{ name: "resources" }, { name: "primitive", id: "web" }, { name: "meta_attributes", id: "web-meta" }];
  const cluster = settledCluster({ resources });
  const outlook = (name: string, value: string) => {
    setPair(cluster, meta, name, value);
    cluster.run(SETTLE_MS);
    const { isSurvived, effects, warnings } = lossOf(snapshotOf(cluster), cluster.where("web")[0] ?? assert.fail());
    return [isSurvived, effects.map(({ kind }) => kind), warnings.map(({ code }) => code)];
  };
  assert.deepEqual(outlook("is-managed", "false"), [false, ["down"], []]);
  assert.deepEqual(outlook("target-role", "Stopped"), [true, [], ["disabled-but-running"]]);
});

test("a node that only its BMC can fence gets a warning", OPTIONS, () => {
  const bmc = device("bmc").replace("dummy", "redfish");
  const warnings = (devices: string) =>
    lossOf(snapshotOf(settledCluster({ ...WEB, devices })), "n2").warnings.map(({ code }) => code);
  assert.deepEqual([warnings(bmc), warnings(bmc + device("pdu"))], [["bmc-only"], []]);
});

test("any fence device can declare that it shares its target's power", OPTIONS, () => {
  const cluster = settledCluster({ ...WEB, devices: device("bmc").replace("dummy", "acme") });
  const warnings = (["nothing", "power"] as const).map((failsWith) => {
    const cib = installed(snapshotOf(cluster).report.cib, deviceWith({ failsWith }));
    return lossOf(snapshotOf(cluster, { cib }), "n2").warnings.map(({ code }) => code);
  });
  assert.deepEqual(warnings, [[], ["bmc-only"]]);
});

test("the readings of the nodes that would call a device decide", OPTIONS, () => {
  const cluster = settledCluster({ ...WEB, devices: device("bmc") + device("pdu"), sections: TOPOLOGY("bmc", "pdu") });
  type Reading = { readonly power: "on" | "off" } | { readonly problem: string };
  const [on, broken] = [{ power: "on" }, { problem: "no route" }] as const;
  // The prediction for the fence of n2: its code, its devices and the warnings. Each device has the readings of n1 and
  // n3.
  const outcome = (
    bmc: readonly Reading[],
    pdu: readonly Reading[],
    fencingProblems: readonly string[] = [],
  ): string => {
    const devices = Object.entries({ bmc, pdu }).map(([id, readings]) => ({
      id,
      type: "systole:dummy",
      readings: readings.map((reading, at) => ({ from: at === 0 ? "n1" : "n3", tookMs: 1, ...reading })),
    }));
    const board = { nodes: [{ name: "n2", devices }], readers: ["n1", "n2", "n3"], silent: [] };
    const { fencing, warnings } = lossOf({ ...snapshotOf(cluster, { fencingProblems }), board }, "n2");
    return [fencing.code, ...fencing.devices, ...warnings.map(({ code }) => code)].join(" ");
  };
  assert.equal(outcome([on, on], [on, on]), "ready bmc");
  assert.equal(outcome([on, broken], [on, on]), "ready bmc device-partly-failing");
  assert.equal(outcome([broken, on], [on, on]), "ready pdu level-failing");
  assert.equal(outcome([broken, on], [{ power: "off" }, on]), "ready bmc device-partly-failing");
  assert.equal(outcome([broken, broken], [{ power: "off" }, on]), "device-failing");
  assert.equal(outcome([{ problem: NO_TIME }, on], [on, on]), "ready bmc device-unread");
  assert.equal(outcome([on, on], [on, on], [`${formatFalseOff("bmc", "n3")}.`]), "ready pdu level-failing");
});

test("a watchdog covers the loss of a guest's host once it is armed", OPTIONS, () => {
  const snapshot = snapshotOf(
    settledCluster({ ...WEB, devices: device("pve").replace("dummy", "proxmox") + WATCHDOG }),
  );
  const armed = edited(snapshot, promiseEdits(snapshot.report.cib, "2", { totalMs: 15_000 }));

  const codes = [snapshot, armed].map((state) => lossOf(state, "n2").warnings.map(({ code }) => code));
  assert.deepEqual(codes, [["host-not-covered"], []]);
});

test("a device with one plug for all nodes leaves their loss in doubt", OPTIONS, () => {
  const doubts = (parameters: Record<string, string>) => {
    const devices = device("strip", parameters).replace("systole:dummy", "fence_apc");
    const readings = ["n1", "n3"].map((from) => ({ from, tookMs: 1, power: "on" as const }));
    const nodes = [{ name: "n2", devices: [{ id: "strip", type: "fence_apc", readings }] }];
    const board = { nodes, readers: ["n1", "n2", "n3"], silent: [] };
    const loss = lossOf({ ...snapshotOf(settledCluster({ resources: "", devices })), board }, "n2");
    return loss.doubts.map(({ code }) => code);
  };

  assert.deepEqual(doubts({ plug: "1" }), ["plug-shared"]);
  assert.deepEqual(doubts({ plug: "1", pcmk_host_list: "n2" }), []);
});

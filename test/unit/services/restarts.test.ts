// Tests when probes replace the fence of a member whose process has restarted.
//
// A restarted member sends a `RestartReport` (runtime/model/fencing/restarts.ts). `{ since: 1 }` is a flawless report:
// the member has its start records since its first incarnation.
//
// `settledCluster` (../advice/forecast/fixtures.ts) starts a simulated cluster, of three nodes by default. `kill` cuts
// a node's power, whereas after `silence` its services keep running. `doubles` lists each start of web while it ran on
// another node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { dangersOf } from "../../../runtime/client/change/dangers.ts";
import { maintenanceEdits } from "../../../runtime/model/edits/cluster.ts";
import { LOOP_PERIOD_MS, type RestartReport } from "../../../runtime/model/fencing/restarts.ts";
import { clusterStatus } from "../../../runtime/model/status.ts";
import { transientAttribute } from "../../../runtime/services/attributes/edits.ts";
import { CRASH_PROBE, FENCED_PROBE } from "../../../runtime/services/calls.ts";
import { logAfterCleanStop, logAfterStart, restartReportOf } from "../../../runtime/services/run-log.ts";
import { location, lose, type Setup, service, settledCluster } from "../advice/forecast/fixtures.ts";
import { type Cluster, EPOCH_MS } from "./cluster.ts";
import { StorageCluster } from "./storage-cluster.ts";

const SETTLE_MS = 60_000;
const GROUP = `<group id="site">${service("address")}${service("web")}</group>`;

/** The group runs on n2. */
function running(setup: Partial<Setup> = {}): Cluster {
  const cluster = settledCluster({ resources: GROUP, constraints: location("site", "n2", 100), ...setup });
  cluster.recordedOn = (node) =>
    [...cluster.node(node).services.keys()].map((id) => ({ id, class: "ocf", provider: "systole", type: "dummy" }));
  cluster.actions.length = 0;
  return cluster;
}

function members(cluster: Cluster): number[] {
  return cluster.nodes.filter(({ up }) => up).map(({ id }) => id);
}

/**
 * Restarts the process of a node, which then sends `report`. As in the membership protocol, the earlier incarnation
 * leaves the view before the next one joins.
 */
function restart(cluster: Cluster, id: number, report: RestartReport | undefined, joinsAfterMs = 50): void {
  cluster.silence(id);
  cluster.view(members(cluster), "restarted");
  cluster.run(joinsAfterMs);

  cluster.restartOn = () => report;
  cluster.start(id);
  cluster.view(members(cluster));
  cluster.run(SETTLE_MS);
}

/** Stops n3 cleanly, so that the quorum needs both remaining nodes. */
function stopThird(cluster: Cluster): void {
  cluster.input(3, { type: "shutdown" });
  cluster.run(SETTLE_MS, () => !cluster.node(3).up);
  cluster.view([1, 2], "left");
  cluster.run(SETTLE_MS);
  cluster.actions.length = 0;
}

function startThird(cluster: Cluster): void {
  cluster.start(3);
  cluster.view(members(cluster));
  cluster.run(SETTLE_MS);
}

const actionsOf = ({ actions }: Cluster) =>
  actions.map(({ action, node, resource }) => `${action} ${resource ?? node}`);
const fenced = ({ actions }: Cluster) => actions.filter(({ action }) => action === "power-off").map(({ node }) => node);
/** The report of a node that is in a crash loop now. */
const inLoop = (cluster: Cluster) => ({ since: 1, loopEpochSeconds: Math.floor((EPOCH_MS + cluster.nowMs) / 1_000) });

for (const hasCrashed of [true, false]) {
  test(`the first probes of its services are ${hasCrashed ? "marked after a crash" : "not marked after a clean stop"}`, () => {
    const cluster = running();
    const marked: string[] = [];
    cluster.onAgentCall = (_, { resource, meta }) => void (CRASH_PROBE in meta && marked.push(resource.id));
    restart(cluster, 2, { since: 1, hasCrashed });
    assert.deepEqual(marked.sort(), hasCrashed ? ["address", "web"] : []);
  });
}

for (const hasSpareVote of [true, false]) {
  test(`its services run on, ${hasSpareVote ? "with" : "without"} a spare vote`, () => {
    const cluster = running({ properties: { "enable-startup-probes": `${hasSpareVote}` } });
    if (!hasSpareVote) stopThird(cluster);
    cluster.input(2, { type: "attribute", name: "pingd", value: "1" });
    cluster.run(SETTLE_MS);

    // A plan that knew only of web would restart it after the address.
    cluster.agentMs.set("monitor address", 500);
    restart(cluster, 2, { since: 1 });

    assert.deepEqual(
      actionsOf(cluster).filter((action) => !action.endsWith(" power")),
      [],
    );
    assert.equal(transientAttribute(cluster.node(1).machine.cib, "2", "pingd"), "1");
    assert.deepEqual(
      cluster.events.filter(({ code }) => /^node-(restarted|unclean)$/.test(code)).map(({ code }) => code),
      ["node-restarted"],
    );
  });
}

const FAULTS: Record<string, (cluster: Cluster) => RestartReport | undefined> = {
  "reports nothing": () => undefined,
  "has lost the memory of its boot": () => ({ since: 2 }),
  "cannot end its programs": () => ({ since: 1, hasPrograms: true }),
  "is in a crash loop": inLoop,
  "has a probe that hangs": (cluster) => {
    cluster.onAgentCall = (node, { resource }) => (node === "n2" && resource.id === "web" ? "hang" : undefined);
    return { since: 1 };
  },
};

for (const [fault, reportOf] of Object.entries(FAULTS)) {
  test(`one that ${fault} is fenced, but not at the cost of the quorum`, () => {
    const spare = running();
    restart(spare, 2, reportOf(spare));
    assert.deepEqual([fenced(spare), spare.doubles], [["n2"], []]);

    const needed = running();
    stopThird(needed);
    restart(needed, 2, reportOf(needed));
    assert.deepEqual([fenced(needed), needed.where("web")], [[], ["n2"]]);

    startThird(needed);
    assert.deepEqual([fenced(needed), needed.where("web").length, needed.doubles], [["n2"], 1, []]);
  });
}

test("a fence that has been sent is finished, and a node that does not join in time is fenced", () => {
  const cluster = running();
  cluster.devices.set("power", "hangs");
  // The new incarnation joins only after 1.1 s, when its fence has begun.
  restart(cluster, 2, { since: 1 }, 1_100);

  const failedMs = cluster.whenEvent({ code: "fence-failed", node: "n2" }) ?? Number.POSITIVE_INFINITY;
  assert.ok(cluster.whenEvent({ code: "fence-begins", node: "n2" }));
  assert.ok((cluster.whenEvent({ code: "node-online", node: "n2" }, 10_001) ?? failedMs) >= failedMs);

  cluster.run(2 * SETTLE_MS);
  assert.deepEqual([cluster.node(1).machine.standing?.view.members.length, cluster.where("web")], [3, ["n2"]]);
  assert.ok(cluster.whenEvent({ code: "node-online", node: "n2" }, 10_001), "it is admitted once the fence has failed");
});

test("the wait for a restarted node delays no fence of a silent one", () => {
  const cluster = running({ count: 5 });
  cluster.silence(4);
  cluster.view([1, 2, 3, 5], "restarted");
  cluster.run(50);

  cluster.kill(2);
  cluster.view([1, 3, 5]);
  cluster.run(100);
  assert.ok(fenced(cluster).includes("n2"));
});

test("a recorded service that a node of 0.3.0 finds stopped starts nowhere until its fence", () => {
  const cluster = running({ resources: GROUP + service("other"), constraints: location("site", "n2", 100) });
  stopThird(cluster);
  const recorded = cluster.recordedOn(2);
  cluster.recordedOn = () => recorded;
  cluster.node(2).services.delete("web");

  restart(cluster, 2, undefined);
  assert.deepEqual([cluster.where("web"), cluster.where("address"), cluster.where("other").length], [[], ["n2"], 1]);

  cluster.recordedOn = () => [];
  startThird(cluster);
  assert.deepEqual([fenced(cluster), cluster.where("web").length], [["n2"], 1]);
});

test("a fence for a crash loop lapses after the period, and with a clean stop", () => {
  const waited = running();
  stopThird(waited);
  restart(waited, 2, inLoop(waited));
  waited.run(LOOP_PERIOD_MS);
  startThird(waited);
  assert.deepEqual(fenced(waited), []);

  const stopped = running();
  stopThird(stopped);
  restart(stopped, 2, inLoop(stopped));
  stopped.input(2, { type: "shutdown" });
  stopped.run(SETTLE_MS, () => !stopped.node(2).up);
  stopped.view([1], "left");
  stopped.run(SETTLE_MS);
  startThird(stopped);
  assert.deepEqual([fenced(stopped), stopped.node(2).exit?.code, stopped.where("web").length], [[], 0, 1]);
});

for (const node of [undefined, "n2"]) {
  test(`a fence waits for the end of the maintenance of ${node ?? "the cluster"}, which warns of it`, async () => {
    const cluster = running();
    const setMaintenance = (isWanted: boolean) => {
      const { edits } = maintenanceEdits(cluster.node(1).machine.cib, isWanted, node);
      cluster.input(1, { type: "change", request: { id: `${isWanted}`, who: "test", why: "", edits } });
      cluster.run(SETTLE_MS);
    };
    setMaintenance(true);
    restart(cluster, 2, { since: 1, hasPrograms: true });

    const before = cluster.node(1).machine.cib;
    const { state, waitingFence } = clusterStatus(before).nodes.find(({ name }) => name === "n2");
    assert.deepEqual([fenced(cluster), state, waitingFence.obstacle], [[], "online", "maintenance"]);
    assert.deepEqual(await dangersOf({ before, after: before }, undefined), []);

    setMaintenance(false);
    const after = cluster.node(1).machine.cib;
    const [danger] = await dangersOf({ before, after }, undefined);
    assert.deepEqual([danger.code, danger.subject], ["node-fenced", "n2"]);
    assert.deepEqual([fenced(cluster), cluster.doubles], [["n2"], []]);
  });
}

test("probes disregard unfinished operations after a fence, but not after a later crash", () => {
  const cluster = running();
  const marks = new Set<boolean>();
  cluster.onAgentCall = (node, { verb, intervalMs, meta, resource }) => {
    if (node === "n2" && verb === "monitor" && intervalMs === 0 && resource.id === "web")
      marks.add(FENCED_PROBE in meta);
    return undefined;
  };

  lose(cluster, 2);
  cluster.start(2);
  cluster.view(members(cluster));
  cluster.run(SETTLE_MS);
  assert.ok(marks.has(true));

  marks.clear();
  restart(cluster, 2, { since: 1 });
  assert.deepEqual([...marks], [false]);
});

test("only the third restart within ten minutes is a crash loop, and a clean stop resets the count", () => {
  // Whether these events end in a crash loop. A number is a restart in that minute, and "stop" is a clean stop.
  const loops = (...starts: (number | "stop")[]) => {
    let log = logAfterStart(undefined, 1, 0);
    for (const [index, minute] of starts.entries())
      log = minute === "stop" ? logAfterCleanStop(log) : logAfterStart(log, index + 2, minute * 60_000);
    assert.equal(log.since, 1);
    return restartReportOf(log, false, 0).loopEpochSeconds !== undefined;
  };

  assert.deepEqual(
    [loops(1, 2), loops(1, 2, 10), loops(1, 2, 11), loops(1, 2, "stop", 3, 4), loops(1, 20, 21, 22)],
    [false, true, false, false, true],
  );
});

test("with storage fencing, it keeps its services if it has its key, and is fenced if that cannot be read", () => {
  for (const isReadable of [true, false]) {
    const cluster = new StorageCluster();
    const sinceMs = cluster.nowMs;
    cluster.recordedOn = () => [{ id: "web", class: "ocf", provider: "systole", type: "dummy" }];
    if (!isReadable) cluster.devices.set("scsi", "fails");
    restart(cluster, 2, { since: 1 });

    const isFenced = cluster.whenEvent({ code: "node-unclean", node: "n2" }, sinceMs) !== undefined;
    assert.deepEqual(
      [isFenced, cluster.whenDone({ action: "stop", resource: "web" }, sinceMs)],
      [!isReadable, undefined],
    );
  }
});

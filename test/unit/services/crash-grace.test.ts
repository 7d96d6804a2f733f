// Tests the wait for a member whose unit has sent a crash notice, and what the member keeps.
//
// `settledCluster` (../advice/forecast/fixtures.ts) starts a simulated cluster, of three nodes by default. After
// `silence`, a node's process is dead, but its services keep running.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import type { QuorumState } from "../../../runtime/kernel/messages.ts";
import { FEATURES } from "../../../runtime/kernel/release.ts";
import { transientAttribute } from "../../../runtime/services/attributes/edits.ts";
import { CRASH_GRACE_MS, RejoinGrace } from "../../../runtime/services/controller/fencing/rejoin-grace.ts";
import { attributesToInherit } from "../../../runtime/services/controller/maintenance/restarted.ts";
import { mayRejoinAfterCrash } from "../../../runtime/services/run-log.ts";
import { location, type Setup, service, setAttribute, settledCluster } from "../advice/forecast/fixtures.ts";
import type { Cluster } from "./cluster.ts";

const SETTLE_MS = 60_000;
/** Enough for a fence and a start. */
const FAILOVER_MS = 2_000;

/** web runs on that node. n1 is the coordinator. */
function running(on: number, setup: Partial<Setup> = {}): Cluster {
  const cluster = settledCluster({ resources: service("web"), constraints: location("web", `n${on}`, 100), ...setup });
  cluster.recordedOn = (node) =>
    [...cluster.node(node).services.keys()].map((id) => ({ id, class: "ocf", provider: "systole", type: "dummy" }));
  cluster.restartOn = () => ({ since: 1, hasCrashed: true });
  cluster.actions.length = 0;
  return cluster;
}

const members = ({ nodes }: Cluster) => nodes.filter(({ up }) => up).map(({ id }) => id);
const fenced = ({ actions }: Cluster) => actions.filter(({ action }) => action === "power-off").map(({ node }) => node);
const disturbances = ({ actions }: Cluster) => actions.filter(({ resource }) => resource !== "power");

function notify(cluster: Cluster, node: number, incarnation = cluster.node(node).incarnation): void {
  for (const id of members(cluster)) cluster.input(id, { type: "crash-notice", node, incarnation });
}

/** The others get the notice, and then miss the node. */
function crash(cluster: Cluster, id: number, noticed = cluster.node(id).incarnation): void {
  cluster.silence(id);
  notify(cluster, id, noticed);
  cluster.view(members(cluster));
}

function rejoin(cluster: Cluster, ...ids: number[]): void {
  cluster.start(...ids);
  cluster.view(members(cluster));
  cluster.run(SETTLE_MS);
}

for (const [name, count, victim] of [
  ["a member", 3, 2],
  ["the coordinator", 3, 1],
  ["one of two nodes", 2, 2],
  ["the coordinator of two nodes", 2, 1],
] as const) {
  test(`${name} that returns within the grace is not fenced, and keeps its service`, () => {
    const cluster = running(victim, { count });
    crash(cluster, victim);
    cluster.run(CRASH_GRACE_MS - 100);
    rejoin(cluster, victim);
    assert.deepEqual([disturbances(cluster), cluster.where("web")], [[], [`n${victim}`]]);
  });
}

test("a node that does not return is fenced after one grace, however often its notice is repeated", () => {
  const cluster = running(2);
  crash(cluster, 2);
  cluster.run(CRASH_GRACE_MS - 100);
  assert.deepEqual(disturbances(cluster), []);

  notify(cluster, 2);
  cluster.view([1, 3]);
  cluster.run(FAILOVER_MS);
  assert.deepEqual([fenced(cluster), cluster.where("web").length, cluster.doubles], [["n2"], 1, []]);
});

test("the notice of an earlier incarnation delays no fence", () => {
  const cluster = running(2);
  crash(cluster, 2);
  rejoin(cluster, 2);

  crash(cluster, 2, 1);
  cluster.run(FAILOVER_MS);
  assert.deepEqual(fenced(cluster), ["n2"]);
});

for (const order of ["before", "after"] as const) {
  test(`the loss of a machine just ${order} the crash is fenced at once`, () => {
    const cluster = running(5, { count: 5 });
    if (order === "after") crash(cluster, 2);
    cluster.kill(5);
    cluster.view(members(cluster));
    if (order === "before") crash(cluster, 2);

    cluster.run(FAILOVER_MS);
    assert.equal(cluster.where("web").length, 1);
  });
}

test("a confirmation that the node is off ends the wait", () => {
  const cluster = running(2);
  crash(cluster, 2);
  cluster.kill(2);
  cluster.run(100);
  cluster.input(1, { type: "request", request: { id: "off", request: "fence-confirm", node: "n2", who: "test" } });
  cluster.run(FAILOVER_MS);
  assert.equal(cluster.where("web").length, 1);
});

test("a node that the crash leaves without quorum keeps its service only if a majority would fence it", () => {
  for (const isFencing of [true, false]) {
    const cluster = running(1, { properties: { "stonith-enabled": `${isFencing}` } });
    for (const id of [2, 3]) crash(cluster, id);
    cluster.run(CRASH_GRACE_MS / 2);
    assert.deepEqual(cluster.where("web"), isFencing ? ["n1"] : []);
  }
});

function standing(ids: readonly number[], more: Partial<QuorumState> = {}, level: number = FEATURES.crashGrace) {
  const members = ids.map((id) => ({ id, incarnation: 1, featureLevel: level, primaryNumber: 1, seniority: 1 }));
  const departures = ids.includes(2) ? [] : [{ id: 2, incarnation: 1, cause: "silent" } as const];
  const view = { id: { number: 1, proposer: 1 }, members, departures };
  const counted = { votes: ids.length, expectedVotes: 3, reason: "", missing: [], primaryNumber: 1 };
  return { view, coordinator: 1, quorate: true, primary: true, established: true, ...counted, ...more };
}

test("the loss of a ticket ends the wait, and its renewal does not", () => {
  const ticket = (attributes: string) =>
    parseXml(`<cib><status><tickets><ticket_state id="site" ${attributes}/></tickets></status></cib>`);
  const grace = new RejoinGrace(1_000);
  grace.setQuorumState(standing([1, 2, 3]), true, 0);
  grace.notice(2, 1);
  grace.setQuorumState(standing([1, 3]), true, 0);

  grace.cibChanged(ticket('granted="true"'), ticket('granted="true" expires="9"'));
  assert.equal(grace.deadlineMs(0), CRASH_GRACE_MS);
  grace.cibChanged(ticket('granted="true"'), ticket('granted="false"'));
  assert.equal(grace.deadlineMs(0), undefined);
});

test("only a sound member of a primary view of this release prepares a notice", () => {
  const log = { since: 1, restartsMs: [1, 2], mayRejoin: true };
  const forming = standing([1, 2], { established: false, primary: false });
  const cases = {
    member: mayRejoinAfterCrash(log, standing([1, 2]), false),
    "while the next view forms": mayRejoinAfterCrash(log, forming, false),
    "while the first view forms": mayRejoinAfterCrash({ since: 1 }, forming, false),
    stopping: mayRejoinAfterCrash(log, standing([1, 2]), true),
    "without quorum": mayRejoinAfterCrash(log, standing([1], { primary: false }), false),
    "in a crash loop": mayRejoinAfterCrash({ ...log, restartsMs: [1, 2, 3] }, standing([1, 2]), false),
    "beside 0.4.0": mayRejoinAfterCrash(log, standing([1, 2], {}, 8), false),
  };
  assert.deepEqual(
    Object.entries(cases).flatMap(([name, mayRejoin]) => (mayRejoin ? name : [])),
    ["member", "while the next view forms"],
  );
});

/** Lets the next incarnation of each node find what the present one has in its run log now. */
function saveRunLogs(cluster: Cluster): void {
  const saved = cluster.nodes.map(({ machine, id, incarnation }) => attributesToInherit(machine.cib, id, incarnation));
  cluster.restartOn = (id) => ({ since: 1, hasCrashed: true, attributes: saved[id - 1] });
}

test("transient attributes survive a crash of all nodes, but for those of a shutdown", () => {
  const rule = `<rule id="linked-rule" score="-INFINITY"><expression id="linked-is" attribute="link" operation="not_defined"/></rule>`;
  const cluster = running(2, { constraints: `<rsc_location id="linked" rsc="web">${rule}</rsc_location>` });
  setAttribute(cluster, 2, "link", "up");
  setAttribute(cluster, 2, "terminate", "0");
  cluster.actions.length = 0;

  saveRunLogs(cluster);
  for (const id of [1, 2, 3]) cluster.silence(id);
  rejoin(cluster, 1, 2, 3);

  const values = ["link", "terminate"].map((name) => transientAttribute(cluster.node(1).machine.cib, "2", name));
  assert.deepEqual([values, disturbances(cluster), cluster.where("web")], [["up", undefined], [], ["n2"]]);
});

test("the cluster's attributes count before those of the run log, which may be older", () => {
  const cluster = running(2);
  setAttribute(cluster, 2, "score", "1");
  saveRunLogs(cluster);
  setAttribute(cluster, 2, "score", "2");

  crash(cluster, 2);
  cluster.run(100);
  rejoin(cluster, 2);
  assert.equal(transientAttribute(cluster.node(1).machine.cib, "2", "score"), "2");
});

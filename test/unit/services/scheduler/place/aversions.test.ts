// Tests aversions: a crash loop or a lost carrier moves a service, but only where that stops nothing.
//
// Clusters are written in the notation of test/golden/scheduler/cib-text.ts, and have the nodes n1 to n3.

import assert from "node:assert/strict";
import { test } from "node:test";
import { nextCrashes } from "../../../../../runtime/model/records/crash-loop.ts";
import { md5Hex } from "../../../../../runtime/os/md5.ts";
import { place } from "../../../../../runtime/services/scheduler/place/place.ts";
import { readCluster } from "../../../../../runtime/services/scheduler/read.ts";
import { schedule } from "../../../../../runtime/services/scheduler/schedule.ts";
import { cibFromLines } from "../../../../golden/scheduler/cib-text.ts";

const OPTIONS = { nowEpochSeconds: 2_000_000, md5Hex };

function cibOf(lines: readonly string[]) {
  return cibFromLines(["nodes n1 n2 n3", "property stonith-enabled=false", ...lines].join("\n"));
}

/** The nodes of a primitive's instances; of a promotable one, those that are promoted. */
function placed(id: string, ...lines: readonly string[]): string {
  const cluster = readCluster(cibOf(lines), OPTIONS);
  const { assignments } = place(cluster);

  const own = assignments.filter((_, index) => cluster.instances[index]?.primitive.id === id);
  return own
    .flatMap(({ node, role }) => (role === "Unpromoted" ? [] : (node?.name ?? [])))
    .sort()
    .join(" ");
}

/** The node attributes for `count` failures in a row. Five are a crash loop. */
function crashes(id: string, node: string, count = 5): string[] {
  return [`score fail-count-${id}#monitor_10000 ${node} ${count}`, `score systole-crashes-${id} ${node} ${count}`];
}

function failed(id: string, node: string): string[] {
  return [`ran ${id} start ${node} 0`, `ran ${id} monitor ${node} 7 10`];
}

const WEB = ["primitive web", "location web on n1 100", "location web on n2 50"];

test("failures count as a row while they follow each other closely", () => {
  assert.equal(nextCrashes(undefined, undefined, 10_000), null);
  assert.equal(nextCrashes(undefined, 70, 10_000), "2");
  assert.equal(nextCrashes("4", 1, 10_000), "5");
  assert.equal(nextCrashes("4", 71, 10_000), null);
});

test("the fifth failure in a row moves a service, and its group", () => {
  assert.equal(placed("web", ...WEB, ...failed("web", "n1"), ...crashes("web", "n1", 4)), "n1");
  assert.equal(placed("web", ...WEB, ...failed("web", "n1"), ...crashes("web", "n1")), "n2");

  const group = ["primitive ip", "primitive web", "group site of ip web", "location site on n1 100"];
  assert.equal(placed("ip", ...group, "ran ip start n1 0", ...failed("web", "n1"), ...crashes("web", "n1")), "n2");
});

test("a crash loop does not drive away a service that has recovered, nor outlast a cleanup", () => {
  assert.equal(placed("web", ...WEB, "ran web start n1 0", ...crashes("web", "n1")), "n1");
  assert.equal(placed("web", ...WEB, "ran web start n2 0", ...crashes("web", "n1")), "n2");
  assert.equal(placed("web", ...WEB, "ran web start n2 0", "score systole-crashes-web n1 5"), "n1");
});

test("a crash loop never takes the last node", () => {
  const everywhere = ["n1", "n2", "n3"].flatMap((node) => crashes("web", node));
  assert.equal(placed("web", ...WEB, ...failed("web", "n3"), ...everywhere), "n3");
  assert.equal(placed("web", ...WEB, ...everywhere), "n1");

  const tied = ["primitive disk", "location disk on n2 -INFINITY", "location disk on n3 -INFINITY"];
  const lines = [...WEB, ...tied, ...failed("web", "n1"), ...crashes("web", "n1")];
  assert.equal(placed("web", ...lines, "colocate web with disk INFINITY"), "n1");
  assert.equal(placed("disk", ...lines, "colocate disk with web INFINITY"), "n1");
});

test("an explicit migration-threshold decides alone", () => {
  for (const threshold of ["10", "INFINITY"]) {
    const lines = [...WEB, ...failed("web", "n1"), ...crashes("web", "n1")];
    assert.equal(placed("web", ...lines, `resource-default migration-threshold=${threshold}`), "n1");
  }
});

test("a crash loop keeps a clone's instances, and moves what follows the clone", () => {
  const clone = ["primitive web", "clone webs of web", "primitive ip", "colocate ip with webs INFINITY"];
  const lines = [
    ...clone,
    "location ip on n1 100",
    "ran ip start n1 0",
    ...failed("web", "n1"),
    ...crashes("web", "n1"),
  ];

  assert.equal(placed("web", ...lines), "n1 n2 n3");
  assert.equal(placed("ip", ...lines), "n2");
});

const DATABASE = ["primitive db ocf:pacemaker:Stateful", "clone dbs of db promotable=true", "score master-db n1 100"];

test("a crash loop moves the promoted role, if another instance may have it", () => {
  const lines = [...DATABASE, ...failed("db", "n1"), ...crashes("db", "n1")];
  assert.equal(placed("db", ...lines), "n1");
  assert.equal(placed("db", ...lines, "score master-db n3 10"), "n3");
});

const IP = ["primitive ip follow-carrier=true", "location ip on n1 INFINITY", "location ip on n2 50"];

/** The node attributes for the link of ip on n1, n2 and n3, in that order. */
function carriers(...states: readonly string[]): string[] {
  return states.flatMap((state, index) => (state === "up" ? [] : `score systole-carrier-ip n${index + 1} ${state}`));
}

test("an address leaves a link that is down only for a steady one", () => {
  const from = (node: string, ...states: string[]) =>
    placed("ip", ...IP, `ran ip start ${node} 0`, ...carriers(...states));

  assert.equal(from("n1", "down", "up", "up"), "n2");
  assert.equal(from("n1", "down", "unsteady", "up"), "n3");
  assert.equal(from("n1", "unsteady", "up", "up"), "n1");
  assert.equal(from("n1", "down", "unsteady", "down"), "n1");
  assert.equal(from("n2", "down", "down", "down"), "n2");
  assert.equal(from("n2", "unsteady", "up", "up"), "n2");
  assert.equal(from("n2", "up", "up", "up"), "n1");
});

test("an address that needs a node takes the best link, or any", () => {
  assert.equal(placed("ip", ...IP, ...carriers("down", "down", "unsteady")), "n3");
  assert.equal(placed("ip", ...IP, ...carriers("down", "down", "down")), "n1");
});

test("an address without follow-carrier stays", () => {
  assert.equal(placed("ip", "primitive ip resource-stickiness=1", "ran ip start n1 0", ...carriers("down")), "n1");
});

const PRIMARY_WITH_ADDRESS = [
  "primitive db ocf:pacemaker:Stateful",
  "clone dbs of db promotable=true notify=true",
  "score master-db n1 100",
  "primitive ip follow-carrier=true",
  "colocate ip with dbs INFINITY with-rsc-role=Promoted",
  ...["ran db start n1 0", "ran db promote n1 0", "ran db start n2 0"],
];
const CANDIDATE = "score master-db n2 10";

test("a lost carrier takes the promoted role along, if another instance may have it", () => {
  const nodesWith = (...more: string[]) => ["db", "ip"].map((id) => placed(id, ...PRIMARY_WITH_ADDRESS, ...more));

  assert.deepEqual(nodesWith("ran ip start n1 0", ...carriers("down")), ["n1", "n1"]);
  assert.deepEqual(nodesWith("ran ip start n1 0", ...carriers("down"), CANDIDATE), ["n2", "n2"]);
  assert.deepEqual(nodesWith(...carriers("unsteady"), CANDIDATE), ["n1", "n1"]);
});

test("a crash loop beside a primary takes it along, unless the loop is old or the primary refuses", () => {
  const loop = (ageSeconds: number, ...more: string[]) => [
    ...PRIMARY_WITH_ADDRESS,
    ...crashes("ip", "n1"),
    `score last-failure-ip#monitor_10000 n1 ${OPTIONS.nowEpochSeconds - ageSeconds}`,
    ...more,
  ];
  const nodesWith = (lines: string[]) => ["db", "ip"].map((id) => placed(id, ...lines));

  assert.deepEqual(nodesWith(loop(1, CANDIDATE, ...failed("ip", "n1"))), ["n2", "n2"]);
  assert.deepEqual(nodesWith(loop(1, CANDIDATE)), ["n2", "n2"], "after its stop");
  assert.deepEqual(place(readCluster(cibOf(loop(1, CANDIDATE)), OPTIONS)).cutOff, []);

  for (const lines of [
    loop(1),
    loop(3600, CANDIDATE),
    loop(1, CANDIDATE, "ran ip start n1 0"),
    loop(1, CANDIDATE, "score systole-vetoes n1 [{}]"),
  ])
    assert.deepEqual(nodesWith(lines), ["n1", "n1"]);
});

test("notifications name a primary as cut off only if the lost carrier is why it is demoted", () => {
  const listsWith = (...more: string[]) => {
    const { graph } = schedule(cibOf([...PRIMARY_WITH_ADDRESS, "ran ip start n1 0", CANDIDATE, ...more]), OPTIONS);
    const { attributes } = graph.synapses.find(({ action }) => action.operation === "notify")?.action ?? {};
    return ["demote", "cut_off"].map((list) => attributes?.[`CRM_meta_notify_${list}_uname`]);
  };

  assert.deepEqual(listsWith(...carriers("down")), ["n1", "n1"]);
  assert.deepEqual(listsWith(...carriers("down"), "location dbs on n1 -INFINITY"), ["n1", undefined]);
});

test("an address that cannot move does not hold back another", () => {
  const stuck = [
    "primitive stuck follow-carrier=true",
    "location stuck on n2 -INFINITY",
    "location stuck on n3 -INFINITY",
  ];
  const lines = [...IP, ...stuck, "ran ip start n1 0", "ran stuck start n1 0", "score systole-carrier-stuck n1 down"];

  assert.deepEqual(
    ["ip", "stuck"].map((id) => placed(id, ...lines, ...carriers("down"))),
    ["n2", "n1"],
  );
});

// The rules of placement that the golden plans do not show: ties, the look-ahead, cycles, and long chains.
//
// Clusters are written in the notation of test/golden/scheduler/cib-text.ts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { md5Hex } from "../../../../../runtime/os/md5.ts";
import { place } from "../../../../../runtime/services/scheduler/place/place.ts";
import type { Assignment } from "../../../../../runtime/services/scheduler/place/placement.ts";
import { readCluster } from "../../../../../runtime/services/scheduler/read.ts";
import { cibFromLines } from "../../../../golden/scheduler/cib-text.ts";

/** Places the cluster, and returns the lookup of an instance's assignment. `elsewhere` is further load on each node. */
function placed(lines: readonly string[], elsewhere: Record<string, number> = {}): (id: string) => Assignment {
  const cib = cibFromLines(["property stonith-enabled=false", ...lines].join("\n"));
  const cluster = readCluster(cib, { nowEpochSeconds: 2_000_000, md5Hex, elsewhere });
  const { assignments } = place(cluster);
  return (id) => assignments[cluster.instances.findIndex((instance) => instance.id === id)] ?? assert.fail(id);
}

test("resources that the CIB omits count as load", () => {
  const { node, why } = placed(["nodes n1 n2", "primitive web"], { n1: 3 })("web");
  assert.equal(node?.name, "n2");
  assert.equal(why.kind === "tie" && why.rule, "load");
});

test("the last tie-break compares names as text", () => {
  assert.equal(placed(["nodes n9 n10", "primitive web"])("web").node?.name, "n10");
});

const LOOSE_CLONE = [
  ...["nodes n1 n2 n3", "primitive a", "primitive b"],
  ...["group g of a b collocated=false", "clone gs of g"],
];

function nodesOfCopies(lines: readonly string[], id: string): string[] {
  const assignmentOf = placed(lines);
  return [0, 1, 2].flatMap((copy) => assignmentOf(`${id}:${copy}`).node?.name ?? []).sort();
}

test("every member of a cloned group with collocated=false follows the clone's colocations", () => {
  const nodesUnder = (score: string) =>
    nodesOfCopies([...LOOSE_CLONE, "primitive db", "location db on n2 100", `colocate gs with db ${score}`], "b");

  assert.deepEqual(nodesUnder("INFINITY"), ["n2"]);
  assert.deepEqual(nodesUnder("-INFINITY"), ["n1", "n3"]);
});

test("clone-node-max limits each member of a cloned group with collocated=false", () => {
  assert.deepEqual(nodesOfCopies([...LOOSE_CLONE, "ran a start n1 0", "ran b start n2 0"], "b"), ["n1", "n2", "n3"]);
  assert.deepEqual(nodesOfCopies(LOOSE_CLONE, "b"), ["n1", "n2", "n3"]);
});

test("a primary avoids a node that its dependent cannot use, unless none would remain", () => {
  const pair = ["nodes n1 n2", "primitive db", "primitive ip", "colocate ip with db INFINITY"];
  const banned = [...pair, "location ip on n1 -INFINITY"];
  assert.equal(placed(banned)("db").node?.name, "n2");

  const cornered = placed([...banned, "location db on n2 -INFINITY"]);
  assert.equal(cornered("db").node?.name, "n1");
  assert.equal(cornered("ip").node, undefined);
});

test("the promoted role leaves a node of infinite preference for its dependent's sake", () => {
  const assignmentOf = placed([
    "nodes n1 n2",
    "primitive db ocf:pacemaker:Stateful",
    "clone dbs of db promotable=true",
    "primitive ip",
    "score master-db n1 10",
    "score master-db n2 10",
    "location dbs on n1 INFINITY",
    "location ip on n1 -INFINITY",
    "colocate ip with dbs INFINITY with-rsc-role=Promoted",
  ]);
  assert.equal(assignmentOf("ip").node?.name, "n2");
});

test("a move of the promoted role waits until its instance qualifies, unless no instance has a score", () => {
  const primaryWith = (...lines: readonly string[]) => {
    const assignmentOf = placed([
      ...["nodes n1 n2", "primitive db", "clone dbs of db promotable=true", "ran db start n1 0", "ran db start n2 0"],
      "location dbs on n2 INFINITY role=Promoted id=cli-prefer-dbs",
      ...lines,
    ]);
    return ["db:0", "db:1"].map(assignmentOf).find(({ role }) => role === "Promoted")?.node?.name;
  };
  const offered = "score master-db n1 1000";

  assert.equal(primaryWith(offered), "n1");
  assert.equal(primaryWith(offered, "score master-db n2 -1"), "n1");
  assert.equal(primaryWith(offered, "score master-db n2 0"), "n2");
  assert.equal(primaryWith(offered, "location dbs on n2 50 role=Promoted"), "n2");
  assert.equal(primaryWith(offered, "ran db promote n2 0"), "n2");
  assert.equal(primaryWith(), "n2");
});

test("in a cycle of mandatory colocations, nothing starts without its primary", () => {
  const assignmentOf = placed([
    "nodes n1 n2",
    "primitive a target-role=Stopped",
    "primitive b",
    "colocate a with b INFINITY",
    "colocate b with a INFINITY",
  ]);
  assert.equal(assignmentOf("b").node, undefined);
});

test("a chain of ten thousand colocations is placed on one node", () => {
  const ids = Array.from({ length: 10_000 }, (_, index) => `r${index}`);
  const assignmentOf = placed([
    "nodes n1 n2",
    ...ids.map((id) => `primitive ${id}`),
    ...ids.slice(1).map((id, index) => `colocate r${index} with ${id} INFINITY`),
    "location r0 on n1 -INFINITY",
  ]);
  assert.equal(assignmentOf("r9999").node?.name, "n2");
  assert.equal(assignmentOf("r0").node?.name, "n2");
});

test("a group's member that is not critical still counts in the order in which services get capacity", () => {
  const assignmentOf = placed([
    "node n1 offline utilization cpu=4",
    "node n2 utilization cpu=2",
    "property placement-strategy=balanced",
    "primitive ip",
    "primitive nfs critical=false utilization cpu=1",
    "group share of ip nfs",
    "primitive vm utilization cpu=2",
    "ran ip start n2 0",
    "ran vm start n2 0",
  ]);
  assert.equal(assignmentOf("vm").node?.name, "n2");
  assert.equal(assignmentOf("nfs").node, undefined);
});

test("a copy that is advised against every node stays where it is", () => {
  const assignmentOf = placed([
    "nodes n1 n2",
    "primitive proxy",
    "clone proxies of proxy",
    "primitive web",
    "clone webs of web clone-max=1",
    "colocate webs with proxies -100",
    "ran proxy start n1 0",
    "ran proxy start n2 0",
    "ran web start n1 0",
  ]);
  assert.equal(assignmentOf("web:0").node?.name, "n1");
});

test("among capacities that beat each other in a cycle, the sort from the order of the names decides", () => {
  const capacities = [
    [4, 8],
    [6, 7],
    [5, 8],
    [2, 10],
  ];
  const nodes = capacities.map(([cpu, memory], index) => `node n${index + 1} utilization cpu=${cpu} memory=${memory}`);

  assert.equal(placed([...nodes, "property placement-strategy=balanced", "primitive web"])("web").node?.name, "n1");
});

const GUEST_DATABASE = [
  ...["nodes n2", "primitive vm remote-node=guest", "primitive db", "clone dbs of db promotable=true"],
  ...["state guest remote_node=true in_ccm=true", "ran db start n2 0", "ran db start guest 0"],
];

test("of equal candidates, a healthy copy is promoted rather than one in a guest that is fenced", () => {
  const assignmentOf = placed([
    ...GUEST_DATABASE,
    ...["property stonith-enabled=true", "primitive power stonith:fence_dummy", "node n1 unclean"],
    ...["ran vm start n1 0", "ran guest start n1 0", "score master-db n2 10", "score master-db guest 10"],
    ...["primitive rival", "location rival on n2 INFINITY", "colocate dbs with rival -5"],
  ]);

  const primary = ["db:0", "db:1", "db:2"].map(assignmentOf).find(({ role }) => role === "Promoted");
  assert.equal(primary?.node?.name, "n2");
});

test("without fencing, the promotion score that a stopped guest has left behind does not count", () => {
  const assignmentOf = placed([
    ...GUEST_DATABASE.filter((line) => !line.startsWith("ran ")),
    "score master-db guest 10",
  ]);

  assert.deepEqual([assignmentOf("db:0").role, assignmentOf("db:1").role], ["Unpromoted", "Unpromoted"]);
});

test("scores are kept only for the nodes that can run a resource, however many remote nodes there are", () => {
  const assignmentOf = placed([
    "nodes n1 n2",
    ...["r1", "r2", "r3"].map((name) => `<primitive id="${name}" class="ocf" provider="pacemaker" type="remote"/>`),
    "primitive web",
    "location web on r3 5 resource-discovery=exclusive",
    "location web on r1 7 resource-discovery=exclusive",
  ]);
  const scoresOf = (id: string) => {
    const { listed, values } = assignmentOf(id).scores;
    return listed.map(({ name }, at) => `${name} ${values[at]}`);
  };

  assert.deepEqual(scoresOf("web"), ["r1 7", "r3 5"]);
  assert.deepEqual(scoresOf("r2"), ["n1 0", "n2 0"]);
});

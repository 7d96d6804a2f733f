// Tests what a cluster does until it is at rest, when steps are blocked or its placement is unstable. `settle` plans,
// applies the plan to a simulated cluster (a World), and repeats until a plan is empty.
//
// Clusters are written in the notation of test/golden/scheduler/cib-text.ts, with ";" between lines.

import assert from "node:assert/strict";
import { test } from "node:test";
import { md5Hex } from "../../../../../runtime/os/md5.ts";
import { schedule } from "../../../../../runtime/services/scheduler/mod.ts";
import { changesRole } from "../../../../../runtime/services/scheduler/verify/course.ts";
import { cibFromLines } from "../../../../golden/scheduler/cib-text.ts";
import { execute, fail, type World, worldOf } from "../../../../soak/plans/world.ts";

const SITE = "nodes n1 n2; property stonith-enabled=false; resource-default resource-stickiness=100";

function siteWith(lines: string): World {
  return worldOf(cibFromLines(`${SITE}; ${lines}`.replaceAll(";", "\n")));
}

/** The changes of role in all plans until the cluster is at rest, sorted. */
function settle(world: World): string[] {
  const changes = [];
  for (let count = 0; count < 5; count += 1) {
    const { graph, problems } = schedule(world.cib, { nowEpochSeconds: world.nowEpochSeconds, md5Hex });
    assert.ok(problems.every(({ code }) => code !== "plan-unsafe"));
    if (graph.synapses.length === 0) return changes.sort();

    for (const { action } of graph.synapses)
      if (changesRole(action)) changes.push(`${action.operation} ${action.primitive?.id} ${action.node}`);
    execute(world, graph);
  }
  return assert.fail(`not at rest after ${changes.join(", ")}`);
}

const runs = (id: string, node: string, options = "") => `primitive ${id} ${options}; ran ${id} start ${node} 0`;
const everywhere = (id: string, options = "") =>
  `${runs(id, "n1")}; ran ${id} start n2 0; clone ${id}s of ${id} ${options}`;
/** app has failed to stop on n1. Fencing is disabled, so it is blocked there. */
const BLOCKED = `${runs("app", "n1")}; ran app stop n1 1`;
/** db runs on n1 and cannot stop, because the blocked app depends on it. */
const HELD = `${runs("db", "n1")}; ${BLOCKED}; order db then app`;
const DISABLED = "primitive disk target-role=Stopped";
/** A promotable clone dbs, promoted on n1 and unpromoted on n2. */
const PRIMARY = `${everywhere("db", "promotable=true")}; ran db promote n1 0; score master-db n1 10; score master-db n2 5`;
const REPLICA = "bundle b of web image=i network control-port=3121";
const CAPACITY = "property placement-strategy=utilization";

/** Each situation, with all the changes that follow from it. A rival is a resource that must not run with another. */
const CASES: Record<string, [lines: string, changes: string[]]> = {
  "a rival does not yield to a blocked move": [
    `${HELD}; location db on n2 INFINITY; ${runs("batch", "n2")}; colocate batch with db -INFINITY`,
    [],
  ],
  "a dependent does not follow a blocked move": [
    `${HELD}; location db on n2 INFINITY; ${runs("ip", "n1")}; colocate ip with db INFINITY; order db then ip`,
    [],
  ],
  "a rival does not yield to a blocked start": [
    `${DISABLED}; primitive db; order disk then db; location db on n1 INFINITY; ${runs("batch", "n1")}; colocate batch with db -INFINITY`,
    [],
  ],
  "nothing stops for a move whose start is blocked": [
    `${DISABLED}; ${runs("db", "n1")}; order disk then db symmetrical=false; location db on n2 500`,
    [],
  ],
  "nothing stops for a live migration whose start is blocked": [
    `${DISABLED}; ${runs("db", "n1", "allow-migrate=true")}; order disk then db symmetrical=false; location db on n2 500`,
    [],
  ],
  "a blocked restart restarts no other dependent": [
    `${everywhere("fs")}; ran fs monitor n1 7 10; ${BLOCKED}; ${everywhere("web")}; order fss then app; order fss then webs`,
    [],
  ],
  "a primary whose restart is blocked stays promoted": [
    `${PRIMARY}; ${BLOCKED}; order dbs then app; location dbs on n1 -INFINITY`,
    [],
  ],
  "nothing starts beneath a group that cannot stop": [
    `primitive fs; ${runs("db", "n1")}; ${BLOCKED}; group g of fs db app`,
    [],
  ],
  "nothing starts beneath a dependent that cannot stop": [`primitive fs; ${HELD}; order fs then db`, []],
  "a clone starts on the other nodes": [
    `primitive fs; clone fss of fs; ${BLOCKED}; order fss then app`,
    ["start fs n2"],
  ],
  "a prerequisite of an unmanaged resource starts": [
    `primitive db; ${runs("app", "n2", "is-managed=false")}; order db then app`,
    ["start db n1"],
  ],
  "a lost quorum stops what a blocked dependent holds": [`${HELD}; cib have-quorum=0`, ["stop db n1"]],
  "a lost ticket stops what a blocked dependent holds": [`${HELD}; needs db ticket site`, ["stop db n1"]],
  "a lost ticket demotes what a blocked dependent holds": [
    `${PRIMARY}; ${BLOCKED}; order dbs then app first-action=promote then-action=start; needs dbs ticket site rsc-role=Promoted`,
    ["demote db n1"],
  ],
  "a lost ticket stops all between its resource and a blocked dependent": [
    `${HELD}; ${runs("fs", "n1")}; ${runs("web", "n2")}; order fs then db; order db then web; needs fs ticket site`,
    ["stop db n1", "stop fs n1", "stop web n2"],
  ],
  "a lost ticket of a primary stops the group above it": [
    `${PRIMARY}; ${runs("fs", "n1")}; ${BLOCKED}; group g of fs app; order dbs then g first-action=promote then-action=start; needs dbs ticket site rsc-role=Promoted`,
    ["demote db n1", "stop fs n1"],
  ],
  "a blocked client does not prevent a failover": [
    `node n3 unclean; ${runs("db", "n3")}; ${BLOCKED}; order db then app; location db on n2 5`,
    ["start db n2"],
  ],
  "a blocked client does not prevent the failover of a group": [
    `node n3 offline; primitive fs; primitive db; group g of fs db; ${BLOCKED}; order g then app; location g on n2 5`,
    ["start db n2", "start fs n2"],
  ],
  "nothing starts above an unmanaged member that lacks its prerequisite": [
    `${DISABLED}; ${runs("db", "n1", "is-managed=false")}; primitive web; group g of disk db web`,
    [],
  ],
  "a lower clone-max leaves the best copy alone": [
    `${everywhere("web", "clone-max=1")}; location webs on n2 500`,
    ["stop web n1"],
  ],
  "a clone starts where its dependent clone fits too": [
    `${CAPACITY}; node n1 utilization cpu=2; node n2 utilization cpu=8; primitive fs utilization cpu=1; clone fss of fs clone-max=1
     primitive web utilization cpu=4; clone webs of web; colocate webs with fss INFINITY`,
    ["start fs n2", "start web n2"],
  ],
  "advice does not stop a resource that fits nowhere else": [
    `${CAPACITY}; node n1 utilization cpu=2; ${runs("ip", "n1")}; location ip on n1 500; ${runs("db", "n1", "utilization cpu=1")}; colocate db with ip -200`,
    [],
  ],
  "a failed monitor is not cancelled again and again": [
    `${runs("db", "n1", "maintenance=true op monitor interval=10s")}; ran db monitor n1 1 10 id=db_last_failure_0`,
    [],
  ],
};

for (const [name, [lines, changes]] of Object.entries(CASES))
  test(name, () => assert.deepEqual(settle(siteWith(lines)), changes));

test("a held instance is reported with the node that it cannot reach", () => {
  const { cib } = siteWith(`${HELD}; location db on n2 INFINITY`);
  const { placements, summary } = schedule(cib, { nowEpochSeconds: 0, md5Hex });

  assert.equal(placements[0]?.node, "n2");
  assert.equal(summary[0]?.blocked, true);
});

test("a prerequisite starts only when its dependent has stopped", () => {
  const world = siteWith(`primitive db; ${runs("app", "n1")}; order db then app`);
  world.failing = "stop";
  settle(world);

  const { placements } = schedule(world.cib, { nowEpochSeconds: world.nowEpochSeconds, md5Hex });
  assert.deepEqual(placements[0]?.activeOn, []);
});

/** A site at rest, and the monitor of one of its resources. */
function monitored(lines: string, resourceOnNode: string) {
  const world = siteWith(lines);
  settle(world);
  return { world, monitor: world.monitors.get(resourceOnNode) ?? assert.fail() };
}

test("a replica whose probe has failed is started", () => {
  const { world, monitor } = monitored(`primitive web op monitor interval=10s; ${REPLICA}`, "web b-0");
  fail(world, { ...monitor, intervalMs: 0, target: 7 }, 2);

  assert.deepEqual(settle(world), ["start web b-0"]);
});

test("a replica with on-fail=standby restarts once", () => {
  const { world, monitor } = monitored(`primitive web op monitor interval=10s on-fail=standby; ${REPLICA}`, "web b-0");
  fail(world, monitor, 7);

  assert.deepEqual(settle(world), ["start web b-0", "stop web b-0"]);
});

test("a guest whose connection fails to close restarts once", () => {
  const fencing = "property stonith-enabled=true; primitive power stonith:fence_dummy";
  const { world, monitor } = monitored(`${fencing}; primitive vm remote-node=guest`, "guest n1");
  fail(world, monitor, 1);
  world.failing = "stop";

  assert.equal(settle(world).filter((change) => change.startsWith("start vm n2")).length, 1);
});

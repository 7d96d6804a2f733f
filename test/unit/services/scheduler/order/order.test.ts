// Tests the ordering stage: cycles, the edges that give way in them, fences, and the size of the graph.
//
// Clusters are written in the notation of test/golden/scheduler/cib-text.ts. Probes are left out.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { deriveChores } from "../../../../../runtime/services/scheduler/chores/chores.ts";
import { order } from "../../../../../runtime/services/scheduler/order/order.ts";
import type { Plan, Task } from "../../../../../runtime/services/scheduler/order/plan.ts";
import { place } from "../../../../../runtime/services/scheduler/place/place.ts";
import { readCluster } from "../../../../../runtime/services/scheduler/read.ts";
import { deriveSteps } from "../../../../../runtime/services/scheduler/steps/steps.ts";
import { cibFromLines } from "../../../../golden/scheduler/cib-text.ts";

function planOf(lines: string): Plan {
  const md5Hex = (text: string) => createHash("md5").update(text).digest("hex");
  const cluster = readCluster(cibFromLines(lines), { nowEpochSeconds: 2_000_000, md5Hex, skipProbes: true });
  const placement = place(cluster);
  const steps = deriveSteps(cluster, placement);
  return order(cluster, steps, deriveChores(cluster, placement, steps));
}

function nameOf(task: Task): string {
  if (task.kind === "role") return `${task.operation} ${task.instance.primitive.id}`;
  return task.kind === "node" ? `${task.operation} ${task.node.name}` : task.kind;
}

/** All that the named tasks wait for, directly or not. */
function awaitedBy(plan: Plan, name: string): readonly string[] {
  const named = plan.tasks.filter((task) => nameOf(task) === name);
  assert.notEqual(named.length, 0, `${name} is not planned`);

  const reached = new Set(named);
  for (const task of reached) {
    for (const { first } of plan.inputs.get(task) ?? []) reached.add(first);
  }
  return [...reached].filter((task) => task.kind !== "barrier" && !named.includes(task)).map(nameOf);
}

test("a cycle of mandatory constraints is left out with what waits for it, and the fence is kept", () => {
  const plan = planOf(`
    nodes n1 n2
    node n3 unclean
    primitive device stonith:fence_dummy
    primitive a
    primitive b
    primitive c
    primitive free
    order a then b
    order b then a
    order b then c`);

  assert.deepEqual(plan.cyclic.map(nameOf).sort(), ["start a", "start b", "start c"]);
  assert.deepEqual(awaitedBy(plan, "start free"), ["fence n3"]);
});

test("an optional constraint gives way in a cycle", () => {
  const plan = planOf(`
    nodes n1
    property stonith-enabled=false
    primitive a
    primitive b
    order a then b
    order b then a kind=Optional`);

  assert.deepEqual(plan.cyclic, []);
  assert.deepEqual(awaitedBy(plan, "start b"), ["start a"]);
  assert.deepEqual(awaitedBy(plan, "start a"), []);
});

test("two migrations that each wait for the other's capacity both run", () => {
  const plan = planOf(`
    node n1 utilization cpu=1
    node n2 utilization cpu=1
    property stonith-enabled=false placement-strategy=utilization
    primitive a allow-migrate=true utilization cpu=1
    primitive b allow-migrate=true utilization cpu=1
    location a on n1 -INFINITY
    location b on n2 -INFINITY
    ran a start n1
    ran b start n2`);

  assert.deepEqual(plan.cyclic, []);
  // Only one of the two waits gives way.
  assert.notEqual(
    awaitedBy(plan, "migrate_to a").includes("stop b"),
    awaitedBy(plan, "migrate_to b").includes("stop a"),
  );
});

test("without concurrent fencing, nodes are fenced one at a time and the coordinator last", () => {
  const plan = planOf(`
    nodes n1 n4
    node n2 unclean
    node n3 unclean
    property concurrent-fencing=false
    primitive device stonith:fence_dummy
    score terminate n1 true`);

  assert.deepEqual(awaitedBy(plan, "fence n2"), []);
  assert.deepEqual(awaitedBy(plan, "fence n3"), ["fence n2"]);
  assert.deepEqual(awaitedBy(plan, "fence n1").toSorted(), ["fence n2", "fence n3"]);
});

test("two ordered clones are joined by a linear number of edges", () => {
  const names = Array.from({ length: 32 }, (_, index) => `n${index + 1}`);
  const plan = planOf(`
    nodes ${names.join(" ")}
    property stonith-enabled=false
    primitive a
    primitive b
    clone as of a
    clone bs of b
    order as then bs`);

  assert.equal(awaitedBy(plan, "start b").length, names.length);
  assert.equal([...plan.inputs.values()].flat().length, 2 * names.length);
});

test("a migration waits for its rival to leave the target, even against an optional ordering", () => {
  const plan = planOf(`
    nodes n1 n2
    property stonith-enabled=false
    primitive db
    primitive vm allow-migrate=true
    colocate vm with db -INFINITY
    order db then vm kind=Optional
    location db on n2 100
    ran db start n1 0
    ran vm start n2 0`);

  assert.ok(awaitedBy(plan, "migrate_to vm").includes("stop db"));
});

test("machines that swap their nodes still wait for the other stops that free their capacity", () => {
  const plan = planOf(`
    node n1 utilization cpu=4
    node n2 utilization cpu=4
    property stonith-enabled=false placement-strategy=utilization
    primitive a allow-migrate=true utilization cpu=2
    primitive b allow-migrate=true utilization cpu=2
    primitive x target-role=Stopped utilization cpu=2
    primitive y target-role=Stopped utilization cpu=2
    location a on n2 100
    location b on n1 100
    ran a start n1 0
    ran x start n1 0
    ran b start n2 0
    ran y start n2 0`);

  assert.ok(awaitedBy(plan, "migrate_to a").includes("stop y"));
  assert.ok(awaitedBy(plan, "migrate_to b").includes("stop x"));
});

test("an interleaved clone that starts nothing still makes its users wait for its prerequisite", () => {
  const plan = planOf(`
    nodes n1 n2
    property stonith-enabled=false
    primitive lock
    clone locks of lock interleave=true
    primitive fs
    clone fss of fs interleave=true
    location fss on n2 -INFINITY
    primitive web
    order locks then fss
    order fss then web
    ran lock start n1 0
    ran fs start n1 0`);

  assert.deepEqual(awaitedBy(plan, "start web"), ["start lock"]);
});

// The rules of steps that the golden plans do not show: safety beyond the reference, premises, and long chains.
//
// Clusters are written in the notation of test/golden/scheduler/cib-text.ts. Each is placed once, so a blocked step is
// not yet planned around, as it is in decide/.

import assert from "node:assert/strict";
import { test } from "node:test";
import { md5Hex } from "../../../../../runtime/os/md5.ts";
import { place } from "../../../../../runtime/services/scheduler/place/place.ts";
import { readCluster } from "../../../../../runtime/services/scheduler/read.ts";
import { schedule } from "../../../../../runtime/services/scheduler/schedule.ts";
import type { Premise, RoleStep } from "../../../../../runtime/services/scheduler/steps/step.ts";
import { deriveSteps } from "../../../../../runtime/services/scheduler/steps/steps.ts";
import { cibFromLines } from "../../../../golden/scheduler/cib-text.ts";

function stepsOf(...lines: readonly string[]): RoleStep[] {
  const cluster = readCluster(cibFromLines(lines.join("\n")), { nowEpochSeconds: 2_000_000, md5Hex });
  return deriveSteps(cluster, place(cluster)).paths.flatMap(({ steps }) => steps);
}

function textOf({ operation, instance, node, blocked }: RoleStep): string {
  return `${operation} ${instance.primitive.id} ${node.name}${blocked === undefined ? "" : " blocked"}`;
}

/** The root cause at the end of a chain of derived premises. */
function rootOf(premise: Premise | undefined): Premise | undefined {
  let root = premise;
  while (root?.kind === "derived") root = root.premise;
  return root;
}

const UNFENCED = ["nodes n1 n2", "property stonith-enabled=false", "resource-default resource-stickiness=100"];
const DATABASE = ["primitive db ocf:pacemaker:Stateful", "clone dbs of db promotable=true"];

test("a promotion is blocked while the old primary cannot be demoted", () => {
  const steps = stepsOf(
    ...UNFENCED,
    ...DATABASE,
    "primitive app",
    "order dbs then app first-action=promote then-action=start",
    "location dbs on n1 -INFINITY role=Promoted",
    "score master-db n2 5",
    "ran db promote n1 0",
    "ran db start n2 0",
    "ran app start n1 0",
    "ran app stop n1 1",
  );

  assert.deepEqual(steps.map(textOf).sort(), ["demote db n1 blocked", "promote db n2 blocked"]);
  assert.equal(rootOf(steps.find(({ operation }) => operation === "promote")?.blocked)?.kind, "frozen");
});

test("a primary that restarts with its prerequisite is promoted again", () => {
  const steps = stepsOf(
    "nodes n1",
    "property stonith-enabled=false",
    "primitive disk",
    ...DATABASE,
    "order disk then dbs",
    "score master-db n1 5",
    "ran db promote n1 0",
  );

  assert.deepEqual(steps.map(textOf), ["start disk n1", "demote db n1", "stop db n1", "start db n1", "promote db n1"]);
});

test("a group is not stopped under a dependent whose stop has failed", () => {
  const steps = stepsOf(
    ...UNFENCED,
    "primitive disk",
    "group storage of disk target-role=Stopped",
    "primitive app",
    "order storage then app",
    "ran disk start n1 0",
    "ran app start n1 0",
    "ran app stop n1 1",
  );

  assert.deepEqual(steps.map(textOf), ["stop disk n1 blocked"]);
});

test("a group does not migrate live while its prerequisite is down", () => {
  const steps = stepsOf(
    ...UNFENCED,
    "primitive disk",
    "primitive vm allow-migrate=true",
    "group machines of vm",
    "order disk then machines",
    "location disk on n2 INFINITY",
    "location machines on n2 INFINITY",
    "ran disk start n1 0",
    "ran vm start n1 0",
  );

  assert.deepEqual(steps.map(textOf), ["stop disk n1", "start disk n2", "stop vm n1", "start vm n2"]);
});

test("a failure restarts a long chain, and stays the root of each premise", () => {
  const ids = Array.from({ length: 1000 }, (_, position) => `r${position}`);
  const steps = stepsOf(
    ...UNFENCED,
    ...ids.flatMap((id) => [`primitive ${id}`, `ran ${id} start n1 0`]),
    ...ids.slice(1).map((id, position) => `order r${position} then ${id}`),
    "ran r0 monitor n1 1 10",
  );

  assert.equal(steps.length, 2 * ids.length);
  assert.equal(rootOf(steps.at(-1)?.why)?.kind, "failure");
});

test("an order of stops does not make one resource need the other", () => {
  const steps = stepsOf(
    ...UNFENCED,
    "primitive app",
    "primitive disk target-role=Stopped",
    "order app then disk first-action=stop then-action=stop",
    "ran app start n1 0",
  );

  assert.deepEqual(steps, []);
});

test("loss-policy=fence for the Unpromoted role fences the node of an instance", () => {
  const steps = stepsOf(
    "nodes n1",
    "primitive power stonith:fence_dummy",
    ...DATABASE,
    "ticket site revoked",
    "needs dbs ticket site loss-policy=fence rsc-role=Unpromoted",
    "ran power start n1 0",
    "ran db start n1 0",
  );

  assert.equal(steps.find(({ instance }) => instance.id === "db:0")?.implied, "fence");
});

test("nothing new starts beside a primary that is frozen without its ticket", () => {
  const steps = stepsOf(
    ...UNFENCED,
    "primitive db",
    "primitive app",
    "colocate app with db INFINITY",
    "ticket site revoked",
    "needs db ticket site loss-policy=freeze",
    "ran db start n1 0",
  );

  assert.deepEqual(steps.map(textOf), ["start app n1 blocked"]);
});

test("a primary that is blocked by a failure keeps its dependent, and still repels", () => {
  const blocked = ["primitive a op monitor interval=10s on-fail=block", "ran a start n1 0", "ran a monitor n1 7 10"];
  const lines = [...UNFENCED, ...blocked, "primitive b", "location b on n1 10"];
  assert.deepEqual(stepsOf(...lines, "colocate b with a INFINITY", "ran b start n1 0"), []);
  assert.deepEqual(stepsOf(...lines, "colocate b with a -INFINITY").map(textOf), ["start b n2"]);
});

const PRIMARY_ON_CACHE = [
  ...UNFENCED,
  "primitive cache",
  "clone caches of cache",
  "primitive db ocf:pacemaker:Stateful",
  "clone dbs of db promotable=true interleave=true",
  "order caches then dbs then-action=promote",
  "location caches on n1 -INFINITY",
  "score master-db n1 10",
  "ran cache start n1 0",
  "ran cache start n2 0",
  "ran db promote n1 0",
  "ran db start n2 0",
];

function reasonsOf(...lines: readonly string[]): Record<string, string | undefined> {
  const { summary } = schedule(cibFromLines(lines.join("\n")), { nowEpochSeconds: 2_000_000, md5Hex });
  return Object.fromEntries(summary.map(({ subject, reason }) => [subject, reason]));
}

test("a primary stops with the interleaved peer that its promotion needs", () => {
  assert.deepEqual(
    stepsOf(...PRIMARY_ON_CACHE)
      .map(textOf)
      .filter((text) => !text.endsWith("blocked")),
    ["stop cache n1", "demote db n1", "stop db n1"],
  );
  assert.equal(reasonsOf(...PRIMARY_ON_CACHE)["db:0"], "due to caches being stopped on n1");
});

test("the summary names a stopped prerequisite as the constraint does", () => {
  const disabled = ["primitive cache", "clone caches of cache target-role=Stopped"];
  const reasons = reasonsOf(...UNFENCED, ...disabled, "primitive web", "order caches then web", "ran web start n1 0");
  assert.equal(reasons["web"], "due to caches being stopped");
});

test("what follows an unmanaged primary stays while that has failed, and stops once it is gone", () => {
  const after = (result: number) =>
    stepsOf(
      ...UNFENCED,
      "primitive db ocf:pacemaker:Stateful",
      "clone dbs of db promotable=true is-managed=false",
      "primitive app",
      "colocate app with dbs INFINITY with-rsc-role=Promoted",
      "score master-db n1 10",
      "ran db promote n1 0",
      "ran app start n1 0",
      `ran db monitor n1 ${result} 10`,
    ).map(textOf);

  assert.deepEqual([1, 9, 7].map(after), [[], [], ["stop app n1"]]);
});

test("an interleaved copy does not stop beneath a user that cannot, but those on other nodes do", () => {
  const steps = stepsOf(
    ...UNFENCED,
    "primitive dlm",
    "clone dlms of dlm interleave=true target-role=Stopped",
    "primitive fs",
    "clone fss of fs interleave=true",
    "order dlms then fss",
    ...["n1", "n2"].flatMap((node) => [`ran dlm start ${node} 0`, `ran fs start ${node} 0`]),
    "ran fs stop n1 1",
  );

  const stops = steps.filter(({ operation }) => operation === "stop");
  assert.deepEqual(stops.map(textOf).sort(), ["stop dlm n1 blocked", "stop dlm n2", "stop fs n2"]);
});

test("under freeze, a failed copy restarts in place although another is on a node that cannot be fenced", () => {
  const steps = stepsOf(
    "nodes n1",
    "node n2 unclean",
    "cib have-quorum=0",
    "property no-quorum-policy=freeze",
    "primitive power stonith:fence_dummy target-role=Stopped",
    "primitive web op monitor interval=10s",
    "clone webs of web",
    "ran web start n1 0",
    "ran web monitor n1 1 10",
    "ran web start n2 0",
  );

  assert.deepEqual(steps.map(textOf).sort(), ["start web n1", "stop web n1", "stop web n2 blocked"]);
});

test("a copy beyond clone-max on a node in maintenance keeps another from starting", () => {
  const steps = stepsOf(
    "nodes n1",
    "node n2 maintenance",
    "property stonith-enabled=false",
    "primitive a",
    "primitive b",
    "group g of a b",
    "clone gs of g clone-max=1",
    "ran a start n1 0",
    "ran b start n2 0",
  );

  assert.deepEqual(steps.map(textOf), ["start b n1 blocked"]);
});

test("a resource avoids every member of a group that is not colocated", () => {
  const steps = stepsOf(
    ...UNFENCED,
    ...["primitive a", "primitive b", "group g of a b collocated=false", "ran a start n1 0", "ran b start n2 0"],
    ...["primitive web", "colocate web with g -INFINITY"],
  );

  assert.deepEqual(steps.map(textOf), []);
});

test("in a cycle of colocations, a clone does not start without its primary", () => {
  const steps = stepsOf(
    ...UNFENCED,
    ...["primitive db target-role=Stopped", "primitive web", "clone webs of web"],
    ...["colocate db with webs 100", "colocate webs with db INFINITY"],
  );

  assert.deepEqual(steps.map(textOf), []);
});

test("a start waits for the capacity that a blocked stop does not free", () => {
  const steps = stepsOf(
    "node n1 utilization cpu=4",
    "property stonith-enabled=false placement-strategy=utilization",
    ...["primitive a target-role=Stopped utilization cpu=3", "primitive b is-managed=false", "group g of a b"],
    ...["ran a start n1 0", "ran b start n1 0"],
    ...["primitive large utilization cpu=2", "primitive small utilization cpu=1"],
  );

  assert.deepEqual(steps.map(textOf).sort(), ["start large n1 blocked", "start small n1", "stop a n1 blocked"]);
});

test("a one-way order keeps an interleaved clone from starting while its prerequisite runs nowhere", () => {
  const steps = stepsOf(
    ...UNFENCED,
    ...["primitive dlm", "clone dlms of dlm target-role=Stopped", "primitive fs", "clone fss of fs interleave=true"],
    "order dlms then fss symmetrical=false",
  );

  assert.deepEqual(steps.map(textOf).sort(), ["start fs n1 blocked", "start fs n2 blocked"]);
});

test("a bundle's address stays up while an order keeps its container stopped", () => {
  const steps = stepsOf(
    ...UNFENCED,
    "primitive db target-role=Stopped",
    "bundle web image=i replicas=1 network ip-range-start=192.0.2.1",
    "order db then web",
  );

  assert.deepEqual(steps.map(textOf), ["start web-ip-192.0.2.1 n1", "start web-docker-0 n1 blocked"]);
});

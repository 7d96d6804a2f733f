// Incidents from the event histories of simulated clusters: what they say must be what happened.
//
// `incidents(node)` (recorded-cluster.ts) gives the incidents as a client of that node sees them, oldest first.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Service } from "systole/testing";
import dummy from "../../../../../plugins/agents/dummy.ts";
import database from "../../../../../plugins/agents/stateful.ts";
import { findIncident } from "../../../../../runtime/advice/history/incidents/ids.ts";
import type { Incident } from "../../../../../runtime/advice/history/incidents/types.ts";
import { recordedCluster } from "./recorded-cluster.ts";

const options = { timeout: 300_000 };
const web: Service = { agent: dummy, prefers: "n2" };
/** A database whose primary prefers n2, with its address. */
const pair = { db: { agent: database, promotable: true, prefers: "n2" }, ip: { agent: dummy, with: "db" } };

function only(incidents: readonly Incident[]): Incident {
  assert.equal(incidents.length, 1, incidents.map(({ title }) => title).join("; "));
  return incidents[0] ?? assert.fail();
}

const faultsOf = ({ faults }: Incident) =>
  faults.map(({ kind, node, resource }) => `${kind} ${resource ?? node ?? ""}`.trim());
const stepsOf = ({ steps }: Incident) =>
  steps
    .filter(({ kind }) => kind !== "wait")
    .map(({ kind, resource, node, outcome }) => `${kind} ${resource ?? node} ${outcome}`);
const resourcesOf = ({ resources }: Incident) =>
  resources.map(({ id, role, outcome }) => `${id} ${role} ${outcome}`).sort();
const verdictOf = ({ state, outcome, downtime }: Incident) => `${state} ${outcome} ${downtime.kind}`;

test("a lost node, then a frozen coordinator whose events are unavailable until it returns", options, async (t) => {
  const { cluster, incidents, coordinator } = await recordedCluster(t, { resources: pair });
  assert.deepEqual([incidents("n1"), coordinator()], [[], "n1"]);
  cluster.kill("n2");
  await cluster.settle();
  const first = only(incidents("n3"));
  assert.deepEqual(faultsOf(first), ["node-lost n2"]);
  assert.deepEqual(stepsOf(first), ["detection n2 done", "fence n2 done", "promote db done", "start ip done"]);
  assert.deepEqual(resourcesOf(first), ["db promoted recovered", "ip started recovered"]);
  assert.equal(verdictOf(first), "closed recovered measured");
  assert.equal(first.resources[0]?.toNode, cluster.where("ip"));
  assert.deepEqual(first.downtime, { kind: "measured", durationMs: first.durationMs });
  assert.ok(first.durationMs > 1_000 && first.resources[0]?.downtimeMs === first.durationMs);

  cluster.boot("n2");
  await cluster.settle();
  await cluster.advance(30_000);
  cluster.freeze("n1");
  await cluster.settle();
  const [unrecorded, second] = incidents("n3");
  assert.ok(unrecorded && second);
  assert.equal(verdictOf(unrecorded), "closed unknown unknown");
  assert.deepEqual(stepsOf(unrecorded), ["detection n2 done", "fence n2 done"]);
  assert.equal(findIncident(incidents("n3"), first.id)?.id, unrecorded.id);
  // Only a replica ran there.
  assert.deepEqual([faultsOf(second), verdictOf(second)], [["node-lost n1"], "closed unaffected none"]);
  assert.deepEqual(stepsOf(second), ["detection n1 done", "fence n1 done", "start power done"]);

  cluster.boot("n1");
  await cluster.settle();
  assert.deepEqual(incidents("n3"), [first, second]);
});

for (const nodes of [2, 3]) {
  test(`a node of ${nodes} that was cut off returns with its own account, which does not count`, options, async (t) => {
    const { cluster, incidents } = await recordedCluster(t, { nodes, resources: { web } });
    cluster.isolate("n2");
    await cluster.advance(15_000);
    const loser = cluster.isOn("n2") ? "n1" : "n2";
    const winner = loser === "n1" ? "n2" : "n1";
    const before = only(incidents(winner));
    assert.deepEqual(faultsOf(before), [`node-lost ${loser}`]);
    cluster.heal();
    cluster.boot(loser);
    await cluster.settle();
    assert.deepEqual(incidents(loser), [before]);
  });
}

test("a failed monitor, a failed start during its recovery, and later a failed stop", options, async (t) => {
  const { cluster, incidents } = await recordedCluster(t, { resources: { web, ip: { agent: dummy, with: "web" } } });
  cluster.crash("web");
  cluster.fail("web", "start");
  await cluster.settle();
  const crash = only(incidents("n1"));
  assert.deepEqual(faultsOf(crash), ["operation-failed web", "operation-failed web"]);
  assert.deepEqual(resourcesOf(crash), ["ip started recovered", "web started recovered"]);
  assert.equal(verdictOf(crash), "closed recovered measured");

  cluster.hang("web", "stop");
  const from = cluster.where("web") ?? "";
  await cluster.standby(from);
  await cluster.settle();
  const stop = incidents(from === "n1" ? "n3" : "n1").at(-1) ?? assert.fail();
  assert.ok(stop.faults.some(({ kind, node }) => kind === "node-fenced" && node === from));
  assert.ok(stepsOf(stop).includes("start web done"));
});

test(
  "a move whose start fails counts from the stops before it; a move without a fault is no incident",
  options,
  async (t) => {
    const { cluster, incidents, histories } = await recordedCluster(t, {
      resources: { web, ip: { agent: dummy, with: "web" } },
    });
    await cluster.standby("n2");
    await cluster.settle();
    assert.deepEqual(
      [...histories.values()].flat().filter(({ kind }) => kind === "recovery"),
      [],
    );
    cluster.fail("web", "start");
    await cluster.standby(cluster.where("web") ?? "");
    await cluster.settle();
    const down = only(incidents("n1"));
    assert.deepEqual(resourcesOf(down), ["ip started down", "web started down"]);
    assert.equal(verdictOf(down), "open down ongoing");
    assert.ok(
      down.resources.every(({ periods }) => (periods[0]?.startEpochMs ?? Number.NaN) < (down.faults[0]?.epochMs ?? 0)),
    );

    await cluster.stop("ip");
    await cluster.settle();
    await cluster.online("n2");
    await cluster.settle();
    await cluster.start("ip");
    await cluster.settle();
    const ended = only(incidents("n1"));
    assert.deepEqual(resourcesOf(ended), ["ip started disabled", "web started recovered"]);
    assert.equal(verdictOf(ended), "closed disabled measured");
    assert.equal(ended.longestStep?.kind, "wait");
  },
);

test("lost quorum blocks the recovery until a node returns", options, async (t) => {
  const { cluster, incidents } = await recordedCluster(t, { resources: { web, own: { agent: dummy, prefers: "n1" } } });
  cluster.kill("n2");
  cluster.kill("n3");
  await cluster.advance(10_000);
  const blocked = only(incidents("n1"));
  assert.deepEqual(faultsOf(blocked).sort(), ["node-lost n2", "node-lost n3", "quorum-lost"]);
  assert.equal(verdictOf(blocked), "open blocked ongoing");
  assert.deepEqual(resourcesOf(blocked), ["own started down", "web started down"]);
  cluster.boot("n3");
  await cluster.settle();
  const ended = only(incidents("n1"));
  assert.deepEqual([ended.id, verdictOf(ended)], [blocked.id, "closed recovered measured"]);
  assert.equal(ended.longestStep?.kind, "no-quorum");
});

test("the loss of a node costs two events, however many resources it ran", options, async (t) => {
  const resources = Object.fromEntries(Array.from({ length: 12 }, (_, index) => [`web${index}`, web]));
  const { cluster, incidents, histories } = await recordedCluster(t, { resources });
  cluster.kill("n2");
  await cluster.settle();
  assert.equal(only(incidents("n1")).affected, 12);
  const codes = [...histories.values()].flat().flatMap(({ kind, code }) => (kind === "recovery" ? [code] : []));
  assert.deepEqual(codes, ["resources-down", "recovery-ended"]);
});

test("a failed replica is no outage; a failed primary is one until its promotion", options, async (t) => {
  const { cluster, incidents } = await recordedCluster(t, { resources: pair });
  cluster.crash("db", "n3");
  await cluster.settle();
  const replica = only(incidents("n1"));
  assert.equal(verdictOf(replica), "closed unaffected none");
  assert.deepEqual(stepsOf(replica), ["detection db failed", "stop db done", "start db done"]);

  cluster.crash("db");
  await cluster.settle();
  const [, primary = assert.fail("no second incident")] = incidents("n1");
  const db = primary.resources.find(({ id }) => id === "db");
  assert.deepEqual([db?.role, db?.outcome, db?.toNode], ["promoted", "recovered", cluster.where("db")]);
});

test("the node that takes over is lost while it starts the resource", options, async (t) => {
  const { cluster, incidents, histories } = await recordedCluster(t, { nodes: 5, resources: { web } });
  await cluster.standby("n1");
  cluster.hang("web", "start");
  cluster.kill("n2");
  await cluster.advance(3_000);
  const starting = only(incidents("n1"));
  assert.equal(verdictOf(starting), "open recovering ongoing");
  assert.ok(stepsOf(starting).includes("start web pending"));

  const second = histories.get("n1")?.findLast(({ code, resource }) => code === "start" && resource === "web")?.node;
  cluster.kill(second ?? "");
  await cluster.settle();
  const ended = only(incidents("n1"));
  assert.deepEqual(faultsOf(ended), ["node-lost n2", `node-lost ${second}`]);
  assert.deepEqual(
    stepsOf(ended).filter((step) => step.startsWith("start web")),
    ["start web unknown", "start web done"],
  );
  assert.deepEqual([verdictOf(ended), ended.resources[0]?.periods.length], ["closed recovered measured", 1]);
});

test("a partition in which no side had quorum heals, and both accounts make one", options, async (t) => {
  const { cluster, incidents } = await recordedCluster(t, {
    resources: {
      web: { agent: dummy, prefers: "n1" },
      db: { agent: database, promotable: true, prefers: "n1" },
      own: { agent: dummy, prefers: "n3" },
    },
  });
  cluster.kill("n2");
  await cluster.advance(40_000);
  cluster.isolate("n1");
  await cluster.advance(30_000);
  const blocked = incidents("n1").at(-1) ?? assert.fail();
  cluster.heal();
  await cluster.settle();
  const healed = findIncident(incidents("n3"), blocked.id) ?? assert.fail();
  assert.equal(verdictOf(healed), "closed recovered measured");
  assert.deepEqual(resourcesOf(healed), ["db promoted recovered", "own started recovered", "web started recovered"]);
  const titles = healed.steps.map(({ title }) => title);
  assert.deepEqual(titles, [...new Set(titles)]);
  assert.deepEqual(new Set(healed.steps.map(({ outcome }) => outcome)), new Set(["done"]));
  // Each ran until its own node stopped it.
  for (const { id, periods } of healed.resources) {
    const first = healed.steps.find(({ resource, node }) => resource === id && node === (id === "own" ? "n3" : "n1"));
    assert.ok(Math.abs((periods[0]?.startEpochMs ?? 0) - (first?.startEpochMs ?? Number.NaN)) < 100, id);
  }

  // A later fence does not decide that partition.
  cluster.boot("n2");
  await cluster.advance(40_000);
  cluster.kill("n1");
  await cluster.settle();
  cluster.boot("n1");
  await cluster.settle();
  assert.deepEqual(findIncident(incidents("n3"), blocked.id), healed);
});

test("three nodes lose each other: each loss counts once, and an earlier incident stays", options, async (t) => {
  const { cluster, incidents } = await recordedCluster(t, { resources: { web, ...pair } });
  cluster.kill("n2");
  await cluster.settle();
  cluster.boot("n2");
  await cluster.settle();
  await cluster.advance(40_000);
  const earlier = only(incidents("n1"));
  cluster.isolate("n1");
  cluster.isolate("n2");
  await cluster.advance(40_000);
  cluster.heal();
  await cluster.settle();
  const [first, healed = assert.fail("no second incident"), ...more] = incidents("n1");
  assert.deepEqual([first, more], [earlier, []]);
  assert.deepEqual(faultsOf(healed).sort(), ["node-lost n1", "node-lost n2", "node-lost n3", "quorum-lost"]);
  assert.equal(verdictOf(healed), "closed recovered measured");
  assert.match(healed.title, /Quorum/);
});

test("the coordinator is lost during a recovery, and with it the beginning of the outage", options, async (t) => {
  const slow: Service = { ...web, parameters: { delay: 6_000 } };
  const { cluster, incidents, histories } = await recordedCluster(t, { resources: { slow } });
  cluster.crash("slow");
  const hasFailed = () => histories.get("n1")?.some(({ code }) => code === "monitor-failed");
  for (let waits = 0; waits < 600 && !hasFailed(); waits += 1) await cluster.advance(100);
  await cluster.advance(1_000);
  cluster.kill("n1");
  await cluster.advance(20_000);
  const partial = only(incidents("n3"));
  assert.deepEqual(resourcesOf(partial), ["slow started recovered"]);
  assert.deepEqual([verdictOf(partial), partial.resources[0]?.downtimeMs], ["closed recovered at-least", undefined]);

  cluster.boot("n1");
  await cluster.settle();
  const whole = only(incidents("n3"));
  assert.deepEqual([verdictOf(whole), whole.resources[0]?.periods.length], ["closed recovered measured", 1]);
});

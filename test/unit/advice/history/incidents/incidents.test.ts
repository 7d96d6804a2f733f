// The incidents of simulated clusters whose recovery meets further faults: what they say must be what happened.
//
// `incidents(node)` gives the incidents as a client of that node sees them, oldest first. `watch` lets time pass.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Service } from "systole/testing";
import dummy from "../../../../../plugins/agents/dummy.ts";
import database from "../../../../../plugins/agents/stateful.ts";
import { findIncident } from "../../../../../runtime/advice/history/incidents/ids.ts";
import type { Incident } from "../../../../../runtime/advice/history/incidents/types.ts";
import { witnessedCluster } from "../availability/witnessed-cluster.ts";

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

test("a lost primary: the steps, the resources and the downtime", options, async (t) => {
  const { cluster, watch, incidents } = await witnessedCluster(t, { resources: pair });
  cluster.kill("n2");
  await watch(15_000, "db");
  const lost = only(incidents("n3"));
  assert.deepEqual(faultsOf(lost), ["node-lost n2"]);
  assert.deepEqual(stepsOf(lost), ["detection n2 done", "fence n2 done", "promote db done", "start ip done"]);
  assert.deepEqual(resourcesOf(lost), ["db promoted recovered", "ip started recovered"]);
  assert.equal(verdictOf(lost), "closed recovered measured");
  assert.equal(lost.resources[0]?.toNode, cluster.where("ip"));
});

test("a failed monitor, a failed start during its recovery, and later a failed stop", options, async (t) => {
  const resources = { web, ip: { agent: dummy, with: "web" } };
  const { cluster, watch, incidents } = await witnessedCluster(t, { resources });
  cluster.crash("web");
  cluster.fail("web", "start");
  await watch(20_000);
  const crash = only(incidents("n1"));
  assert.deepEqual(faultsOf(crash), ["operation-failed web", "operation-failed web"]);
  assert.deepEqual(resourcesOf(crash), ["ip started recovered", "web started recovered"]);
  assert.equal(verdictOf(crash), "closed recovered measured");

  cluster.hang("web", "stop");
  const from = cluster.where("web") ?? "";
  await cluster.standby(from);
  await watch(40_000);
  const stop = incidents(from === "n1" ? "n3" : "n1").at(-1) ?? assert.fail();
  assert.deepEqual(stepsOf(stop).slice(0, 3), ["stop web failed", `fence ${from} done`, "start web done"]);
  assert.equal(verdictOf(stop), "closed recovered measured");
});

test("a failed replica is no outage; a failed primary is one until its promotion", options, async (t) => {
  const { cluster, watch, incidents } = await witnessedCluster(t, { resources: pair });
  cluster.crash("db", "n3");
  await watch(20_000, "db");
  const replica = only(incidents("n1"));
  assert.equal(verdictOf(replica), "closed unaffected none");
  assert.deepEqual(stepsOf(replica), ["detection db failed", "stop db done", "start db done"]);

  cluster.crash("db");
  await watch(20_000, "db");
  const [, primary = assert.fail("no second incident")] = incidents("n1");
  const db = primary.resources.find(({ id }) => id === "db");
  assert.deepEqual([db?.role, db?.outcome, db?.toNode], ["promoted", "recovered", cluster.where("db")]);
});

test("the node that takes over is lost while it starts the resource", options, async (t) => {
  const { cluster, watch, incidents } = await witnessedCluster(t, { nodes: 5, resources: { web } });
  await cluster.standby("n1");
  cluster.hang("web", "start");
  cluster.kill("n2");
  await watch(3_000);
  const starting = only(incidents("n1"));
  assert.equal(verdictOf(starting), "open recovering ongoing");

  const second = starting.steps.find(({ kind, outcome }) => kind === "start" && outcome === "pending")?.node;
  cluster.kill(second ?? assert.fail("no start is pending"));
  await watch(15_000);
  // The second loss does not follow from the first, and has taken nothing down that was running.
  assert.deepEqual(incidents("n1").map(faultsOf), [["node-lost n2"], [`node-lost ${second}`]]);
  assert.deepEqual(incidents("n1").map(verdictOf), ["closed recovered measured", "closed unaffected none"]);
  const [ended = assert.fail()] = incidents("n1");
  assert.deepEqual(
    stepsOf(ended).filter((step) => step.startsWith("start web")),
    ["start web unknown", "start web done"],
  );
  assert.equal(ended.resources[0]?.periods.length, 1);
});

test("a partition in which no side had quorum heals, and both accounts make one", options, async (t) => {
  const { cluster, watch, incidents } = await witnessedCluster(t, {
    resources: {
      web: { agent: dummy, prefers: "n1" },
      db: { agent: database, promotable: true, prefers: "n1" },
      own: { agent: dummy, prefers: "n3" },
    },
  });
  cluster.kill("n2");
  await watch(40_000);
  cluster.isolate("n1");
  await watch(30_000);
  const blocked = incidents("n1").at(-1) ?? assert.fail();
  assert.equal(verdictOf(blocked), "open blocked ongoing");

  cluster.heal();
  await watch(20_000);
  const healed = findIncident(incidents("n3"), blocked.id) ?? assert.fail();
  assert.equal(verdictOf(healed), "closed recovered measured");
  assert.deepEqual(resourcesOf(healed), ["db promoted recovered", "own started recovered", "web started recovered"]);
  const titles = healed.steps.filter(({ kind }) => kind !== "wait").map(({ title }) => title);
  assert.deepEqual(titles, [...new Set(titles)]);
  assert.deepEqual(new Set(healed.steps.map(({ outcome }) => outcome)), new Set(["done"]));

  // A later fence does not decide that partition.
  cluster.boot("n2");
  await watch(40_000);
  cluster.kill("n1");
  await watch(15_000);
  cluster.boot("n1");
  await watch(15_000);
  assert.deepEqual(findIncident(incidents("n3"), blocked.id), healed);
});

test("three nodes lose each other: each loss counts once, and an earlier incident stays", options, async (t) => {
  const { cluster, watch, incidents } = await witnessedCluster(t, { resources: { web, ...pair } });
  cluster.kill("n2");
  await watch(15_000);
  cluster.boot("n2");
  await watch(40_000);
  const earlier = only(incidents("n1"));

  cluster.isolate("n1");
  cluster.isolate("n2");
  await watch(40_000);
  cluster.heal();
  await watch(20_000);
  const [first, healed = assert.fail("no second incident"), ...more] = incidents("n1");
  assert.deepEqual([first, more], [earlier, []]);
  assert.deepEqual(faultsOf(healed).sort(), ["node-lost n1", "node-lost n2", "node-lost n3", "quorum-lost"]);
  assert.equal(verdictOf(healed), "closed recovered measured");
  assert.match(healed.title, /Quorum/);
});

test("the coordinator is lost during a recovery, and the outage stays whole", options, async (t) => {
  const slow: Service = { ...web, parameters: { delay: 6_000 } };
  const { cluster, watch, incidents } = await witnessedCluster(t, { resources: { slow } });
  cluster.crash("slow");
  for (let waits = 0; waits < 600 && incidents("n1").length === 0; waits += 1) await watch(100, "slow");
  await watch(1_000, "slow");
  cluster.kill("n1");
  await watch(30_000, "slow");

  const [crash = assert.fail("no incident")] = incidents("n3");
  assert.equal(faultsOf(crash)[0], "operation-failed slow");
  assert.deepEqual(resourcesOf(crash), ["slow started recovered"]);
  assert.deepEqual([verdictOf(crash), crash.resources[0]?.periods.length], ["closed recovered measured", 1]);
});

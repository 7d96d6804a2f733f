// The availability record of simulated clusters: it must contain what a client saw, and blame each outage on its own
// fault.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Service } from "systole/testing";
import dummy from "../../../../../plugins/agents/dummy.ts";
import database from "../../../../../plugins/agents/stateful.ts";
import type { Incident } from "../../../../../runtime/advice/history/incidents/types.ts";
import type { AvailabilityRecord, Outage } from "../../../../../runtime/model/records/availability/record.ts";
import { witnessedCluster } from "./witnessed-cluster.ts";

const options = { timeout: 300_000 };
const web: Service = { agent: dummy, prefers: "n2" };
const withAddress = { web, ip: { agent: dummy, with: "web" } };
/**
 * The longest uncertainty about the beginning of an outage: the monitor interval of the simulated services, and the
 * detection timeout.
 */
const MAX_RANGE_MS = 10_000 + 1_500;

const outagesOf = ({ services }: AvailabilityRecord, id = "web"): readonly Outage[] =>
  services.find((service) => service.id === id)?.outages ?? assert.fail(id);
/** An incident as "kinds of its faults: outcome resources". */
const summaryOf = ({ faults, outcome, resources }: Incident): string =>
  `${faults.map(({ kind }) => kind).join("+")}: ${outcome} ${resources
    .map(({ id }) => id)
    .sort()
    .join(",")}`.trim();

/** Asserts that the recorded outage matches `seen`, the times at which the client found the service down. */
function assertContains(outage: Outage | undefined, seen: readonly number[], maxRangeMs = MAX_RANGE_MS): void {
  const { lastGoodEpochMs, downEpochMs, endEpochMs = 0 } = outage ?? assert.fail("no outage");
  const [first = assert.fail("the client saw no outage"), last = first] = [seen[0], seen.at(-1)];
  const facts = JSON.stringify({ outage, first, last });
  assert.ok(lastGoodEpochMs <= first && first <= downEpochMs + 200, facts);
  assert.ok(Math.abs(endEpochMs - last) <= 200, facts);
  assert.ok(downEpochMs - lastGoodEpochMs <= maxRangeMs, facts);
}

test("a sequence of faults gives one incident each, and a move none", options, async (t) => {
  const { cluster, crash, watch, record, incidents, marks } = await witnessedCluster(t, { resources: withAddress });
  const idle = marks("n1");
  await watch(24_000);
  assert.equal(marks("n1"), idle, "an idle cluster writes nothing");

  crash("web");
  const crashed = await watch(15_000);
  assertContains(outagesOf(record("n1"))[0], crashed);
  cluster.kill("n2");
  const lost = await watch(15_000);
  assertContains(outagesOf(record("n1"))[1], lost);
  cluster.boot("n2");
  await watch(15_000);
  await cluster.standby(cluster.where("web") ?? "");
  await watch(5_000);

  assert.deepEqual(incidents("n1").map(summaryOf), [
    "operation-failed: recovered ip,web",
    "node-lost: recovered ip,web",
  ]);
  assert.deepEqual(
    incidents("n1")[1]?.steps.map(({ kind }) => kind),
    ["detection", "fence", "start", "start"],
  );
  assert.equal(outagesOf(record("n1")).at(-1)?.incident, undefined, "the move was planned");
  assert.ok(outagesOf(record("n1")).length > 2);
  for (const node of ["n2", "n3"]) assert.deepEqual(record(node), record("n1"));
});

for (const nodes of [2, 3]) {
  test(`of ${nodes} nodes, the side that loses a partition takes only its own services down`, options, async (t) => {
    const resources = { web, other: { agent: dummy, prefers: "n1" } };
    const { cluster, watch, record, incidents } = await witnessedCluster(t, { nodes, resources });
    cluster.isolate("n2");
    await watch(15_000);
    assert.equal(cluster.isOn("n2"), false);
    cluster.heal();
    cluster.boot("n2");
    await watch(15_000);

    assert.deepEqual(incidents("n2").map(summaryOf), ["node-lost: recovered web"]);
    assert.deepEqual(outagesOf(record("n2"), "other"), []);
    assert.deepEqual(record("n2"), record("n1"));
  });
}

test("the loss of a replica is an incident without an outage, and outlives its coordinator", options, async (t) => {
  const resources = { db: { agent: database, promotable: true, prefers: "n2" } };
  const { cluster, crash, watch, record, incidents } = await witnessedCluster(t, { resources });
  crash("db", "n2");
  const seen = await watch(20_000, "db");
  assertContains(outagesOf(record("n3"), "db")[0], seen);
  const [first] = incidents("n3");

  const replica = cluster.roles("db")["n1"] === "promoted" ? "n3" : "n1";
  cluster.freeze(replica);
  await watch(15_000, "db");
  assert.deepEqual(incidents("n2").map(summaryOf), ["operation-failed: recovered db", "node-lost: unaffected"]);
  assert.deepEqual(incidents("n2")[0], first);
});

test("lost quorum blocks the recovery, and the loss of all nodes is an incident", options, async (t) => {
  const resources = { web, own: { agent: dummy, prefers: "n1" } };
  const { cluster, watch, record, incidents } = await witnessedCluster(t, { resources });
  for (const node of ["n2", "n3"]) cluster.kill(node);
  await watch(10_000);
  assert.deepEqual(incidents("n1").map(summaryOf), ["node-lost+quorum-lost+node-lost: blocked own,web"]);
  for (const node of ["n2", "n3"]) cluster.boot(node);
  await watch(30_000);
  assert.deepEqual(
    incidents("n1").map(({ outcome }) => outcome),
    ["recovered"],
  );

  for (const node of cluster.nodes) cluster.kill(node);
  const seen = await watch(10_000);
  for (const node of cluster.nodes) cluster.boot(node);
  seen.push(...(await watch(20_000)));
  assertContains(outagesOf(record("n3")).at(-1), seen, Number.POSITIVE_INFINITY);
  const [, all, ...more] = incidents("n3");
  assert.deepEqual(
    [all?.faults[0]?.kind, all?.affected, all?.downtime.kind, more],
    ["node-restarted", 2, "at-least", []],
  );
});

test(
  "the nodes that form the cluster find an unseen loss once, and none finds a loss that was seen",
  options,
  async (t) => {
    const { cluster, watch, unseenLosses } = await witnessedCluster(t, { resources: { web } });
    // Powers `nodes` off for `offMs`, and boots those in `booted`. Returns the unseen losses that are then found, as
    // "finder: lost node".
    const lossesAfterReboot = async (nodes: readonly string[], offMs: number, booted = nodes): Promise<string[]> => {
      for (const node of nodes) cluster.kill(node);
      await watch(offMs);
      for (const node of booted) cluster.boot(node);
      await watch(15_000);
      return unseenLosses().sort();
    };
    const bootPair = ["n1", "n2"];
    const onBoth = ["n1: n2", "n2: n2"];

    assert.deepEqual(await lossesAfterReboot(cluster.nodes, 5_000, bootPair), onBoth);
    assert.deepEqual(unseenLosses(), []);
    assert.deepEqual(await lossesAfterReboot(["n3"], 5_000), [], "an old loss");
    assert.deepEqual(await lossesAfterReboot(["n2"], 5_000), [], "a loss that was seen");
    assert.deepEqual(await lossesAfterReboot(["n2"], 100), [], "a reboot before the loss was noticed");

    assert.deepEqual(await lossesAfterReboot(cluster.nodes, 5_000, ["n2"]), [], "without quorum");
    assert.deepEqual(await lossesAfterReboot(["n2"], 5_000, bootPair), onBoth, "after a second power cut");
  },
);

test(
  "a failed start makes the rest of a move unplanned, until an operator gives the service up",
  options,
  async (t) => {
    const { cluster, watch, record, incidents } = await witnessedCluster(t, { nodes: 2, resources: { web } });
    cluster.fail("web", "start");
    await cluster.standby("n2");
    // This ends before the first retry.
    await watch(6_000);
    assert.deepEqual(incidents("n1").map(summaryOf), ["operation-failed: down web"]);

    await cluster.stop("web");
    await watch(2_000);
    const kinds = outagesOf(record("n1")).map(({ incident, end }) => `${incident ? "unplanned" : "planned"} ${end}`);
    assert.deepEqual(kinds, ["planned continued", "unplanned disabled", "planned undefined"]);
    assert.deepEqual(incidents("n1").map(summaryOf), ["operation-failed: disabled web"]);
  },
);

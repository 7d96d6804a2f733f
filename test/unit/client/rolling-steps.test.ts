// The steps of a rolling restart, on real node machines and virtual time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkRestart } from "../../../runtime/client/resources/restart-check.ts";
import { nextStep, obstacleOf, prepareStep, subjectOf } from "../../../runtime/client/resources/rolling-steps.ts";
import { Snapshot, snapshotOf } from "../../../runtime/client/wait/snapshot.ts";
import { maintenanceEdits } from "../../../runtime/model/edits/cluster.ts";
import { clearEdits } from "../../../runtime/model/edits/move.ts";
import type { EditResult } from "../../../runtime/model/edits/plan.ts";
import { clusterStatus } from "../../../runtime/model/status.ts";
import { orThrow } from "../../../runtime/os/errors.ts";
import { FaultyCluster, SETTLE_MS } from "../cli/simulated-node.ts";

const service = (id: string) => `<primitive id="${id}" class="ocf" provider="systole" type="dummy"/>`;
const PROMOTABLE = `<clone id="dbs"><meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/></meta_attributes>${service("db")}</clone>`;
const SWITCHOVER = { kind: "switchover", node: "n1" } as const;

function commit(cluster: FaultyCluster, result: EditResult): void {
  const request = { id: `${cluster.nowMs}`, who: "test", why: "test", edits: orThrow(result).edits };
  assert.equal(cluster.change(request).outcome, "done");
}

/** A promotable clone on two nodes. n1 is promoted, and n2 has the promotion score `replicaScore` (null: none). */
function pair(replicaScore: string | null, constraints = "", others = "") {
  const cluster = new FaultyCluster(PROMOTABLE + others, constraints);
  cluster.input(1, { type: "attribute", name: "master-db", value: "1000" });
  cluster.input(2, { type: "attribute", name: "master-db", value: replicaScore });
  cluster.run(SETTLE_MS);
  const now = snapshotOf(cluster.cib);
  return { cluster, now, subject: subjectOf(now, "db") };
}

function plannedPrimary(now: Snapshot): string | undefined {
  return now.planned("db").placements.find(({ role }) => role === "Promoted")?.node;
}

test("a cloned group restarts node by node, and the next step waits for the last", () => {
  const cluster = new FaultyCluster(
    `<clone id="sites"><group id="site">${service("a")}${service("b")}</group></clone>`,
  );
  const now = snapshotOf(cluster.cib);
  const subject = subjectOf(now, "sites");
  assert.deepEqual(nextStep(now, subject, ["n1"]), { kind: "restart", node: "n2" });
  assert.equal(nextStep(now, subject, ["n1", "n2"]), undefined);

  const { after } = prepareStep(now, subject, { kind: "restart", node: "n2" });
  const stops = ["a", "b"].flatMap((id) => after.planned(id).actions.filter(({ operation }) => operation === "stop"));
  assert.deepEqual(
    stops.map(({ node }) => node),
    ["n2", "n2"],
  );
  assert.equal(obstacleOf(now, subject, []), undefined);
  assert.equal(obstacleOf(after, subject, [])?.isFinal, false);
});

test("what is no clone, or has one instance, is refused", () => {
  const ban = `<rsc_location id="l" rsc="webs" node="n2" score="-INFINITY"/>`;
  const now = snapshotOf(new FaultyCluster(`${service("mail")}<clone id="webs">${service("web")}</clone>`, ban).cib);
  assert.throws(() => subjectOf(now, "mail"), { code: "no-clone" });
  assert.throws(() => subjectOf(now, "web"), { code: "stopped" });
});

test("a switchover overrides neither the agent's scores nor an operator's move", () => {
  const pin = `<rsc_location id="cli-prefer-dbs" rsc="dbs" role="Promoted" node="n1" score="INFINITY"/>`;
  for (const { now, subject } of [pair(null), pair("-1"), pair("-INFINITY"), pair("100", pin)])
    assert.throws(() => prepareStep(now, subject, SWITCHOVER), { code: "not-promotable" });
});

test("a refused switchover advises to clear a move only if there is one", () => {
  const pin = `<rsc_location id="cli-prefer-dbs" rsc="dbs" role="Promoted" node="n1" score="INFINITY"/>`;
  const [pinned, unable] = [pair("100", pin), pair("-INFINITY")];

  assert.throws(() => prepareStep(pinned.now, pinned.subject, SWITCHOVER), /systole resource clear dbs/);
  assert.throws(() => prepareStep(unable.now, unable.subject, SWITCHOVER), /^(?!.*resource clear).*resource why db/);
});

test("a refused switchover names the link of a virtual IP only if that is the obstacle", () => {
  const address = `<primitive id="ip" class="ocf" provider="systole" type="dummy"><meta_attributes id="im"><nvpair id="f" name="follow-carrier" value="true"/></meta_attributes></primitive>`;
  const colocation = `<rsc_colocation id="c" rsc="ip" with-rsc="dbs" with-rsc-role="Promoted" score="INFINITY"/>`;
  const switchover = (score: string, carrier: string | null) => () => {
    const { cluster, subject } = pair(score, colocation, address);
    cluster.input(2, { type: "attribute", name: "systole-carrier-ip", value: carrier });
    cluster.run(SETTLE_MS);
    return prepareStep(snapshotOf(cluster.cib), subject, SWITCHOVER).step.target;
  };

  assert.equal(switchover("100", null)(), "n2");
  assert.throws(switchover("100", "unsteady"), { code: "not-promotable", message: /lost its carrier on n2/ });
  assert.throws(switchover("100", "down"), { code: "not-promotable", message: /no carrier on n2/ });
  assert.throws(switchover("-INFINITY", "unsteady"), { code: "not-promotable", message: /resource why db/ });
});

test("the constraint of a switchover whose command has died bans no node, shows in the status, and ends", () => {
  const { cluster, now, subject } = pair("100");
  const { step, edit } = prepareStep(now, subject, SWITCHOVER);
  assert.equal(step.target, "n2");
  commit(cluster, edit);
  cluster.run(SETTLE_MS);

  const left = snapshotOf(cluster.cib);
  const later = new Snapshot(cluster.cib, clusterStatus(cluster.cib, undefined, { epochMs: Date.now() + 11 * 60_000 }));
  assert.deepEqual([plannedPrimary(left), left.status.leftBehind.length], ["n2", 1]);
  assert.deepEqual([plannedPrimary(later), later.status.leftBehind.length], ["n1", 0]);
  assert.equal(orThrow(clearEdits(cluster.cib, "dbs")).edits.length, 1);

  cluster.input(2, { type: "attribute", name: "master-db", value: null });
  cluster.run(SETTLE_MS);
  assert.equal(plannedPrimary(snapshotOf(cluster.cib)), "n1");
});

test("maintenance of a node refuses the restart of its instance, but not of another", async () => {
  const cluster = new FaultyCluster(`<clone id="webs">${service("web")}</clone>`);
  commit(cluster, maintenanceEdits(cluster.cib, true, "n1"));
  cluster.run(SETTLE_MS);

  const now = snapshotOf(cluster.cib);
  const check = (node: string) => {
    const { after } = prepareStep(now, subjectOf(now, "web"), { kind: "restart", node });
    return checkRestart(undefined, ["web"], false, node)(now.cib, after.cib);
  };
  await check("n2");
  await assert.rejects(check("n1"), { code: "unmanaged" });
});

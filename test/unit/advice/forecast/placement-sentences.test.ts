// What `with unpromoted`, `last-resort-on` and a change freeze do in a simulated cluster with the default stickiness.

import assert from "node:assert/strict";
import { test } from "node:test";
import { predict } from "../../../../runtime/advice/forecast/predict.ts";
import { newlyUnusableNodes } from "../../../../runtime/client/change/unusable-nodes.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { childNamed, type Element } from "../../../../runtime/kernel/cib/element.ts";
import { configurationOf } from "../../../../runtime/model/as-code/build.ts";
import { describeConfiguration } from "../../../../runtime/model/as-code/describe.ts";
import { constraintsOf } from "../../../../runtime/model/cib/sections.ts";
import { constraintText } from "../../../../runtime/model/constraint-text.ts";
import { onlineEdits, standbyEdits } from "../../../../runtime/model/edits/cluster.ts";
import { conditionalDefaultEdits, conditionalDefaults } from "../../../../runtime/model/edits/conditional-defaults.ts";
import { removeConstraint } from "../../../../runtime/model/edits/constraint.ts";
import { addConstraint } from "../../../../runtime/model/edits/constraint-add.ts";
import type { EditResult } from "../../../../runtime/model/edits/plan.ts";
import { carrierAttribute } from "../../../../runtime/model/records/carrier.ts";
import { runToCompletion } from "../../../../runtime/model/steps.ts";
import { orThrow } from "../../../../runtime/os/errors.ts";
import { type Cluster, EPOCH_MS } from "../../services/cluster.ts";
import { clone, lose, observedSnapshot, pairs, SETTLE_MS, service, setAttribute, settledCluster } from "./fixtures.ts";

const OPTIONS = { timeout: 120_000 };
const STICKY = `<rsc_defaults>${pairs("meta_attributes", "defaults", { "resource-stickiness": 1 })}</rsc_defaults>`;

const cibOf = (cluster: Cluster): Element => cluster.node(1).machine.cib;
const listed = (cluster: Cluster): string[] => constraintsOf(cibOf(cluster)).map(constraintText);

function change(cluster: Cluster, edit: (cib: Element) => EditResult): void {
  const { edits } = orThrow(edit(cibOf(cluster)));
  cluster.input(1, { type: "change", request: { id: `${cluster.nowMs}`, who: "test", why: "", edits } });
  cluster.run(SETTLE_MS);
}

function add(cluster: Cluster, ...sentences: readonly string[]): void {
  for (const sentence of sentences) change(cluster, (cib) => addConstraint(cib, [sentence]));
}

function setStandby(cluster: Cluster, node: string, isOn: boolean): void {
  change(cluster, (cib) => (isOn ? standbyEdits : onlineEdits)(cib, node));
}

function setScores(cluster: Cluster, ...scores: readonly string[]): void {
  for (const [at, score] of scores.entries()) setAttribute(cluster, at + 1, "master-db", score);
  cluster.run(SETTLE_MS);
}

/** The nodes of the primary, of `job` and of the address `read`, with "-" for none. */
function places(cluster: Cluster): string {
  const primary = cluster.nodes.find(({ up, services }) => up && services.get("db") === "promoted")?.name;
  return [primary, cluster.where("job")[0], cluster.where("read")[0]].map((node) => node ?? "-").join(" ");
}

/** db is promoted on n1. `job` runs only with a replica, and `read` with a replica or else with the primary. */
function database(count: number): Cluster {
  const followers = service("job") + service("read", { "follow-carrier": true });
  const address = service("address", { "follow-carrier": true });
  const cluster = settledCluster({
    count,
    resources: clone("db", { promotable: true }) + followers + address,
    sections: STICKY,
  });
  setScores(cluster, ...["1000", "100", "100"].slice(0, count));
  add(cluster, "job with unpromoted db", "read with unpromoted db or promoted");
  return cluster;
}

test("a job and an address follow the fit replica, and only the address falls back", OPTIONS, () => {
  const cluster = database(2);
  assert.equal(places(cluster), "n1 n2 n2");
  setScores(cluster, "1000", "-INFINITY");
  assert.equal(places(cluster), "n1 - n1");
  setScores(cluster, "1000", "100");
  assert.equal(places(cluster), "n1 n2 n2");
  setStandby(cluster, "n2", true);
  assert.equal(places(cluster), "n1 - n1");
  setStandby(cluster, "n2", false);
  assert.equal(places(cluster), "n1 n2 n2");
  setScores(cluster, "100", "1000");
  assert.equal(places(cluster), "n2 n1 n1");
  lose(cluster, 2);
  assert.equal(places(cluster), "n1 - n1");
});

test("what runs on a replica has no say in the promotion", OPTIONS, () => {
  const cluster = database(2);
  add(cluster, "job prefers n2 INFINITY", "read prefers n2 INFINITY");
  assert.equal(places(cluster), "n1 n2 n2");
});

test("a job that can run on one replica only does not keep the primary on a node without a link", OPTIONS, () => {
  const cluster = database(2);
  add(cluster, "address with promoted db", "job never-on n1");
  for (const id of ["address", "read"]) setAttribute(cluster, 1, carrierAttribute(id), "down");
  cluster.run(SETTLE_MS);
  assert.equal(places(cluster), "n2 - n2");
});

test("a job without another replica does not count against the cluster", OPTIONS, () => {
  for (const [count, expected] of [
    [2, ["job"]],
    [3, []],
  ] as const) {
    const { verdict, pinned } = runToCompletion(predict(observedSnapshot(database(count))));
    assert.deepEqual([verdict, pinned], ["survives", expected]);
  }
});

test("nor does it when the other replica is in standby, or unfit", OPTIONS, () => {
  const impairments = [
    (cluster: Cluster) => setStandby(cluster, "n3", true),
    (cluster: Cluster) => setScores(cluster, "1000", "100", "-INFINITY"),
  ];
  for (const impair of impairments) {
    const cluster = database(3);
    impair(cluster);
    assert.equal(runToCompletion(predict(observedSnapshot(cluster))).verdict, "survives");
  }
});

test("a file takes the sentences, and an export gives the constraints that they stand for", OPTIONS, () => {
  const cluster = database(2);
  const cib = cibOf(cluster);
  const agents = () => ({ timeouts: {} });
  const document = describeConfiguration(cib, agents);
  assert.deepEqual(document.constraints, listed(cluster));

  const constraints = ["job with unpromoted db", "read with unpromoted db or promoted"];
  const { configuration } = configurationOf({ ...document, constraints }, cib, agents);
  assert.deepEqual(childNamed(configuration, "constraints")?.children, constraintsOf(cib));
});

test("a sentence removes the constraints that it has added, and adds them only once", OPTIONS, () => {
  const cluster = database(2);
  assert.deepEqual(orThrow(addConstraint(cibOf(cluster), ["read with unpromoted db or promoted"])).edits, []);
  assert.ok("refused" in removeConstraint(cibOf(cluster), "read with unpromoted db"));

  change(cluster, (cib) => removeConstraint(cib, "read with unpromoted db or promoted"));
  assert.deepEqual(listed(cluster), [
    "job with unpromoted db-clone influence=false",
    "job never-on nodes where not_defined master-db or master-db lt 0",
  ]);
  assert.throws(() => add(cluster, "job with unpromoted read"), { code: "not-promotable" });
});

/** `web` is in a group that must run with `disk`. */
function site(count: number): Cluster {
  const resources = `${service("disk")}<group id="shop">${service("ip")}${service("web")}</group>`;
  const cluster = settledCluster({ count, resources, sections: STICKY });
  add(cluster, "shop with disk");
  return cluster;
}

for (const subject of ["disk", "shop", "web"]) {
  test(`a last resort of ${subject} is used only while no other node is left`, OPTIONS, () => {
    const cluster = site(3);
    add(cluster, `${subject} avoids n1 100`, `${subject} last-resort-on n1`, `${subject} last-resort-on n2`);
    assert.deepEqual(cluster.where("web"), ["n3"]);

    for (const node of ["n2", "n3"]) setStandby(cluster, node, true);
    assert.deepEqual(cluster.where("web"), ["n1"]);
    setStandby(cluster, "n3", false);
    assert.deepEqual(cluster.where("web"), ["n3"]);
  });
}

test("a change warns of the nodes that it leaves with a negative total", OPTIONS, async () => {
  const cluster = site(3);
  const warnings = async (sentence: string) => {
    const before = cibOf(cluster);
    const edited = applyEdits(before, orThrow(addConstraint(before, [sentence])).edits);
    assert.ok(edited.ok);
    return (await newlyUnusableNodes({ before, after: edited.cib })).map(({ code, subject }) => `${code} ${subject}`);
  };

  assert.deepEqual(await warnings("disk avoids n2 100"), ["node-unusable disk on n2"]);
  assert.deepEqual(await warnings("web avoids nodes where #uname eq n3"), ["node-unusable web on n3"]);
  assert.deepEqual(await warnings("disk never-on n2"), []);

  add(cluster, "disk avoids n3 5", "disk prefers nodes where #uname eq n2 100");
  assert.deepEqual(await warnings("disk avoids n2 100"), []);
  assert.deepEqual(await warnings("disk avoids n2 101"), ["node-unusable disk on n2"]);
});

test("a change freeze holds a move back until it ends", OPTIONS, () => {
  const cluster = site(2);
  const minute = new Date(EPOCH_MS + cluster.nowMs).getUTCMinutes();
  const freeze = { name: "resource-stickiness", value: "20000", when: `date-spec minutes=${minute}-${minute + 3}` };
  add(cluster, "disk prefers n1 100");
  change(cluster, (cib) => conditionalDefaultEdits(cib, "resources", freeze));
  assert.deepEqual(conditionalDefaults(cibOf(cluster), "resources"), [freeze]);

  setStandby(cluster, "n1", true);
  setStandby(cluster, "n1", false);
  assert.deepEqual(cluster.where("web"), ["n2"]);
  cluster.run(130_000);
  assert.deepEqual(cluster.where("web"), ["n1"]);

  const ofNodes = conditionalDefaultEdits(cibOf(cluster), "resources", { ...freeze, when: "site eq paris" });
  assert.equal("refused" in ofNodes && ofNodes.code, "rule");
  change(cluster, (cib) => conditionalDefaultEdits(cib, "resources", { ...freeze, value: undefined }));
  assert.deepEqual(conditionalDefaults(cibOf(cluster), "resources"), []);
});

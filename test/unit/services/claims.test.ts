// Tests that only a successful stop or a fence ends a claim, that a stop is tried again after a wait, and that a loop of
// fences ends.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { CONSTRAINTS } from "../../../runtime/model/cib/sections.ts";
import { maintenanceEdits } from "../../../runtime/model/edits/cluster.ts";
import { plan } from "../../../runtime/model/edits/plan.ts";
import { fenceSeries, isLoop } from "../../../runtime/model/records/fence-loops.ts";
import { type Parts, pairs, prefers, service } from "../options/configuration.ts";
import { Running } from "../options/running.ts";

const LONG_MS = 60_000;

class Site extends Running {
  /** From now on, these calls fail, each given as "VERB RESOURCE NODE". */
  break(...calls: string[]): this {
    this.onAgentCall = (node, { verb, resource }) =>
      calls.includes(`${verb} ${resource.id} ${node}`)
        ? { outcome: "error", code: "generic", reason: "broken" }
        : undefined;
    return this;
  }

  constrain(xml: string): this {
    return this.change(() => plan([{ edit: "put", parent: CONSTRAINTS, element: parseXml(xml) }], "")).pass(LONG_MS);
  }

  prefer(id: number, score: number): this {
    this.input(id, { type: "attribute", name: "master-db", value: `${score}` });
    return this.pass(LONG_MS);
  }

  /** Forms a view of the nodes that are up, after a boot of these. */
  regroup(...booted: number[]): this {
    for (const id of booted) this.boot(id);
    this.view(this.nodes.filter(({ up }) => up).map(({ id }) => id));
    return this.pass(LONG_MS);
  }

  get primaries(): string[] {
    return this.nodes.filter(({ services }) => services.get("db") === "promoted").map(({ name }) => name);
  }
}

const site = (parts: Parts) => new Site(parts).form();
const withStop = (xml: string, options: string) =>
  xml.replace("</operations>", `<op id="stop-${xml.length}" name="stop" interval="0" ${options}/></operations>`);
const promotable = (db: string) =>
  `<clone id="pair">${pairs("meta_attributes", "pair-meta", { promotable: "true" })}${db}</clone>`;

for (const [name, parts] of Object.entries({
  "on-fail=block": { resources: promotable(withStop(service("db"), 'on-fail="block"')) },
  "no fencing": { resources: promotable(service("db")), properties: { "stonith-enabled": "false" } },
})) {
  test(`${name}: a copy whose demotion and stop have failed gets no rival, until it is stopped`, () => {
    const cluster = site(parts).prefer(1, 100).break("demote db n1", "stop db n1").prefer(2, 200);
    assert.deepEqual([cluster.primaries, cluster.nodesOf("promote")], [["n1"], ["n1"]]);

    assert.deepEqual(cluster.break().stop(1).primaries, ["n2"]);
  });
}

test("a copy whose demotion has failed gets no rival while its stop waits for a blocked dependent", () => {
  const cluster = site({
    resources: promotable(service("db")) + withStop(service("app"), 'on-fail="block"'),
    constraints: `${prefers("app", "n1")}<rsc_order id="o" first="pair" then="app"/>`,
  }).prefer(1, 100);
  cluster
    .break("stop app n1", "demote db n1")
    .constrain(prefers("app", "n1", "-INFINITY"))
    .prefer(2, 200);
  assert.deepEqual(cluster.primaries, ["n1"]);
});

test("a copy whose probe has failed on a node in maintenance gets no rival", () => {
  const cluster = site({ resources: promotable(service("db")) })
    .prefer(1, 100)
    .prefer(2, 50);
  cluster.change((cib) => maintenanceEdits(cib, true, "n1")).break("monitor db n1");
  assert.deepEqual(cluster.cleanUp({ resource: "db", node: "n1" }).prefer(2, 200).primaries, ["n1"]);
});

test("on-fail=ignore of the primary's monitor does not excuse a failed demotion", () => {
  const db = service("db", {}, { role: "Promoted", "on-fail": "ignore" });
  const cluster = site({ resources: promotable(db) })
    .prefer(1, 100)
    .break("demote db n1");
  assert.deepEqual(cluster.prefer(2, 200).primaries, ["n2"]);
});

test("a blocked replica does not cost the primary its role", () => {
  const cluster = site({ resources: promotable(withStop(service("db"), 'on-fail="block"')) }).prefer(1, 100);
  cluster.break("stop db n3").constrain(prefers("pair", "n3", "-INFINITY"));
  assert.deepEqual([cluster.primaries, cluster.nodesOf("demote")], [["n1"], []]);
});

/** The stop of web has failed on n2, whose fence waits because n3 is down. */
function waiting(): Site {
  const cluster = site({ constraints: prefers("web", "n2") }).stop(3);
  cluster.break("stop web n2").constrain(prefers("web", "n2", "-INFINITY"));
  assert.deepEqual([cluster.where("web"), cluster.nodesOf("power-off")], [["n2"], []]);
  return cluster;
}

test("a fence that has waited is needless if the stop succeeds by then, also in later views", () => {
  const cluster = waiting().break().regroup(3);
  assert.notDeepEqual(cluster.where("web"), ["n2"]);

  cluster.stop(1).regroup(1);
  assert.deepEqual([cluster.where("web").length, cluster.nodesOf("power-off"), cluster.doubles], [1, [], []]);
});

test("a fence that has waited follows if the stop fails again", () => {
  const cluster = waiting().regroup(3).regroup();
  assert.deepEqual([cluster.where("web").length, cluster.nodesOf("power-off"), cluster.doubles], [1, ["n2"], []]);
});

test("the shutdown of the node tries the stop again", () => {
  assert.deepEqual(waiting().break().stop(2).nodesOf("power-off"), []);
});

test("a stop that has failed during the shutdown is not repeated", () => {
  const cluster = site({ constraints: prefers("web", "n2") });
  let stops = 0;
  cluster.onAgentCall = (_, { verb }) =>
    verb === "stop" && ++stops > 0 ? { outcome: "error", code: "generic", reason: "broken" } : undefined;
  cluster.input(2, { type: "shutdown" });
  assert.deepEqual([cluster.pass(LONG_MS).nodesOf("power-off"), stops], [["n2"], 1]);
});

/** Lets web fail on its node, which is fenced and boots again. */
function failAndReturn(cluster: Site, id: number): void {
  assert.deepEqual(cluster.where("web"), [`n${id}`]);
  cluster.offLagMs = 50;
  cluster.onAgentCall = (node, { verb }) =>
    node === `n${id}` && verb !== "start" ? { outcome: "state", state: "failed" } : undefined;
  cluster.run(10 * LONG_MS, () => !cluster.node(id).up);
  cluster.break().regroup().regroup(id);
}

// n1 is the coordinator.
for (const id of [1, 2]) {
  test(`after two fences of n${id} for one resource, it starts there only after a cleanup`, () => {
    const cluster = site({ constraints: prefers("web", `n${id}`) });
    failAndReturn(cluster, id);
    failAndReturn(cluster, id);
    assert.deepEqual(fenceSeries(cluster.cib).map(isLoop), [true]);
    assert.equal(cluster.where("web").length, 1);
    assert.notDeepEqual(cluster.where("web"), [`n${id}`]);

    cluster.cleanUp({ resource: "web", node: `n${id}` });
    assert.deepEqual([cluster.where("web"), fenceSeries(cluster.cib)], [[`n${id}`], []]);
  });
}

test("a successful stop between two fences resets their count", () => {
  const cluster = site({ constraints: prefers("web", "n2") });
  failAndReturn(cluster, 2);
  cluster.stop(2).regroup(2);
  failAndReturn(cluster, 2);
  assert.deepEqual([cluster.where("web"), fenceSeries(cluster.cib).map(isLoop)], [["n2"], [false]]);
});

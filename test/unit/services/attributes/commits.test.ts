// Requests for transient attributes on whole nodes: what is acknowledged is committed, whatever happens to the view.
//
// `Cluster` (../cluster.ts) runs whole nodes in virtual time, and the test supplies their views. `kill` cuts a node's
// power, whereas after `silence` its services keep running.

import assert from "node:assert/strict";
import { test } from "node:test";
import { transientAttribute } from "../../../../runtime/services/attributes/edits.ts";
import { ATTRIBUTE_TIMEOUT_MS, type AttributeRequest } from "../../../../runtime/services/attributes/requests.ts";
import { property } from "../../kernel/cluster.ts";
import { Cluster } from "../cluster.ts";

const CONFIGURATION = `<crm_config><cluster_property_set id="options"><nvpair id="f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
<nodes/><resources/><constraints/>`;

/** n1 is the coordinator. */
function running(): Cluster {
  const cluster = new Cluster(3, CONFIGURATION);
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(1000);
  return cluster;
}

let requests = 0;

/** Sets `score` of n2, and returns a reader of the outcome. */
function set(cluster: Cluster, from: number, value: string, more: Partial<AttributeRequest> = {}) {
  requests += 1;
  const id = `r${requests}`;
  const request = { id, request: "attribute", node: "n2", name: "score", value, dampeningMs: 0, who: "test" } as const;
  cluster.input(from, { type: "request", request: { ...request, ...more } });
  return () => {
    const answer = cluster.answers.get(id);
    return answer?.outcome === "refused" ? answer.code : answer?.outcome;
  };
}

const scoreOn = (cluster: Cluster, node: number) => transientAttribute(cluster.node(node).machine.cib, "2", "score");

/** n3 hangs, and a configuration change that waits for it holds up all later commits. */
function stall(cluster: Cluster): void {
  cluster.silence(3);
  cluster.input(1, { type: "change", request: { id: "slow", edits: [property("x", "1")], who: "test", why: "test" } });
  cluster.run(10);
}

test("a write is answered only after its commit, which a view change does not prevent", () => {
  const cluster = running();
  stall(cluster);
  const answers = [set(cluster, 1, "1", { name: "other" }), set(cluster, 1, "2")];
  cluster.run(100);
  assert.deepEqual(
    answers.map((answer) => answer()),
    [undefined, undefined],
  );

  cluster.view([1, 2]);
  cluster.run(100);
  assert.deepEqual([...answers.map((answer) => answer()), scoreOn(cluster, 2)], ["done", "done", "2"]);
});

test("a write outlives the coordinator", () => {
  const cluster = running();
  cluster.kill(1);
  const answer = set(cluster, 3, "7");
  cluster.run(100);
  cluster.view([2, 3]);
  cluster.run(100);
  assert.deepEqual([answer(), scoreOn(cluster, 2), scoreOn(cluster, 3)], ["done", "7", "7"]);
});

test("a dampened write outlives the coordinator that has waited for it", () => {
  const cluster = running();
  const answer = set(cluster, 3, "7", { dampeningMs: 500 });
  cluster.run(100);
  assert.equal(answer(), "done");

  cluster.kill(1);
  cluster.view([2, 3]);
  cluster.run(1000);
  assert.equal(scoreOn(cluster, 3), "7");
});

test("a value that returns to the committed one is held until the one between is overwritten", () => {
  const cluster = running();
  const setOnN2 = (name: string, value: string) => cluster.input(2, { type: "attribute", name, value });
  setOnN2("score", "old");
  cluster.run(100);

  // n2 sees a commit that still has "old", and then one with "between". The coordinator dies before it sends the third.
  setOnN2("other", "1");
  setOnN2("score", "between");
  setOnN2("score", "old");
  let wasBetween = false;
  cluster.beforeEffect = (id, effect) => {
    const isThird = id === 1 && effect.type === "cib" && wasBetween;
    wasBetween ||= effect.type === "cib" && transientAttribute(effect.cib, "2", "score") === "between";
    if (isThird) cluster.kill(1);
    return isThird;
  };
  cluster.run(100);
  assert.equal(scoreOn(cluster, 2), "between");

  cluster.view([2, 3]);
  cluster.run(100);
  assert.equal(scoreOn(cluster, 2), "old");
});

test("concurrent increments from all nodes all count", () => {
  const cluster = running();
  const answers = [1, 2, 3, 1, 2, 3].map((from) => set(cluster, from, "1", { increment: 1 }));
  cluster.run(100);
  assert.deepEqual([new Set(answers.map((answer) => answer())), scoreOn(cluster, 1)], [new Set(["done"]), "6"]);
});

test("when the attribute's node is lost, a write goes to the coordinator, and an increment is not repeated", () => {
  const cluster = running();
  cluster.silence(2);
  const answers = [set(cluster, 3, "5"), set(cluster, 3, "1", { increment: 1 })];
  cluster.run(100);
  cluster.view([1, 3]);
  cluster.run(100);
  assert.deepEqual([...answers.map((answer) => answer()), scoreOn(cluster, 3)], ["done", "coordinator-changed", "5"]);
});

test("a request without an answer times out", () => {
  const cluster = running();
  cluster.silence(2);
  const answer = set(cluster, 3, "5");
  cluster.run(ATTRIBUTE_TIMEOUT_MS + 100);
  assert.equal(answer(), "timeout");
});

test("attributes whose names differ only outside ASCII do not replace each other", () => {
  const cluster = running();
  const names = ["master-база", "master-сайт"];
  for (const name of names) set(cluster, 2, name, { name });
  cluster.run(100);
  assert.deepEqual(
    names.map((name) => transientAttribute(cluster.node(1).machine.cib, "2", name)),
    names,
  );
});

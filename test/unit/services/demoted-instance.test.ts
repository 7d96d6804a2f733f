// After a switchover, the demoted instance is restarted like the others: on request or for new parameters, and not
// otherwise.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import { isRestartDue, restartEdits } from "../../../runtime/model/edits/restart.ts";
import { Cluster } from "./cluster.ts";

const OPTIONS = `<crm_config><cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes/>`;
const SIZE = [
  { name: "configuration" },
  { name: "resources" },
  { name: "clone", id: "c" },
  { name: "primitive", id: "db" },
  { name: "instance_attributes", id: "own" },
  { name: "nvpair", id: "own-size" },
];
const ALL = ["n1", "n2", "n3"];

function parameter(id: string, name: string): string {
  return `<instance_attributes id="${id}"><nvpair id="${id}-${name}" name="${name}" value="1"/></instance_attributes>`;
}

/** n1 was promoted, and now n2 is. `special`: the operations that have a parameter of their own. */
function switchedOver(special: readonly string[] = []): Cluster {
  const operations = special.map(
    (name) => `<op id="${name}" name="${name}" interval="0">${parameter(`of-${name}`, name)}</op>`,
  );
  const db = `<primitive id="db" class="ocf" provider="systole" type="stateful">${parameter("own", "size")}<operations>${operations.join("")}</operations></primitive>`;
  const clone = `<clone id="c"><meta_attributes id="m"><nvpair id="m1" name="promotable" value="true"/></meta_attributes>${db}</clone>`;
  const cluster = new Cluster(3, `${OPTIONS}<resources>${clone}</resources><constraints/>`);
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(3000);
  for (const id of [1, 2]) {
    cluster.input(id, { type: "attribute", name: "master-db", value: `${id * 100}` });
    cluster.run(3000);
    assert.equal(cluster.node(id).services.get("db"), "promoted");
  }
  return cluster;
}

function nodesOf(cluster: Cluster, verb: "start" | "stop", sinceMs: number): string[] {
  const actions = cluster.actions.filter(({ action, atMs }) => action === verb && atMs >= sinceMs);
  return actions.map(({ node }) => node).sort();
}

function assertRestartsEachOnce(cluster: Cluster, edits: readonly CibEdit[]): void {
  const sinceMs = cluster.nowMs;
  cluster.input(1, { type: "change", request: { id: "change", who: "test", why: "test", edits } });
  cluster.run(30_000);
  assert.deepEqual(nodesOf(cluster, "stop", sinceMs), ALL);
  assert.deepEqual(nodesOf(cluster, "start", sinceMs), ALL);
}

test("a requested restart includes the demoted instance", () => {
  const cluster = switchedOver();
  const planned = restartEdits(cluster.node(1).machine.cib, "c", "now");
  assert.ok("edits" in planned);
  assertRestartsEachOnce(cluster, planned.edits);
  assert.equal(isRestartDue(cluster.node(1).machine.cib, new Set(["db"])), false);
});

test("a parameter change reaches the demoted instance", () => {
  assertRestartsEachOnce(switchedOver(), [{ edit: "set", path: SIZE, attributes: { value: "2" } }]);
});

for (const special of [[], ["start"], ["demote"]]) {
  test(`a switchover restarts nothing (operations with own parameters: ${special.join(", ") || "none"})`, () => {
    const cluster = switchedOver(special);
    cluster.run(30_000);
    assert.deepEqual(nodesOf(cluster, "stop", 0), []);
  });
}

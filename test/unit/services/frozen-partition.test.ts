// Tests that a partition without quorum, which starts nothing, does not stop a healthy service to make room or to move
// it.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views. `kill` cuts a node's
// power, whereas after `silence` its services keep running.

import assert from "node:assert/strict";
import { test } from "node:test";
import { md5Hex } from "../../../runtime/os/md5.ts";
import { schedule } from "../../../runtime/services/scheduler/schedule.ts";
import { Cluster } from "./cluster.ts";

const MONITOR = (id: string) => `<operations><op id="${id}-m" name="monitor" interval="1s"/></operations>`;
const primitive = (id: string) => `<primitive id="${id}" class="systole" type="dummy">${MONITOR(id)}</primitive>`;
const prefers = (id: string, node: string, score: number) =>
  `<rsc_location id="${id}-${node}" rsc="${id}" node="${node}" score="${score}"/>`;

/** `db` runs on n1 and `web` on n4. Then n4 and n5 are cut off from the others. */
function minority(policy: string, constraints: string, more = ""): Cluster {
  const cluster = new Cluster(
    5,
    `<crm_config><cluster_property_set id="o"><nvpair id="o-q" name="no-quorum-policy" value="${policy}"/></cluster_property_set><cluster_property_set id="systole-cluster"/></crm_config><nodes/>
     <resources><primitive id="power" class="stonith" type="systole:dummy"/>${primitive("base")}${primitive("db")}${primitive("web")}${more}</resources>
     <constraints>${prefers("power", "n5", 10)}${prefers("base", "n4", 10)}${prefers("db", "n1", 1000)}${prefers("web", "n4", 10)}${constraints}</constraints>`,
  );
  cluster.start(1, 2, 3, 4, 5);
  cluster.view([1, 2, 3, 4, 5]);
  cluster.run(5000);
  assert.equal(cluster.node(4).services.get("web"), "running");

  for (const id of [1, 2, 3]) cluster.silence(id);
  cluster.view([4, 5]);
  cluster.run(10_000);
  return cluster;
}

/** If db could start on n4, web would have to make room for it. */
const DISPLACES = `${prefers("db", "n4", 500)}<rsc_colocation id="apart" rsc="web" with-rsc="db" score="-INFINITY"/>`;
/** If db could start on n5, web would follow it there. */
const ATTRACTS = `${prefers("db", "n5", 500)}<rsc_location id="not-n1" rsc="web" node="n1" score="-INFINITY"/><rsc_colocation id="near" rsc="web" with-rsc="db" score="100"/>`;

for (const policy of ["freeze", "ignore"]) {
  test(`no-quorum-policy=${policy}: a service neither yields to nor follows one that cannot start`, () => {
    for (const constraints of [DISPLACES, ATTRACTS]) {
      const cluster = minority(policy, constraints);
      assert.equal(cluster.whenDone({ action: "stop", resource: "web" }), undefined);
      assert.equal(cluster.node(4).services.get("web"), "running");
    }
  });

  test(`no-quorum-policy=${policy}: a failed service is stopped, and starts again with quorum`, () => {
    const cluster = minority(policy, "");
    cluster.node(4).services.set("web", "failed");
    cluster.run(10_000);
    assert.notEqual(cluster.whenDone({ action: "stop", resource: "web" }), undefined);
    assert.equal(cluster.whenDone({ action: "start", resource: "web" }, 5000), undefined);
    assert.equal(cluster.node(4).machine.transition, undefined, "no plan waits for a start");

    cluster.kill(3);
    cluster.boot(3);
    cluster.view([3, 4, 5]);
    cluster.run(20_000);
    assert.equal(cluster.node(4).services.get("web"), "running");
  });

  test(`no-quorum-policy=${policy}: a cleanup stops no dependent`, () => {
    const colocation = `<rsc_colocation id="with" rsc="web" with-rsc="base" score="INFINITY"/>`;
    const cluster = minority(policy, colocation);
    cluster.input(4, { type: "request", request: { id: "r", request: "cleanup", resource: "base", who: "test" } });
    cluster.run(10_000);
    assert.equal(cluster.answers.get("r")?.outcome, "done");
    assert.equal(cluster.whenDone({ action: "stop", resource: "web" }), undefined);
  });

  test(`no-quorum-policy=${policy}: a node that shuts down stops its services`, () => {
    const cluster = minority(policy, "");
    cluster.input(4, { type: "shutdown" });
    cluster.run(10_000);
    assert.equal(cluster.node(4).exit?.code, 0);
    assert.notEqual(cluster.whenDone({ action: "stop", resource: "web" }), undefined);
  });
}

test("no-quorum-policy=demote: a failed unpromoted copy is stopped, and no plan waits for its start", () => {
  const meta = '<meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/></meta_attributes>';
  const cluster = minority("demote", "", `<clone id="copies">${meta}${primitive("copy")}</clone>`);
  assert.equal(cluster.node(4).services.get("copy"), "running");

  const failedMs = cluster.nowMs;
  cluster.node(4).services.set("copy", "failed");
  cluster.run(10_000);
  assert.notEqual(cluster.whenDone({ action: "stop", resource: "copy" }, failedMs), undefined);
  assert.equal(cluster.node(4).machine.transition, undefined);
  assert.equal(cluster.node(5).services.get("copy"), "running");

  const { summary } = schedule(cluster.node(4).machine.cib, { nowEpochSeconds: 0, md5Hex });
  assert.deepEqual(
    summary.filter(({ verb, blocked }) => verb === "Start" && !blocked),
    [],
  );
});

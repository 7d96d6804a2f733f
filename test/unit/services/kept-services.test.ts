// Services that a node leaves running are probed when it returns, although probes are disabled.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views. `kill` cuts a node's
// power, whereas after `silence` its services keep running. `doubles` lists each start of web while it ran on another
// node.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeId } from "../../../runtime/kernel/membership/view.ts";
import { moveEdits } from "../../../runtime/model/edits/move.ts";
import { KEPT_SERVICES, nodeRecord } from "../../../runtime/model/records/node-records.ts";
import { md5Hex } from "../../../runtime/os/md5.ts";
import { smallestChange } from "../../../runtime/services/scheduler/explain/remedies/smallest-change.ts";
import { schedule } from "../../../runtime/services/scheduler/schedule.ts";
import { Cluster } from "./cluster.ts";

const ALL: readonly NodeId[] = [1, 2, 3];
const NO_PROBES = `<nvpair id="o-p" name="enable-startup-probes" value="false"/>`;

/**
 * Starts a cluster in which web runs on n3, and would start on n1 if it counted as stopped. `probes` collects every
 * later probe, as "resource on node".
 */
function started(options: string, discovery = "always"): { cluster: Cluster; probes: string[] } {
  const dummy = (id: string) => `<primitive id="${id}" class="ocf" provider="systole" type="dummy"/>`;
  const cluster = new Cluster(
    3,
    `<crm_config><cluster_property_set id="options">${options}</cluster_property_set></crm_config><nodes/>
     <resources><primitive id="power" class="stonith" type="systole:dummy"/><group id="g">${dummy("web")}</group>${dummy("other")}</resources>
     <constraints><rsc_location id="first" rsc="g" node="n3" score="50"/><rsc_location id="then" rsc="g" node="n1" score="20"/>
       <rsc_location id="d" rsc="g" node="n3" score="0" resource-discovery="${discovery}"/><rsc_location id="o" rsc="other" node="n1" score="50"/></constraints>
     <rsc_defaults><meta_attributes id="m"><nvpair id="m-s" name="resource-stickiness" value="100"/></meta_attributes></rsc_defaults>`,
  );
  cluster.start(...ALL);
  cluster.view(ALL);
  cluster.run(3000);
  const path = [{ name: "configuration" }, { name: "constraints" }, { name: "rsc_location", id: "first" }];
  cluster.input(1, { type: "change", request: { id: "c", who: "test", why: "", edits: [{ edit: "delete", path }] } });
  cluster.run(1000);
  assert.deepEqual(cluster.where("web"), ["n3"]);
  const probes: string[] = [];
  cluster.onAgentCall = (node, { verb, resource }) => {
    if (verb === "monitor") probes.push(`${resource.id} on ${node}`);
    return undefined;
  };
  return { cluster, probes };
}

/** Does what `systole stop --keep-services` does. */
function stopKeepingServices(cluster: Cluster, id: NodeId): void {
  cluster.input(id, { type: "attribute", name: "maintenance", value: "true" });
  cluster.input(id, { type: "shutdown" });
  cluster.run(5000, () => cluster.node(id).exit !== undefined);
  assert.equal(cluster.node(id).exit?.code, 0);
  cluster.view(
    ALL.filter((other) => other !== id),
    "left",
  );
  cluster.run(1000);
}

/** Starts these nodes, and asserts that web has stayed on n3 and that the record of the kept services is gone. */
function returns(cluster: Cluster, ...ids: NodeId[]): void {
  cluster.start(...ids);
  cluster.view(ALL);
  cluster.run(30_000);
  assert.deepEqual([cluster.doubles, cluster.where("web")], [[], ["n3"]]);
  assert.equal(nodeRecord(cluster.node(1).machine.cib, "3", KEPT_SERVICES), undefined);
}

test("with enable-startup-probes=false, the kept service is probed on its node, and nothing else is", () => {
  const { cluster, probes } = started(NO_PROBES);
  stopKeepingServices(cluster, 3);
  returns(cluster, 3);
  assert.deepEqual(probes, ["web on n3"]);
});

test("the same after all other nodes have restarted and the status is lost", () => {
  const { cluster } = started(NO_PROBES);
  stopKeepingServices(cluster, 3);
  for (const id of [1, 2]) cluster.kill(id);
  returns(cluster, ...ALL);
});

test("resource-discovery=never does not hide a kept service", () => {
  const { cluster } = started("", "never");
  stopKeepingServices(cluster, 3);
  returns(cluster, 3);
});

test("the last node to stop in maintenance has no quorum, and its services are probed too", () => {
  const { cluster } = started(NO_PROBES);
  const set = [{ name: "configuration" }, { name: "crm_config" }, { name: "cluster_property_set", id: "options" }];
  const maintenance = (value: string) => {
    const path = [...set, { name: "nvpair", id: "o-m" }];
    const edits = [{ edit: "set", path, attributes: { name: "maintenance-mode", value } }] as const;
    cluster.input(1, { type: "change", request: { id: value, who: "test", why: "", edits } });
    cluster.run(5000);
  };
  maintenance("true");
  for (const id of ALL) cluster.silence(id);
  cluster.start(...ALL);
  cluster.view(ALL);
  cluster.run(1000);
  maintenance("false");
  assert.deepEqual([cluster.doubles, cluster.where("web")], [[], ["n3"]]);
});

test("where all probes run anyway, no services are listed", () => {
  const { cluster } = started("");
  stopKeepingServices(cluster, 3);
  assert.equal(nodeRecord(cluster.node(1).machine.cib, "3", KEPT_SERVICES), undefined);
});

test("without quorum nothing can be listed, so the maintenance of a node is refused", () => {
  const { cluster } = started(`${NO_PROBES}<nvpair id="o-q" name="no-quorum-policy" value="freeze"/>`);
  cluster.view([3]);
  cluster.run(1000);
  const about = { id: "r", who: "test", node: "n3", name: "maintenance", value: "true", dampeningMs: 0 };
  cluster.input(3, { type: "request", request: { request: "attribute", ...about } });
  cluster.run(1000);
  const answer = cluster.answers.get("r");
  assert.equal(answer?.outcome === "refused" && answer.code, "no-quorum");
});

for (const value of [null, "false"]) {
  test(`the maintenance of a node that has left services running cannot become ${value}`, () => {
    const { cluster } = started("");
    stopKeepingServices(cluster, 3);

    const about = { id: "r", who: "test", node: "n3", name: "maintenance", value, dampeningMs: 0 };
    cluster.input(2, { type: "request", request: { request: "attribute", ...about } });
    cluster.run(10_000);

    const answer = cluster.answers.get("r");
    assert.equal(answer?.outcome === "refused" && answer.code, "protected");
    assert.deepEqual(cluster.where("web"), ["n3"]);
    returns(cluster, 3);
  });
}

test("the advice for a node that has left services running is to start it", () => {
  const { cluster } = started("");
  stopKeepingServices(cluster, 3);
  const { cib } = cluster.node(1).machine;

  const { change } = smallestChange({
    cib,
    resource: "other",
    node: "n3",
    goal: "runs",
    schedule: (input, options) => schedule(input, { nowEpochSeconds: 0, md5Hex, ...options }),
  });
  const advice = JSON.stringify(change?.parts.map(({ text }) => text));
  assert.match(advice, /start Systole on n3/);
  assert.doesNotMatch(advice, /maintenance/);

  assert.match(JSON.stringify(moveEdits(cib, "other", { to: "n3" })), /n3 is offline/);
});

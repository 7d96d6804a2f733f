// Tests that a member of an earlier release gets neither a reference to a secret of the cluster nor a remote node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import { FEATURE_LEVEL } from "../../../runtime/kernel/release.ts";
import { RESOURCES } from "../../../runtime/model/cib/sections.ts";
import { canReceive, tooNewForMembers } from "../../../runtime/services/older-members.ts";
import type { Operation } from "../../../runtime/services/operation.ts";
import { Cluster } from "./cluster.ts";

const SETTLE_MS = 3_000;
const OLDER = 5;

/** `db` may run only on n2. */
function running(featureLevel: number): Cluster {
  const cluster = new Cluster(
    2,
    `<crm_config><cluster_property_set id="o"><nvpair id="s" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes/>
     <resources><primitive id="db" class="ocf" provider="systole" type="dummy"><instance_attributes id="set">
       <nvpair id="word" name="password" value="secret:cluster:word"/></instance_attributes></primitive></resources>
     <constraints><rsc_location id="l" rsc="db" node="n1" score="-INFINITY"/></constraints>`,
  );
  cluster.featureLevel = featureLevel;
  cluster.start(1, 2);
  cluster.view([1, 2]);
  cluster.run(SETTLE_MS);
  return cluster;
}

test("an older node is not asked to start a service with a reference", () => {
  assert.deepEqual(running(FEATURE_LEVEL).where("db"), ["n2"]);

  const cluster = running(OLDER);
  assert.deepEqual(cluster.where("db"), []);
  assert.ok(cluster.whenEvent({ code: "node-too-old" }));
});

test("only a new reference is refused beside an older node", () => {
  const refusal = (featureLevel: number, value: string) => {
    const { cib, standing } = running(featureLevel).node(1).machine;
    const owner = [...RESOURCES, { name: "primitive", id: "db" }, { name: "instance_attributes", id: "set" }];
    const edit: CibEdit = {
      edit: "set",
      path: [...owner, { name: "nvpair", id: "b" }],
      attributes: { name: "b", value },
    };
    const edited = applyEdits(cib, [edit]);
    assert.ok(edited.ok);
    return tooNewForMembers({ previous: cib, next: edited.cib }, standing)?.code;
  };

  assert.equal(refusal(OLDER, "secret:cluster:other"), "node-too-old");
  assert.equal(refusal(OLDER, "plain"), undefined);
  assert.equal(refusal(FEATURE_LEVEL, "secret:cluster:other"), undefined);
});

const NEW_NODES = {
  "remote node": '<primitive id="far" class="ocf" provider="pacemaker" type="remote"/>',
  "guest node": `<primitive id="vm" class="ocf" provider="systole" type="dummy">
    <meta_attributes id="m"><nvpair id="g" name="remote-node" value="far"/></meta_attributes></primitive>`,
  bundle: '<bundle id="box"><podman image="x"/></bundle>',
};

/** What becomes of a client's change that adds this resource. */
function outcomeOf(featureLevel: number, xml: string): string | undefined {
  const cluster = running(featureLevel);
  const edits: CibEdit[] = [{ edit: "put", parent: RESOURCES, element: parseXml(xml) }];
  cluster.input(2, { type: "change", request: { id: "add", who: "test", why: "test", edits } });
  cluster.run(SETTLE_MS);

  const answer = cluster.answers.get("add");
  return answer?.outcome === "refused" ? answer.code : answer?.outcome;
}

for (const [title, xml] of Object.entries(NEW_NODES)) {
  test(`a new ${title} is refused beside an older node`, () => {
    const older = running(OLDER).node(1).machine;
    const edited = applyEdits(older.cib, [{ edit: "put", parent: RESOURCES, element: parseXml(xml) }]);
    assert.ok(edited.ok);

    assert.equal(outcomeOf(OLDER, xml), "node-too-old");
    assert.equal(outcomeOf(FEATURE_LEVEL, xml), "done");
    assert.equal(tooNewForMembers({ previous: edited.cib, next: edited.cib }, older.standing), undefined);
  });
}

test("an older node gets no operation of a connection, not even a probe", () => {
  const probe = (type: string): Operation => ({
    operationKey: "far_monitor_0",
    transitionKey: "1:1:7:run",
    action: "monitor",
    intervalMs: 0,
    timeoutMs: 1_000,
    startDelayMs: 0,
    resource: { id: "far", class: "ocf", provider: "pacemaker", type },
    parameters: {},
    meta: {},
  });

  assert.equal(canReceive(OLDER, probe("remote")), false);
  assert.equal(canReceive(OLDER, probe("Dummy")), true);
  assert.equal(canReceive(FEATURE_LEVEL, probe("remote")), true);
});

// Tests that a member of an earlier release never gives a service a reference to a secret of the cluster as its password.

import assert from "node:assert/strict";
import { test } from "node:test";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import { FEATURE_LEVEL } from "../../../runtime/kernel/release.ts";
import { RESOURCES } from "../../../runtime/model/cib/sections.ts";
import { secretsTooNew } from "../../../runtime/services/older-members.ts";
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
    return secretsTooNew({ previous: cib, next: edited.cib }, standing)?.code;
  };

  assert.equal(refusal(OLDER, "secret:cluster:other"), "node-too-old");
  assert.equal(refusal(OLDER, "plain"), undefined);
  assert.equal(refusal(FEATURE_LEVEL, "secret:cluster:other"), undefined);
});

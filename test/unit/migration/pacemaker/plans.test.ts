// How `migrate check` reports the differences between two plans.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { comparePlans } from "../../../../runtime/migration/pacemaker/check/plans.ts";

function graph(action: string) {
  return parseXml(`<transition_graph><synapse><action_set>${action}</action_set></synapse></transition_graph>`);
}

function start(attributes: string) {
  return graph(`<rsc_op id="1" operation="start" on_node="a"><primitive id="db"/><attributes ${attributes}/></rsc_op>`);
}

test("an operation of only one plan is named without its parameters", () => {
  const fencing = graph(`<crm_event id="1" operation="stonith" on_node="b"/>`);
  assert.deepEqual(comparePlans(fencing, start(`password="secret"`)), [
    { code: "only-pacemaker", text: "Only Pacemaker plans: stonith of b" },
    { code: "only-systole", text: "Only Systole plans: start db on a" },
  ]);
});

test("differing meta attributes are named", () => {
  assert.deepEqual(comparePlans(start(`CRM_meta_role="Started" CRM_meta_timeout="1"`), start(`CRM_meta_timeout="2"`)), [
    { code: "attributes", text: "Both plan start db on a, but differ in: role, timeout" },
  ]);
});

test("a parameter's value is never taken for a meta attribute", () => {
  assert.deepEqual(comparePlans(start(`env="x CRM_meta_secret=1"`), start(`env="x"`)), [
    { code: "attributes", text: "Both plan start db on a, but differ in: parameters" },
  ]);
});

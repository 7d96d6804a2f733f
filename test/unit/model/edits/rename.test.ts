// The references that a rename changes, and the resources that it refuses.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import type { Element } from "../../../../runtime/kernel/cib/element.ts";
import { renameResourceEdits } from "../../../../runtime/model/edits/rename.ts";
import { recordsIn } from "../../../../runtime/model/records/proofs.ts";
import { after } from "./applied.ts";

const DUMMY = 'class="ocf" provider="systole" type="dummy"';
const pair = (set: string, name: string, value: string) =>
  `<${set} id="set-${set}"><nvpair id="pair-${set}" name="${name}" value="${value}"/></${set}>`;
const property = (name: string, value = "1") => pair("cluster_property_set", name, value);

function cibOf({
  properties = "",
  node = "",
  resources = `<primitive id="old" ${DUMMY}/>`,
  constraints = "",
  more = "",
}): Element {
  return parseXml(`<cib epoch="1" num_updates="0" admin_epoch="0"><configuration><crm_config>${properties}</crm_config>
  <nodes><node id="1" uname="old">${node}</node></nodes><resources>${resources}<primitive id="old-2nd" ${DUMMY}/></resources>
  <constraints>${constraints}</constraints>${more}</configuration><status/></cib>`);
}

/**
 * The parts of a CIB for a resource with this id. A literal "old" names something else, such as the node, and must
 * stay.
 */
const CASES: Readonly<Record<string, (id: string) => Parameters<typeof cibOf>[0]>> = {
  "constraints, moves and scores": (id) => ({
    resources: `<primitive id="${id}" ${DUMMY}/>`,
    node: pair("instance_attributes", `master-${id}`, "5"),
    constraints: `<rsc_location id="cli-prefer-${id}" rsc="${id}" node="old" score="INFINITY"/>
      <rsc_location id="cli-ban-${id}-on-old" rsc="${id}"><rule id="cli-ban-${id}-on-old-rule" score="-INFINITY"><expression id="e" attribute="master-${id}" operation="defined"/></rule></rsc_location>
      <rsc_location id="cli-prefer-old-2nd" rsc="old-2nd" node="old" score="INFINITY"/>
      <rsc_colocation id="c" rsc="old-2nd" with-rsc="${id}" score="1"/><rsc_order id="o" first="${id}" then="old-2nd"/>
      <rsc_ticket id="t" ticket="old"><resource_set id="s"><resource_ref id="${id}"/><resource_ref id="old-2nd"/></resource_set></rsc_ticket>`,
  }),
  "tags and ACLs": (id) => ({
    resources: `<group id="${id}"><primitive id="member" ${DUMMY}/></group>`,
    more: `<tags><tag id="t"><obj_ref id="${id}"/></tag></tags><acls><acl_role id="r"><acl_permission id="p" kind="read" reference="${id}"/>
      <acl_permission id="q" kind="deny" xpath="//*[@id='${id}' or @rsc = '${id}' or @id='old-2nd' or @uname='old']"/></acl_role></acls>`,
  }),
  "fencing levels": (id) => ({
    resources: `<primitive id="${id}" class="stonith" type="fence_x"/><primitive id="older" class="stonith" type="fence_x"/>`,
    more: `<fencing-topology><fencing-level id="l" target="old" index="1" devices="older,${id}"/></fencing-topology>`,
  }),
  "the parts of a bundle": (id) => ({
    resources: `<bundle id="${id}"><podman image="x"/><network control-port="3121"/><primitive id="inner" ${DUMMY}/></bundle>`,
    constraints: `<rsc_location id="a" rsc="${id}-podman-0" node="old" score="1"/><rsc_location id="b" rsc="inner" node="${id}-0" score="1"/>`,
  }),
  "the container of a connection": (id) => ({
    resources: `<primitive id="${id}" ${DUMMY}/><primitive id="guest" class="ocf" provider="pacemaker" type="remote">${pair("meta_attributes", "container", id)}</primitive>`,
  }),
};

for (const [name, parts] of Object.entries(CASES)) {
  test(`a rename changes ${name}`, () => {
    const cib = cibOf(parts("old"));
    assert.deepEqual(after(cib, renameResourceEdits(cib, "old", "new")), cibOf(parts("new")));
  });
}

test("a parameter with the old id is left alone, with a warning", () => {
  const parts = (id: string) => ({
    resources: `<primitive id="${id}" ${DUMMY}>${pair("instance_attributes", "container", "old")}</primitive>`,
  });
  const result = renameResourceEdits(cibOf(parts("old")), "old", "new");
  assert.deepEqual(after(cibOf(parts("old")), result), cibOf(parts("new")));
  assert.equal("edits" in result && result.cautions?.length, 1);
});

test("a group keeps the results of its drills", () => {
  const result = { node: "old", epochMs: 1, basis: { definitions: 1, files: 2, coverage: 3 } };
  const record = JSON.stringify({ primitives: ["member"], results: [result] }).replaceAll('"', "&quot;");
  const cib = cibOf({
    properties: property("systole-proofs-old", record),
    resources: `<group id="old"><primitive id="member" ${DUMMY}/></group>`,
  });
  assert.deepEqual(
    recordsIn(after(cib, renameResourceEdits(cib, "old", "new"))).map(({ id }) => id),
    ["new"],
  );
});

const pattern = (text: string) => ({
  constraints: `<rsc_location id="l" rsc-pattern="${text}" node="old" score="1"/>`,
});

// Each row: the title, the parts of the CIB, the new id, and the code of the refusal.
for (const [name, parts, to, code] of [
  ["a taken id", {}, "old-2nd", "exists"],
  ["an invalid id", {}, "a b", "id"],
  ["a shared record", { properties: property("systole-record-old") }, "new", "protected"],
  ["a record under the new id", { properties: property("systole-record-new") }, "new", "protected"],
  ["the record of another", { properties: property("systole-record-old-2nd") }, "new", undefined],
  ["an agent's state", { node: pair("instance_attributes", "old-data-status", "LATEST") }, "new", "protected"],
  [
    "a remote node",
    { resources: '<primitive id="old" class="ocf" provider="pacemaker" type="remote"/>' },
    "new",
    "protected",
  ],
  [
    "a cibsecret",
    { resources: `<primitive id="old" ${DUMMY}>${pair("instance_attributes", "key", "lrm://")}</primitive>` },
    "new",
    "protected",
  ],
  [
    "directories of replicas",
    {
      resources:
        '<bundle id="old"><podman image="x"/><storage><storage-mapping id="m" source-dir-root="/srv" target-dir="/d"/></storage></bundle>',
    },
    "new",
    "protected",
  ],
  [
    "a fence of DRBD",
    { constraints: '<rsc_location id="drbd-fence-by-handler-r0-old" rsc="old" node="old" score="1"/>' },
    "new",
    "protected",
  ],
  ["a stopped cluster", { properties: '<cluster_property_set id="systole-cluster-stop"/>' }, "new", "protected"],
  ["a pattern that would stop matching", pattern("^o"), "new", "protected"],
  ["a pattern that matches both", pattern("^o"), "other", undefined],
] as const) {
  test(`${name} is ${code === undefined ? "no obstacle" : "refused"}`, () => {
    const result = renameResourceEdits(cibOf(parts), "old", to);
    assert.equal("refused" in result ? result.code : undefined, code);
  });
}

// Tests the edits of `resource create` and `resource delete`.
//
// `after` (applied.ts) applies the edits that a command plans, and fails if they are refused or the result is invalid.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { formatXml, parseXml } from "../../../../runtime/formats/xml.ts";
import { childNamed } from "../../../../runtime/kernel/cib/element.ts";
import { createEdits, type NewResource } from "../../../../runtime/model/edits/create.ts";
import type { EditResult } from "../../../../runtime/model/edits/plan.ts";
import { deleteEdits } from "../../../../runtime/model/edits/remove.ts";
import { after, section } from "./applied.ts";

const primitive = (id: string): string => `<primitive id="${id}" class="ocf" provider="systole" type="dummy"/>`;

const CIB = parseXml(`<cib epoch="3" num_updates="0" admin_epoch="0"><configuration><crm_config/>
<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
<resources>${primitive("web")}${primitive("db")}${primitive("api")}
<group id="site">${primitive("disk")}${primitive("address")}</group>
<clone id="cache-clone">${primitive("cache")}</clone>
<primitive id="power" class="stonith" type="systole:dummy"/><primitive id="spare" class="stonith" type="systole:dummy"/></resources>
<constraints>
<rsc_location id="db-here" rsc="db" node="n1" score="5"/>
<rsc_colocation id="web-with-db" rsc="web" with-rsc="db" score="INFINITY"/>
<rsc_colocation id="api-apart" rsc="api" with-rsc="web" score="-INFINITY"/>
<rsc_order id="all"><resource_set id="all-1"><resource_ref id="web"/><resource_ref id="api"/><resource_ref id="disk"/></resource_set></rsc_order>
</constraints>
<fencing-topology><fencing-level id="l1" target="n1" index="1" devices="power,spare"/><fencing-level id="l2" target="n2" index="1" devices="spare"/></fencing-topology>
<tags><tag id="mine"><obj_ref id="api"/></tag></tags>
</configuration><status/></cib>`);

const NEW: NewResource = {
  id: "new",
  agent: { class: "ocf", provider: "systole", type: "dummy" },
  params: [],
  meta: [],
  monitor: "10s",
  timeouts: { start: "7s", monitor: "9s", promote: "8s" },
  on: [],
};

const refusal = (result: EditResult): string => ("refused" in result ? result.refused : `done: ${result.summary}`);

describe("a new resource", () => {
  test("gets a plugin's timeout for both steps of a migration", () => {
    const xml = formatXml(after(CIB, createEdits(CIB, { ...NEW, timeouts: { migrate: "10min" } })));
    for (const step of ["migrate_to", "migrate_from"])
      assert.match(xml, new RegExp(`name="${step}"[^>]* timeout="10min"`));
  });

  test("keeps values verbatim, and gets unique ids", () => {
    const value = "a=b \"<&'\n\té  ";
    const params = [["x y", value] as const, ["x.y", "2"] as const];
    const cib = after(CIB, createEdits(CIB, { ...NEW, params }));
    const again = parseXml(formatXml(cib));
    const created = childNamed(childNamed(childNamed(again, "configuration"), "resources"), "primitive", "new");
    const pairs = childNamed(created, "instance_attributes")?.children.map(({ attributes }) => attributes["value"]);
    assert.deepEqual(pairs, [value, "2"]);
  });

  test("has its agent's timeouts, and a promote operation only if it is promotable", () => {
    const text = section(after(CIB, createEdits(CIB, NEW)), "resources");
    assert.match(text, /name="start" interval="0s" timeout="7s"/);
    assert.match(text, /name="monitor" interval="10s" timeout="9s"/);
    assert.doesNotMatch(text, /"promote"/);
  });

  test("that is promotable is monitored in both roles, at different intervals", () => {
    const meta = [["promoted-max", "2"] as const, ["priority", "3"] as const];
    const text = section(
      after(CIB, createEdits(CIB, { ...NEW, clone: "promotable", monitor: "1min", meta })),
      "resources",
    );
    assert.match(text, /interval="1min" timeout="9s" role="Promoted"/);
    assert.match(text, /interval="61s" timeout="9s" role="Unpromoted"/);
    assert.match(
      text,
      /<meta_attributes id="new-clone-meta_attributes"><nvpair [^>]*promoted-max[^>]*><nvpair [^>]*"promotable"/,
    );
    assert.match(text, /<meta_attributes id="new-meta_attributes"><nvpair [^>]*name="priority"/);
  });

  test("is placed at the requested position in its group", () => {
    const members = (place: object): string[] => {
      const cib = after(CIB, createEdits(CIB, { ...NEW, group: { id: "site", ...place } }));
      const group = childNamed(childNamed(childNamed(cib, "configuration"), "resources"), "group");
      return (group?.children ?? []).map(({ attributes }) => attributes["id"] ?? "");
    };
    assert.deepEqual(members({}), ["disk", "address", "new"]);
    assert.deepEqual(members({ before: "disk" }), ["new", "disk", "address"]);
    assert.deepEqual(members({ after: "disk" }), ["disk", "new", "address"]);
  });

  test("stays on its nodes, also when others join", () => {
    const text = section(after(CIB, createEdits(CIB, { ...NEW, on: ["n2", "N1", "n2"] })), "constraints");
    assert.match(
      text,
      /<rule [^>]*score="-INFINITY" boolean-op="and"><expression [^>]*"ne" value="n2"\/><expression [^>]*"ne" value="n1"\/></,
    );
    assert.match(text, /id="new-prefers-n2" rsc="new" node="n2" score="100"/);
  });
});

describe("deleting a resource", () => {
  test("deletes its constraints too", () => {
    // The third argument is `force`.
    const done = deleteEdits(CIB, "web", true);
    const text = section(after(CIB, done), "constraints");
    assert.doesNotMatch(text, /"web"|web-with-db|api-apart/);
    assert.match(text, /<resource_ref id="api"\/><resource_ref id="disk"\/>/);
    assert.ok("notes" in done);
    assert.deepEqual(done.notes, ["Deleted with it: constraint web-with-db, constraint api-apart."]);
  });

  test("is refused when others depend on it", () => {
    assert.match(refusal(deleteEdits(CIB, "db")), /"db" has dependents.*"web" runs with it \(constraint web-with-db\)/);
    assert.match(refusal(deleteEdits(CIB, "disk")), /"address" after it in the group "site"/);
    assert.match(refusal(deleteEdits(CIB, "spare")), /level 1 of n1 uses it; level 1 of n2 uses it/);
  });

  test("leaves no empty group, clone, tag or level", () => {
    assert.doesNotMatch(section(after(CIB, deleteEdits(CIB, "cache")), "resources"), /cache/);
    assert.match(section(after(CIB, deleteEdits(CIB, "address")), "resources"), /<group id="site">/);
    assert.doesNotMatch(section(after(CIB, deleteEdits(CIB, "site", true)), "resources"), /site|disk/);
    assert.doesNotMatch(section(after(CIB, deleteEdits(CIB, "api", true)), "tags"), /mine/);
    const topology = section(after(CIB, deleteEdits(CIB, "spare", true)), "fencing-topology");
    assert.match(topology, /devices="power"/);
    assert.doesNotMatch(topology, /l2/);
  });
});

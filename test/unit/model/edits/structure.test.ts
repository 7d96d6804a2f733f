// Tests the edits that update, group, clone, restart and manage resources.
//
// `after` (applied.ts) applies the edits that a command plans, and fails if they are refused or the result is invalid.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { formatXml, parseXml } from "../../../../runtime/formats/xml.ts";
import { childNamed, type Element } from "../../../../runtime/kernel/cib/element.ts";
import type { EditResult } from "../../../../runtime/model/edits/plan.ts";
import { manageEdits } from "../../../../runtime/model/edits/resource.ts";
import { RESTART_REQUESTED, restartEdits } from "../../../../runtime/model/edits/restart.ts";
import { cloneEdits, groupEdits, uncloneEdits, ungroupEdits } from "../../../../runtime/model/edits/structure.ts";
import { updateEdits } from "../../../../runtime/model/edits/update.ts";
import { after, section } from "./applied.ts";

const primitive = (id: string, inner = ""): string =>
  `<primitive id="${id}" class="ocf" provider="systole" type="dummy">${inner}<operations><op id="${id}-m" name="monitor" interval="10s" timeout="5s"/></operations></primitive>`;
/** An entry of a resource's history, with the exit code `rc`. */
const ran = (id: string, task: string, rc: string, interval = "0"): string =>
  `<lrm_rsc_op id="${id}_last_${interval}" operation="${task}" interval="${interval}" rc-code="${rc}" op-digest="d" op-restart-digest="r"/>`;

const CIB = parseXml(`<cib epoch="3" num_updates="0" admin_epoch="0"><configuration><crm_config/>
<nodes><node id="1" uname="n1"/></nodes>
<resources>${primitive("web")}${primitive("db")}
<group id="site">${primitive("disk")}${primitive("address")}</group>
<clone id="cache-clone">${primitive("cache")}</clone></resources>
<constraints><rsc_location id="cache-here" rsc="cache-clone" node="n1" score="5"/></constraints>
</configuration><status><node_state id="1" uname="n1"><lrm id="1"><lrm_resources>
<lrm_resource id="web" class="ocf" provider="systole" type="dummy">${ran("web", "start", "0")}${ran("web", "monitor", "0", "10000")}</lrm_resource>
<lrm_resource id="db" class="ocf" provider="systole" type="dummy">${ran("db", "stop", "0")}</lrm_resource>
</lrm_resources></lrm></node_state></status></cib>`);

const refusal = (result: EditResult): string => ("refused" in result ? result.refused : `done: ${result.summary}`);

/** The ids of the resources, showing their nesting. */
function tree(cib: Element): string {
  const text = (one: Element): string[] => {
    const inner = one.children.flatMap(text);
    if (!["primitive", "group", "clone"].includes(one.name)) return [];
    return [`${one.attributes["id"]}${inner.length === 0 ? "" : `(${inner.join(" ")})`}`];
  };
  return (childNamed(childNamed(cib, "configuration"), "resources")?.children ?? []).flatMap(text).join(" ");
}

describe("resource update", () => {
  test("sets, deletes and adds parameters, and keeps values verbatim", () => {
    const once = after(CIB, updateEdits(CIB, "web", { params: [["delay", 'a=<"b"']], meta: [["priority", "2"]] }));
    assert.match(section(once, "resources"), /name="delay" value="a=&lt;&quot;b&quot;"/);
    assert.match(section(once, "resources"), /name="priority" value="2"/);
    assert.doesNotMatch(
      section(after(once, updateEdits(once, "web", { params: [["delay", ""]] })), "resources"),
      /delay/,
    );
    assert.match(
      refusal(updateEdits(once, "web", { params: [["dely", ""]] })),
      /no parameter "dely".*Did you mean "delay"/,
    );
    assert.match(refusal(updateEdits(CIB, "site", { params: [["delay", "1"]] })), /Name one of disk, address/);
  });

  test("changes the monitor of each role, adds one, and removes all", () => {
    // `true` makes the clone promotable.
    const promotable = after(CIB, cloneEdits(CIB, "db", true));
    const text = section(after(promotable, updateEdits(promotable, "db-clone", { monitor: "5s" })), "resources");
    assert.match(text, /interval="5s" timeout="5s" role="Promoted"/);
    assert.match(text, /id="db-m" name="monitor" interval="6s"/);
    const none = after(CIB, updateEdits(CIB, "web", { monitor: "" }));
    assert.doesNotMatch(section(none, "resources"), /web-m/);
    const again = after(none, updateEdits(none, "web", { monitor: "7s", advised: { monitor: "3s" } }));
    assert.match(section(again, "resources"), /id="web-monitor-advised-3s" name="monitor" interval="7s" timeout="3s"/);
  });
});

describe("regrouped resources", () => {
  test("join a group in the order that was given, and leave it", () => {
    const joined = after(CIB, groupEdits(CIB, { id: "site", after: "disk" }, ["db", "web"]));
    assert.equal(tree(joined), "site(disk db web address) cache-clone(cache)");
    const reordered = after(joined, groupEdits(joined, { id: "site", before: "db" }, ["address"]));
    assert.match(tree(reordered), /site\(disk address db web\)/);
    assert.equal(tree(after(joined, ungroupEdits(joined, "db"))), "site(disk web address) cache-clone(cache) db");
    assert.equal(tree(after(CIB, ungroupEdits(CIB, "site"))), "web db cache-clone(cache) disk address");
    assert.match(refusal(groupEdits(CIB, { id: "new" }, ["disk"])), /Take it out first: systole resource ungroup disk/);
  });

  test("a group is removed when its only member leaves, and its constraints pass to the member", () => {
    const alone = after(CIB, groupEdits(CIB, { id: "solo" }, ["web"]));
    const text = formatXml(alone).replace('rsc="cache-clone"', 'rsc="solo"');
    const named = parseXml(text);
    const left = after(named, ungroupEdits(named, "web"));
    assert.equal(tree(left), "db site(disk address) cache-clone(cache) web");
    assert.match(section(left, "constraints"), /rsc="web"/);
  });

  test("a <master> counts as a promotable clone", () => {
    const legacy = parseXml(formatXml(CIB).replaceAll("<clone ", "<master ").replaceAll("</clone>", "</master>"));
    for (const id of ["cache", "cache-clone"]) {
      assert.deepEqual(cloneEdits(legacy, id, true).edits, []);
      assert.equal(cloneEdits(legacy, id, false).code, "refused");
    }
  });

  test("removing a clone keeps its constraints and an effective monitor", () => {
    const plain = after(CIB, uncloneEdits(CIB, "cache"));
    assert.match(section(plain, "constraints"), /id="cache-here" rsc="cache"/);
    const promotable = after(CIB, cloneEdits(CIB, "cache", true));
    assert.match(section(promotable, "resources"), /interval="11s" timeout="5s" role="Promoted"/);
    const back = section(after(promotable, uncloneEdits(promotable, "cache-clone")), "resources");
    assert.doesNotMatch(back, /role=/);
    assert.match(back, /id="cache-m"/);
    // A monitor for the unpromoted role alone would never run for a resource without roles.
    const roles = parseXml(formatXml(promotable).replace('id="cache-m" name', 'id="cache-m" role="Unpromoted" name'));
    assert.doesNotMatch(section(after(roles, uncloneEdits(roles, "cache")), "resources"), /role=/);
  });
});

describe("resource restart and manage", () => {
  test("a restart marks one resource only, and is refused for a stopped one", () => {
    const text = formatXml(after(CIB, restartEdits(CIB, "web", "noon")));
    assert.equal(text.split(RESTART_REQUESTED).length, 2);
    assert.match(text, /name="systole-restarted" value="noon"/);
    assert.match(refusal(restartEdits(CIB, "db", "noon")), /"db" does not run/);
  });

  test("a member of an unmanaged group cannot be managed by itself", () => {
    const cib = after(CIB, manageEdits(CIB, "site", false));
    assert.match(refusal(manageEdits(cib, "disk", true)), /Run "systole resource manage site"/);
    assert.doesNotMatch(section(after(cib, manageEdits(cib, "site", true)), "resources"), /is-managed/);
  });
});

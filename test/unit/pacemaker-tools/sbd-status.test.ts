// The watchdog fencing of each node, as `pcs stonith sbd status` shows it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import { momentAt } from "../../../runtime/model/cib/moment.ts";
import { promiseEdits } from "../../../runtime/model/watchdog.ts";
import { formatSbdStatus, nodeWatchdogs } from "../../../runtime/pacemaker-tools/pcs/sbd-status.ts";
import { reportOf } from "./reports.ts";

const pair = (name: string, value: string) => `<nvpair id="${name}" name="${name}" value="${value}"/>`;
const device = (pairs = "") =>
  `<primitive id="dog" class="stonith" type="systole:watchdog"><instance_attributes id="set">${pairs}</instance_attributes></primitive>`;

/** The lines "NODE: INSTALLED | ENABLED | RUNNING". Only n1 has armed its watchdog. */
function rows({ resources = device(), properties = "", members = [1, 2], hasQuorum = true }): string[] {
  const cib = parseXml(`<cib><configuration>
    <crm_config><cluster_property_set id="options">${properties}</cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes><resources>${resources}</resources>
  </configuration><status/></cib>`);
  const promised = applyEdits(cib, promiseEdits(cib, "1", { totalMs: 15_000 }));
  assert.ok(promised.ok);

  const report = reportOf(members, hasQuorum, { cib: promised.cib });
  return formatSbdStatus(nodeWatchdogs(report, momentAt(0)))
    .split("\n")
    .slice(2, -1);
}

test("a watchdog runs only on a node that has armed it, and that the configuration fences by it", () => {
  assert.deepEqual(rows({}), ["n1: YES | YES | YES", "n2: YES | YES |  NO"]);
  assert.deepEqual(rows({ resources: "" }), ["n1: YES |  NO |  NO", "n2: YES |  NO |  NO"]);
  assert.deepEqual(rows({ resources: device(pair("pcmk_host_list", "n2")) })[0], "n1: YES |  NO |  NO");
  assert.deepEqual(rows({ properties: pair("no-quorum-policy", "ignore") })[0], "n1: YES | YES |  NO");
});

test("nothing is claimed for an absent node, or from a configuration that may be outdated", () => {
  assert.deepEqual(rows({ members: [1], hasQuorum: false }), ["n1: YES | YES | N/A", "n2: N/A | YES | N/A"]);
});

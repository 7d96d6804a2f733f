// What keeps a cluster from being idle.

import assert from "node:assert/strict";
import { test } from "node:test";
import { plannedWork } from "../../../runtime/client/wait/idle.ts";
import { outsideFailureLoops } from "../../../runtime/client/wait/repeated-failures.ts";
import { snapshotOf } from "../../../runtime/client/wait/snapshot.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { digestText } from "../../../runtime/model/history/digest-text.ts";
import { createCibRedactor } from "../../../runtime/model/secrets.ts";
import { md5Hex } from "../../../runtime/os/md5.ts";
import { FaultyCluster } from "../cli/simulated-node.ts";
import { EPOCH_MS } from "../services/cluster.ts";

const AGENT = 'class="ocf" provider="lab" type="db"';
const NOW_MS = 1_700_000_000_000;
const DIGEST = md5Hex(digestText(new Map([["password", "at-the-start"]])));

const cibWith = (password: string) =>
  parseXml(`<cib validate-with="pacemaker-3.9" have-quorum="1" dc-uuid="1"><configuration>
<crm_config><cluster_property_set id="o"><nvpair id="o1" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"/></nodes>
<resources><primitive id="db" ${AGENT}><instance_attributes id="i"><nvpair id="i1" name="password" value="${password}"/></instance_attributes></primitive></resources>
<constraints/></configuration><status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
<lrm id="1"><lrm_resources><lrm_resource id="db" ${AGENT}>
<lrm_rsc_op id="db_last_0" operation="start" call-id="1" rc-code="0" op-status="0" interval="0" transition-key="1:1:0:x" op-digest="${DIGEST}"/>
</lrm_resource></lrm_resources></lrm></node_state></status></cib>`);

test("a new password is pending work, but a redacted one is not", () => {
  assert.deepEqual(plannedWork(cibWith("changed-since"), NOW_MS).sort(), ["db_start_0 on n1", "db_stop_0 on n1"]);
  const cib = cibWith("at-the-start");
  const redacted = createCibRedactor(cib.children[0] ?? cib, new Set()).shown(cib);
  assert.notDeepEqual(redacted, cib);
  assert.deepEqual([plannedWork(cib, NOW_MS), plannedWork(redacted, NOW_MS)], [[], []]);
});

test("a crash loop takes its service and the dependents out of a wait, but not the prerequisites", () => {
  const ids = ["db", "app", "proxy"];
  const service = (id) =>
    `<primitive id="${id}" class="ocf" provider="systole" type="dummy"><operations><op id="${id}-monitor" name="monitor" interval="1s"/></operations></primitive>`;
  const cluster = new FaultyCluster(`<group id="shop">${ids.map(service).join("")}</group>`);
  // The resources that a wait still covers once the monitor of app has failed this often.
  const awaitedAfter = (failures) => {
    const now = () => snapshotOf(cluster.cib, EPOCH_MS + cluster.nowMs);
    cluster.run(5_000);
    cluster.faults.add("monitor app");
    cluster.run(5_000, () => now().status.failures[0]?.count >= failures);
    cluster.faults.clear();
    return ids.filter(outsideFailureLoops(now()));
  };

  assert.deepEqual([awaitedAfter(1), awaitedAfter(2)], [ids, ["db"]]);
});

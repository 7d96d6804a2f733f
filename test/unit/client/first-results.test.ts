// `constraint add` waits until an agent such as ping has set the attribute that the new rule reads. Also tests that the
// status repeats the reason given for a standby.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { connect } from "../../../runtime/client/mod.ts";
import { editNodeState, withTransientAttribute } from "../../../runtime/formats/simulate/status-edit.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { constraintsOf } from "../../../runtime/model/cib/sections.ts";
import { FakeNode } from "../cli/fake-node.ts";

const RULE = "web never-on nodes where not_defined pingd or pingd lt 1";
const agent = (type: string) => `class="ocf" provider="systole" type="${type}"`;
const started = (id: string, type: string) =>
  `<lrm_resource id="${id}" ${agent(type)}><lrm_rsc_op id="${id}_last_0" operation="start" interval="0" call-id="4" rc-code="0" op-status="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" transition-key="3:1:0:x" last-rc-change="${Math.floor(Date.now() / 1000)}"/></lrm_resource>`;

async function start(t: TestContext, history: string) {
  const node = await FakeNode.start();
  node.cib =
    parseXml(`<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="7" num_updates="0" have-quorum="1" dc-uuid="1"><configuration>
<crm_config><cluster_property_set id="options"><nvpair id="fencing" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"/></nodes><resources><primitive id="web" ${agent("dummy")}/><clone id="all"><primitive id="ping" ${agent("ping")}/></clone></resources><constraints/></configuration>
<status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="1"><lrm_resources>${started("web", "dummy")}${history}</lrm_resources></lrm></node_state></status></cib>`);
  const cluster = await connect({ socket: node.socket });
  t.after(cluster.close);
  t.after(() => node.stop());
  return { node, cluster };
}

test("a rule is added only once the check has its result", async (t) => {
  const { node, cluster } = await start(t, started("ping", "ping"));
  const counts: number[] = [];
  const onProgress = () => {
    counts.push(constraintsOf(node.cib).length);
    node.cib = editNodeState(node.cib, "n1", (state) => withTransientAttribute(state, "pingd", "1"));
  };

  await cluster.constraints.create(RULE).apply({ onProgress, timeoutMs: 20_000 });
  assert.deepEqual([...counts, constraintsOf(node.cib).length], [0, 1]);
});

test("nothing is added if the check does not start in time", async (t) => {
  const { node, cluster } = await start(t, "");
  await assert.rejects(cluster.constraints.create(RULE).apply({ timeoutMs: 1 }), { code: "timeout" });
  assert.deepEqual(constraintsOf(node.cib), []);
});

test("what is left behind has the reason of its command, if it had one", async (t) => {
  const { cluster } = await start(t, "");
  await cluster.nodes.standby("n1").apply({ reason: "cable (eth0)" });
  await cluster.nodes.setMaintenance(true).apply();

  const { leftBehind } = await cluster.status();
  assert.deepEqual(
    leftBehind.map(({ kind, reason }) => [kind, reason]),
    [
      ["maintenance", undefined],
      ["standby", "cable (eth0)"],
    ],
  );
});

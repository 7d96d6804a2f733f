// The risks in the review of a change, and the refusal of a change that is no longer as it was approved.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { scheduleNow } from "../../../runtime/client/change/plan.ts";
import { type Change, type Cluster, connect } from "../../../runtime/client/mod.ts";
import { planCleanup } from "../../../runtime/client/resources/cleanup-plan.ts";
import { editNodeState, NODE_DOWN, withTransientAttribute } from "../../../runtime/formats/simulate/status-edit.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { withAttributes } from "../../../runtime/kernel/cib/element.ts";
import { configurationAt } from "../../../runtime/model/cib/configuration.ts";
import { momentAt } from "../../../runtime/model/cib/moment.ts";
import {
  definitionOn,
  PREFLIGHT_ATTRIBUTE,
  preflightText,
  primitivesById,
} from "../../../runtime/model/records/preflight.ts";
import { RECORD_PREFIX } from "../../../runtime/model/records/safety-state.ts";
import { FakeNode } from "../cli/fake-node.ts";

const DUMMY = 'class="ocf" provider="systole" type="dummy"';
const device = (node: string) =>
  `<primitive id="power-${node}" class="stonith" type="systole:dummy"><instance_attributes id="of-${node}">
   <nvpair id="list-${node}" name="pcmk_host_list" value="${node}"/><nvpair id="directory-${node}" name="directory" value="/power"/></instance_attributes></primitive>`;
const started = (id: string) =>
  `<lrm_resource id="${id}" ${DUMMY}><lrm_rsc_op id="${id}_last_0" operation="start" interval="0" call-id="4" rc-code="0" op-status="0" transition-key="3:1:0:x"/></lrm_resource>`;
const state = (id: number, ...running: string[]) =>
  `<node_state id="${id}" uname="n${id}" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="${id}"><lrm_resources>${running.map(started).join("")}</lrm_resources></lrm></node_state>`;

/** web needs db. Both run on n1, and may run on n2. */
const CIB = `<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="7" num_updates="0" have-quorum="1" dc-uuid="1"><configuration>
<crm_config><cluster_property_set id="options"><nvpair id="name" name="cluster-name" value="shop"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
<resources>${["n1", "n2", "n3"].map(device).join("")}<primitive id="db" ${DUMMY}/><primitive id="web" ${DUMMY}/></resources>
<constraints><rsc_colocation id="together" rsc="web" with-rsc="db" score="INFINITY"/>
<rsc_location id="home" rsc="db" node="n1" score="10"/><rsc_location id="ban" rsc="db" node="n3" score="-INFINITY"/></constraints>
</configuration><status>${state(1, "db", "web")}${state(2)}${state(3)}</status></cib>`;

async function start(t: TestContext): Promise<{ node: FakeNode; cluster: Cluster }> {
  const node = await FakeNode.start();
  node.cib = parseXml(CIB);
  const cluster = await connect({ socket: node.socket });
  t.after(cluster.close);
  t.after(() => node.stop());
  return { node, cluster };
}

/** The risks in the change's review, each as "CODE SUBJECTS". */
async function risks(change: Change | Promise<Change>): Promise<string[]> {
  const review = await (await change).review();
  return review.risks.map(({ code, subjects }) => `${code} ${subjects}`);
}

test("a move that cannot happen is a risk", async (t) => {
  const { resources, nodes } = (await start(t)).cluster;
  assert.deepEqual(await risks(resources.move("db", { to: "n2" })), []);
  assert.deepEqual(await risks(resources.move("db", { to: "n3" })), ["not-moved db"]);
  await nodes.setMaintenance(true, "n2").apply();
  assert.deepEqual(await risks(resources.move("db", { to: "n2" })), ["not-moved db"]);
  await nodes.setMaintenance(false, "n2").apply();
  await nodes.standby("n2").apply();
  assert.deepEqual(await risks(resources.move("db", { to: "n2" })), ["not-moved db"]);
  assert.deepEqual(await risks(resources.move("db", { from: "n1" })), ["not-running db", "not-running web"]);
});

test("in maintenance, nothing moves, stops or starts", async (t) => {
  const { resources, nodes } = (await start(t)).cluster;
  await nodes.setMaintenance(true).apply();
  assert.deepEqual(await risks(resources.move("db", { from: "n1" })), ["not-moved db"]);
  assert.deepEqual(await risks(resources.stop("web")), ["not-stopped web"]);
  assert.deepEqual(await risks(nodes.standby("n1")), ["not-stopped db", "not-stopped web"]);
  assert.deepEqual(await risks(resources.create({ id: "app", agent: "dummy" })), ["not-running app"]);
});

test("a stop is no risk, but that of a dependent resource is", async (t) => {
  const { resources } = (await start(t)).cluster;
  assert.deepEqual(await risks(resources.stop("web")), []);
  assert.deepEqual(await risks(resources.delete("web")), []);
  assert.deepEqual(await risks(resources.stop("db")), ["not-running web"]);
});

test("a new resource that can run nowhere is a risk, unless it is disabled", async (t) => {
  const { resources, nodes } = (await start(t)).cluster;
  const options = { id: "app", agent: "dummy", on: ["n3"] };
  assert.deepEqual(await risks(resources.create(options)), []);
  await nodes.standby("n3").apply();
  assert.deepEqual(await risks(resources.create(options)), ["not-running app"]);
  assert.deepEqual(await risks(resources.create({ ...options, disabled: true })), []);
});

test("the loss of a node's last fence device is a risk", async (t) => {
  const { resources, fenceDevices, options } = (await start(t)).cluster;
  assert.deepEqual(await risks(resources.stop("power-n2")), ["fencing-lost n2"]);
  assert.deepEqual(await risks(fenceDevices.delete("power-n2")), ["fencing-lost n2"]);
  assert.deepEqual(await risks(options.setProperty("stonith-enabled", "false")), ["fencing-lost n1,n2,n3"]);
  await fenceDevices.update("power-n1", { parameters: { pcmk_host_list: "n1 n2" } }).then((change) => change.apply());
  assert.deepEqual(await risks(fenceDevices.delete("power-n2")), []);
});

test("an approved change is refused after another change, even one that races with its commit", async (t) => {
  const { node, cluster } = await start(t);
  const change = cluster.nodes.standby("n1");
  const { approval } = await change.review();
  node.beforeChange = () => {
    node.beforeChange = () => {};
    node.setProperty("batch-limit", "5");
  };
  await assert.rejects(change.applyApproved(approval), { code: "stale" });
  assert.equal((await cluster.nodes.get("n1")).standby, false);
  assert.equal((await change.applyApproved((await change.review()).approval)).changed, true);
});

test("the cluster's own records do not make an approval stale", async (t) => {
  const { cluster } = await start(t);
  const change = cluster.nodes.standby("n1");
  const { approval } = await change.review();
  assert.ok((await cluster.options.setProperty(`${RECORD_PREFIX}db`, "1", { force: true }).apply()).changed);
  assert.equal((await change.applyApproved(approval)).changed, true);
});

test("an approved change is refused if it would now do more harm", async (t) => {
  const { node, cluster } = await start(t);
  const change = cluster.nodes.standby("n1");
  const { approval } = await change.review();
  node.cib = editNodeState(node.cib, "n2", (one) => withAttributes(one, NODE_DOWN));
  await assert.rejects(change.applyApproved(approval), { code: "stale" });
  assert.equal(node.history.length, 0);
});

test("the plan of a cleanup shows the move back to a node where the resource had failed", async (t) => {
  const { node, cluster } = await start(t);
  node.cib = editNodeState(node.cib, "n2", (one) =>
    withTransientAttribute(
      withTransientAttribute(one, "fail-count-db#start_0", "INFINITY"),
      "last-failure-db#start_0",
      "1",
    ),
  );
  await cluster.constraints.create("db prefers n2 50").apply();
  const { actions } = await planCleanup(cluster.connection, "db");
  assert.deepEqual(
    actions.flatMap(({ verb, subject }) => (verb === "Move" && !subject.startsWith("power") ? subject : [])),
    ["db", "web"],
  );
  assert.deepEqual((await planCleanup(cluster.connection, "web")).actions, []);
});

test("a forced deletion stops what needs the resource, and then starts it again", async (t) => {
  const { resources } = (await start(t)).cluster;
  const review = await (await resources.delete("db", { force: true })).review();
  const steps = review.actions.map(({ verb, subject }) => `${verb} ${subject}`);
  assert.deepEqual(steps, ["Stop db", "Stop web", "Start web"]);
  assert.deepEqual(review.risks, []);
});

test("a resource that will not stop is named with its node", async (t) => {
  const { resources, nodes } = (await start(t)).cluster;
  await nodes.setMaintenance(true, "n1").apply();
  const { risks } = await (await resources.stop("web")).review();
  assert.match(risks[0]?.text ?? "", /^web will not stop on n1,/);
});

/** The CIB with live migration allowed for every service. `operations` are the <op> elements of db. */
function migratable(operations = ""): string {
  const meta = `<meta_attributes id="defaults"><nvpair id="live" name="allow-migrate" value="true"/></meta_attributes>`;
  return CIB.replace("</configuration>", `<rsc_defaults>${meta}</rsc_defaults></configuration>`).replace(
    `<primitive id="db" ${DUMMY}/>`,
    `<primitive id="db" ${DUMMY}><operations>${operations}</operations></primitive>`,
  );
}

test("a move to a node that is not ready is announced before anything is changed", async (t) => {
  const { node, cluster } = await start(t);
  const moment = momentAt(Date.now());

  for (const [xml, consequence] of [
    [CIB, /^db .* n2: No disk\. .*stopped first/],
    [migratable(), /^db .* n2: No disk\. .*failed migration/],
  ] as const) {
    const cib = parseXml(xml);
    const db = primitivesById(configurationAt(cib, moment)).get("db") ?? assert.fail();
    const result = [definitionOn(cib, db, "n2", moment), { state: "not-ready", reason: "No disk" }] as const;
    const text = preflightText([result], new Set());
    node.cib = editNodeState(cib, "n2", (one) => withTransientAttribute(one, PREFLIGHT_ATTRIBUTE, text));

    // After the standby, no node is left for db, which is a second warning.
    for (const [change, count] of [
      [cluster.resources.move("db", { to: "n2" }), 1],
      [cluster.nodes.standby("n1"), 2],
    ] as const) {
      const { warnings } = await change.preview();
      assert.equal(warnings.length, count);
      assert.match(warnings.join(), consequence);
      const onDanger = (dangers: readonly string[]) => Promise.reject(new Error(dangers.join()));
      await assert.rejects(change.apply({ onDanger }), { message: warnings.join() });
    }
    assert.deepEqual((await cluster.nodes.standby("n3").preview()).warnings, []);
  }
  assert.equal(node.history.length, 0);
});

test("a failed migration stops its service, unless on-fail blocks that", () => {
  const failure = `<lrm_rsc_op id="db_last_failure_0" operation="migrate_to" interval="0" call-id="5" rc-code="1" op-status="0" transition-key="4:2:0:x" migrate_source="n1" migrate_target="n2"/>`;
  const probed = `<lrm_resource id="db" ${DUMMY}><lrm_rsc_op id="db_last_0" operation="monitor" interval="0" call-id="1" rc-code="7" op-status="0" transition-key="1:1:7:x"/></lrm_resource>`;
  const verbs = (operations: string) => {
    const xml = migratable(operations)
      .replace("</lrm_resource>", `${failure}</lrm_resource>`)
      .replace('<lrm id="2"><lrm_resources>', `$&${probed}`);
    return scheduleNow(parseXml(xml)).summary.filter(({ subject, blocked }) => subject === "db" && !blocked);
  };

  assert.notDeepEqual(verbs(""), []);
  assert.deepEqual(verbs('<op id="leave" name="migrate_to" interval="0" on-fail="block"/>'), []);
});

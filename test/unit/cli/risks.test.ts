// Reporting of an unfenceable node, a full disk and unclean services in status, status --check, doctor and the metrics.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { formatMetrics } from "../../../runtime/advice/metrics/metrics.ts";
import { connectApi } from "../../../runtime/client/connection.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { DISK_LOW_ATTRIBUTE } from "../../../runtime/model/status/disk.ts";
import { CIB_TEXT, FakeNode } from "./fake-node.ts";

/** The output of status, status --check, doctor and the metrics, with `addition` inserted before `place` in the CIB. */
async function reports(t: TestContext, place: string, addition: string) {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  assert.ok(CIB_TEXT.includes(place));
  node.cib = parseXml(CIB_TEXT.replace(place, addition + place));
  const client = await connectApi(node.socket);
  t.after(() => client.close());
  const check: { level: number; texts: string[] } = JSON.parse((await node.run("status --check --json")).out);
  const doctor: { findings: { node: string; topic: string; text: string }[] } = JSON.parse(
    (await node.run("doctor --json")).out,
  );
  const status = (await node.run("status")).out;
  return { status, check, findings: doctor.findings, metrics: await formatMetrics(await client.call("status", {})) };
}

test("a node that no device can fence", async (t) => {
  const hosts = '<nvpair id="hosts" name="pcmk_host_list" value="n1 n3"/>';
  const { status, check, findings, metrics } = await reports(t, '<nvpair id="power-is-directory"', hosts);
  assert.deepEqual(status.match(/can fence n\d/g), ["can fence n2"]);
  assert.ok(check.texts.some((text) => text.includes("can fence n2")));
  assert.deepEqual(
    findings.filter(({ text }) => text.includes("can fence")).map(({ node }) => node),
    ["n2"],
  );
  assert.deepEqual(metrics.match(/^systole_node_unfenceable.* 1$/gm), ['systole_node_unfenceable{node="n2"} 1']);
});

test("the nearly full disk of another node, which doctor names once", async (t) => {
  const low = `<transient_attributes id="2"><instance_attributes id="s2"><nvpair id="low" name="${DISK_LOW_ATTRIBUTE}" value="10"/></instance_attributes></transient_attributes>`;
  const { status, check, findings, metrics } = await reports(t, '<lrm id="2">', low);
  assert.match(status, /disk of n2/);
  assert.ok(check.texts.some((text) => /disk of n2.* 10 MiB/.test(text)));
  assert.deepEqual(
    findings.filter(({ text }) => text.includes("MiB")).map(({ node, topic }) => [node, topic]),
    [["n2", "space"]],
  );
  assert.deepEqual(metrics.match(/^systole_node_disk_low.* 1$/gm), ['systole_node_disk_low{node="n2"} 1']);
});

test("services on an unclean node are not shown or counted as running", async (t) => {
  const failedStop = `<lrm_resource id="power" class="stonith" type="systole:dummy"><lrm_rsc_op id="p_last_0" operation="stop" interval="0" call-id="3" rc-code="1" op-status="0" transition-key="5:1:0:x"/></lrm_resource>`;
  const { status, check, findings, metrics } = await reports(t, '<lrm_resource id="basket"', failedStop);
  assert.match(status, /basket .* UNCLEAN n2\n/);
  assert.match(status, /database .* Promoted n1; UNCLEAN n2\n/);
  assert.equal(check.level, 2);
  assert.ok(check.texts.some((text) => /^n2 is not fenced.*basket/.test(text)));
  assert.ok(findings.some(({ node, text }) => node === "n2" && /not fenced.*basket/.test(text)));
  assert.match(metrics, /^systole_problem_level 2$/m);
  assert.match(metrics, /^systole_resource_running\{resource="basket"\} 0$/m);
  assert.match(metrics, /^systole_resource_unclean\{resource="basket"\} 1$/m);
});

// Tests how the report of an agent's monitor (detail, figures, warning, degraded) appears in status, status --check,
// doctor and the metrics. The levels of `status --check` are 1 for a warning and 2 for critical.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { formatMetrics } from "../../../runtime/advice/metrics/metrics.ts";
import { connectApi } from "../../../runtime/client/connection.ts";
import { checkOf } from "../../../runtime/client/diagnostics/check.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { readReport, reportAttribute, reportText } from "../../../runtime/model/records/resource-report.ts";
import { RECORD_PREFIX } from "../../../runtime/model/records/safety-state.ts";
import { instanceText } from "../../../runtime/model/status/reports.ts";
import type { ClusterStatus } from "../../../runtime/model/status/schema.ts";
import { CIB_TEXT, FakeNode } from "./fake-node.ts";

const REASON = "it has not received anything from the primary on n1 for a long time; check the network between them";
const LAGGING = { detail: "streaming", figures: { lagBytes: 1_572_864, lagMs: 40 } };

/** The output of each view when n2 has this report for a resource. */
async function views(t: TestContext, resource: string, report: object, cibText = CIB_TEXT) {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  const pair = `<nvpair id="r" name="${reportAttribute(resource)}" value='${JSON.stringify(report)}'/>`;
  const set = `<transient_attributes id="2"><instance_attributes id="s2">${pair}</instance_attributes></transient_attributes>`;
  node.cib = parseXml(cibText.replace('<lrm id="2">', `${set}<lrm id="2">`));
  const client = await connectApi(node.socket);
  t.after(() => client.close());
  const json: ClusterStatus = JSON.parse((await node.run("status --json")).out);
  const check: { texts: string[] } = JSON.parse((await node.run("status --check --json")).out);
  const doctor: { findings: { node: string; text: string }[] } = JSON.parse((await node.run("doctor --json")).out);
  const metrics = await formatMetrics(await client.call("status", {}));
  return {
    text: (await node.run("status", { columns: 80 })).out,
    replica: json.resources.at(-1)?.members[0]?.activities.find((activity) => activity.node === "n2"),
    level: checkOf(json).findings.find(({ text }) => text.includes("degraded"))?.level,
    warnings: check.texts.filter((text) => text.includes("degraded")),
    findings: doctor.findings.filter(({ text }) => text.includes("degraded")).map(({ node }) => node),
    degraded: metrics.match(/^systole_resource_degraded.* 1$/gm) ?? [],
    figures: metrics.match(/^systole_resource_figure.*/gm) ?? [],
  };
}

test("detail and figures are shown, and are no warning", async (t) => {
  const seen = await views(t, "database", LAGGING);
  assert.match(seen.text, /^ +n2: streaming, lag 1\.5 MiB, lag 40 ms$/m);
  assert.doesNotMatch(seen.text, /systole-report|degraded/i);
  assert.deepEqual(seen.replica, { node: "n2", role: "Unpromoted", failed: false, blocked: false, ...LAGGING });
  assert.deepEqual([seen.warnings, seen.findings, seen.degraded], [[], [], []]);
  assert.deepEqual(seen.figures, [
    'systole_resource_figure{resource="database",node="n2",name="lagBytes"} 1572864',
    'systole_resource_figure{resource="database",node="n2",name="lagMs"} 40',
  ]);
});

test("a degraded instance is in every view, and a narrow terminal does not truncate its reason", async (t) => {
  const seen = await views(t, "database", { ...LAGGING, degraded: REASON });
  assert.ok(seen.text.replace(/\s+/g, " ").includes(REASON));
  assert.equal(seen.replica?.degraded, REASON);
  assert.deepEqual(seen.warnings, [`database is degraded on n2: ${REASON}`]);
  assert.deepEqual(seen.findings, ["n2"]);
  assert.deepEqual(seen.degraded, ['systole_resource_degraded{resource="database",node="n2"} 1']);
});

test("a warning is shown whole, and leaves the instance healthy", async (t) => {
  const warning = "Replaced data is kept in /var/lib/postgresql/15/main.kept-20300101T000000Z. Delete it.";
  const seen = await views(t, "database", { ...LAGGING, warning });
  assert.ok(seen.text.replace(/\s+/g, " ").includes(`Warnings database on n2: ${warning}`));
  assert.deepEqual([seen.replica?.warning, seen.replica?.degraded, seen.degraded], [warning, undefined, []]);
});

test("an instance that does not serve is critical, unless it is a replica", async (t) => {
  const blocked = { degraded: REASON, unavailable: REASON };
  assert.equal((await views(t, "basket", blocked)).level, 2);
  assert.equal((await views(t, "basket", { degraded: REASON })).level, 1);
  assert.equal((await views(t, "database", blocked)).level, 1);
});

const STARTED = 'id="database_last_0" operation="start" interval="0" call-id="9" rc-code="0"';
for (const [what, resource, cibText] of [
  ["runs elsewhere", "web", CIB_TEXT],
  ["is stopped", "database", CIB_TEXT.replace(STARTED, STARTED.replace("start", "stop"))],
  ["has failed", "database", CIB_TEXT.replace(STARTED, STARTED.replace('rc-code="0"', 'rc-code="1"'))],
  [
    "is unclean",
    "database",
    CIB_TEXT.replace(/(id="basket_last_0") operation="start"(.*?)rc-code="0"/, '$1 operation="stop"$2rc-code="1"'),
  ],
] as const) {
  test(`the report of an instance that ${what} is stale`, async (t) => {
    const seen = await views(t, resource, { ...LAGGING, degraded: REASON }, cibText);
    assert.doesNotMatch(seen.text, /streaming|degraded/i);
    assert.equal(seen.replica?.detail, undefined);
    assert.deepEqual([seen.warnings, seen.findings, seen.degraded, seen.figures], [[], [], [], []]);
  });
}

test("a report round-trips; of any other value, only the well-formed parts are read", () => {
  const report = { ...LAGGING, degraded: REASON, degradedBy: ["failed-reload"] } as const;
  assert.deepEqual(readReport(reportText(report) ?? undefined), report);
  for (const text of ["", "{", "null", "7", '["a"]', '{"degraded":1,"detail":{},"figures":[1],"role":"Promoted"}'])
    assert.deepEqual(readReport(text), {}, text);
  const odd = '{"detail":"a\\nb\\u001b","figures":{"__proto__":1,"a b":1,"huge":1e999,"text":"1","good":-2}}';
  assert.deepEqual(readReport(odd), { detail: "a b\ufffd", figures: { good: -2 } });
  const many = Object.fromEntries(Array.from({ length: 99 }, (_, at) => [`f${at}`, at]));
  assert.equal(Object.keys(readReport(JSON.stringify({ figures: many })).figures ?? {}).length, 16);
});

test("the shared record of a resource is not shown among the properties", async (t) => {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  const record = `<nvpair id="r" name="${RECORD_PREFIX}database" value="{}"/>`;
  node.cib = parseXml(CIB_TEXT.replace("</cluster_property_set>", `${record}</cluster_property_set>`));
  for (const command of ["property get", "property list", "status"]) {
    const { out } = await node.run(command);
    assert.deepEqual([out.includes("shop"), out.includes(RECORD_PREFIX)], [true, false], command);
  }
});

test("figures are scaled by the unit in their name", () => {
  const figures = { lagBytes: 0, replayLagMs: 90_000, copiedPercent: 40.04, syncReplicas: 2, ms: 3 };
  assert.equal(
    instanceText({ node: "n1", role: "Started", failed: false, blocked: false, figures }),
    "n1: lag 0 B, replay lag 1.5 min, copied 40 %, sync replicas 2, 3 ms",
  );
});

// Tests which findings of the upgrade check a configuration gets. test/process/upgrade-check.test.ts has real nodes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { problemsIn } from "../../../runtime/advice/checks/all.ts";
import { blocks } from "../../../runtime/advice/problem.ts";
import { statusOfReport } from "../../../runtime/advice/status/status-of-report.ts";
import { changedDefaultProblems } from "../../../runtime/client/upgrade/changed-defaults.ts";
import { concernsUpgrade } from "../../../runtime/client/upgrade/check.ts";
import { unfinishedWork } from "../../../runtime/client/upgrade/cluster.ts";
import { planProblems, verifyProblems } from "../../../runtime/client/upgrade/configuration.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import { sharedRecordEdit } from "../../../runtime/model/records/shared-record.ts";
import { cibFromLines } from "../../golden/scheduler/cib-text.ts";
import { pairs } from "../../lab/configuration.ts";
import {
  location,
  lose,
  service,
  setAttribute,
  setPair,
  settledCluster,
  snapshotOf,
} from "../advice/forecast/fixtures.ts";
import type { Cluster } from "../services/cluster.ts";

const cibOf = (lines: string) => cibFromLines(lines.replaceAll(";", "\n"));
const codesOf = (findings: readonly { code: string }[]) => findings.map(({ code }) => code);

const verifyFindings = async (cib) => (await verifyProblems(cib)).filter(concernsUpgrade);

function cibWith(resources: string) {
  return parseXml(`<cib validate-with="pacemaker-3.9" epoch="1" admin_epoch="0" num_updates="0"><configuration><crm_config/>
    <nodes><node id="1" uname="n1"/></nodes><resources>${resources}</resources><constraints/></configuration><status/></cib>`);
}

test("a stop blocks the upgrade, a start does not, and maintenance hides both", () => {
  const base = "property stonith-enabled=false; nodes n1; primitive db";
  const banned = `${base}; ran db start n1 0; location db on n1 -INFINITY`;

  assert.deepEqual(codesOf(planProblems(cibOf(`${base}; ran db start n1 0`))), []);
  assert.deepEqual(codesOf(planProblems(cibOf(base))), ["would-start"]);
  assert.deepEqual(codesOf(planProblems(cibOf(banned))), ["would-interrupt"]);
  assert.deepEqual(codesOf(planProblems(cibOf(`${banned}; property maintenance-mode=true`))), ["unmanaged"]);
});

test("the removal of a ticket constraint is never advised", async () => {
  const cib = cibOf("property stonith-enabled=false; nodes n1; primitive db; ran db start n1 0; needs db ticket site");
  const findings = await verifyFindings(cib);
  assert.deepEqual(
    findings.map(({ code, command }) => [code, command]),
    [["constraint-enforced", "systole ticket list"]],
  );
});

test("a missing grant leads to the whole repair", async () => {
  const findings = await verifyFindings(
    cibWith(`<primitive id="r1" class="ocf" provider="pacemaker" type="remote"/>
    <clone id="kvs"><meta_attributes id="m">${pairs("m", { promotable: "true" })}</meta_attributes>
    <primitive id="kv" class="ocf" provider="heartbeat" type="redis"/></clone>`),
  );
  assert.deepEqual(
    findings.map(({ code, command }) => [code, command]),
    [["grant-missing", undefined]],
  );
  assert.match(findings[0]?.message ?? "", /docs\/topics\/remote-grants\.md/);
});

const primitive = (agent: string, parameters: Record<string, string> = {}, provider = "systole") =>
  `<primitive id="db" class="ocf" provider="${provider}" type="${agent}"><instance_attributes id="p">${pairs("p", parameters)}</instance_attributes></primitive>`;
const promotable = (inner: string) =>
  `<clone id="dbs"><meta_attributes id="m">${pairs("m", { promotable: "true" })}</meta_attributes>${inner}</clone>`;
const disabled = (inner: string) =>
  inner.replace(
    "</primitive>",
    `<meta_attributes id="m">${pairs("m", { "target-role": "Stopped" })}</meta_attributes>$&`,
  );

/** Each warning is recognised by a term that only its row has. */
const CHANGED_DEFAULTS: [name: string, resources: string, terms: string[], record?: string][] = [
  ["replicated PostgreSQL", promotable(primitive("postgresql")), ["synchronous=off", "copy"]],
  ["PostgreSQL with synchronous", promotable(primitive("postgresql", { synchronous: "off" })), ["copy"]],
  ["a single PostgreSQL", primitive("postgresql"), []],
  ["a stopped service", disabled(primitive("process")), ["local data"]],
  ["a stopped address", disabled(primitive("ip-address")), []],
  ["replicated Redis", promotable(primitive("redis")), ["copy"]],
  ["an OCF agent of the same name", promotable(primitive("redis", {}, "heartbeat")), []],
  ["MariaDB with fixed defaults", primitive("mariadb"), ["sync_binlog"]],
  ["MariaDB that has not run", primitive("mariadb", { siteDefaults: "true" }), ["sync_binlog", "dataDirectory"]],
  ["MariaDB that has run", primitive("mariadb", { siteDefaults: "true" }), ["sync_binlog"], "recorded"],
  ["MariaDB with a directory", primitive("mariadb", { siteDefaults: "true", dataDirectory: "/d" }), ["sync_binlog"]],
];

for (const [name, resources, terms, record] of CHANGED_DEFAULTS) {
  test(`the changed defaults of ${name}`, () => {
    const cib = cibWith(resources);
    const found = changedDefaultProblems(record ? applyEdits(cib, [sharedRecordEdit(cib, "db", record)]).cib : cib);
    assert.deepEqual(
      found.map(({ code, subject, message }) => [code, subject, terms.find((term) => message.includes(term))]),
      terms.map((term) => ["default-changed", "db", term]),
    );
    assert.ok(found.every(concernsUpgrade) && !found.some(blocks("upgrade")));
  });
}

const OBSTACLES: [code: string, cause: (cluster: Cluster) => void][] = [
  ["node-stopping", (cluster) => setAttribute(cluster, 2, "maintenance", "true")],
  [
    "no-quorum",
    (cluster) => {
      lose(cluster, 3);
      lose(cluster, 2);
    },
  ],
  [
    "node-unclean",
    (cluster) => {
      cluster.devices.set("power", "hangs");
      lose(cluster, 2);
    },
  ],
  [
    "fence-failed",
    (cluster) => {
      cluster.devices.set("power", "fails");
      lose(cluster, 2);
      cluster.run(120_000);
    },
  ],
  [
    "resource-blocked",
    (cluster) => {
      cluster.onAgentCall = (_, { verb }) =>
        verb === "stop" ? { outcome: "error", code: "generic", reason: "busy" } : undefined;
      setPair(
        cluster,
        [{ name: "crm_config" }, { name: "cluster_property_set", id: "options" }],
        "stop-all-resources",
        "true",
      );
      cluster.run(5_000);
    },
  ],
];

for (const [code, cause] of OBSTACLES) {
  test(`the upgrade is blocked by ${code}`, () => {
    const stop = '<operations><op id="stop" name="stop" interval="0" on-fail="block"/></operations>';
    const cluster = settledCluster({ resources: service("db", {}, stop), constraints: location("db", "n2", 50) });
    const blockers = () => {
      const { report } = snapshotOf(cluster);
      const status = statusOfReport(report);
      return codesOf([...problemsIn({ report, status }), ...unfinishedWork(report, status)].filter(blocks("upgrade")));
    };
    assert.deepEqual(blockers(), []);

    cause(cluster);
    assert.ok(blockers().includes(code), blockers().join());
  });
}

// Tests that `doctor` is complete: whatever another view (a command, the metrics, the console or the alerts) reports
// about the present, `doctor` reports with the same code. The commands run against the control socket of a simulated
// cluster, after random misconfigurations and faults.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import fc from "fast-check";
import { assess } from "../../runtime/advice/forecast/assess.ts";
import { formatMetrics } from "../../runtime/advice/metrics/metrics.ts";
import { statusOfReport } from "../../runtime/advice/status/status-of-report.ts";
import { CHANGES, PROCEDURES } from "../../runtime/advice/table/changes.ts";
import { diagnosticProblem, rulesOf } from "../../runtime/advice/table.ts";
import { connectApi } from "../../runtime/client/connection.ts";
import { checkUpgrade } from "../../runtime/client/upgrade/check.ts";
import { formatXml } from "../../runtime/formats/xml.ts";
import { runToCompletion } from "../../runtime/model/steps.ts";
import { snapshotOf as consoleSnapshot } from "../../runtime/web/snapshot.ts";
import { runs } from "../runs.ts";
import {
  clone,
  device,
  location,
  lose,
  observedSnapshot,
  service,
  setAttribute,
  setPair,
  settledCluster,
} from "../unit/advice/forecast/fixtures.ts";
import { FakeNode } from "../unit/cli/fake-node.ts";

const OPTIONS = [{ name: "crm_config" }, { name: "cluster_property_set", id: "options" }];
const CYCLE = '<rsc_order id="a" first="web" then="db"/><rsc_order id="b" first="db" then="web"/>';

const failing = (failingVerb: string) => (cluster) => {
  cluster.onAgentCall = (_, { verb }) =>
    verb === failingVerb ? { outcome: "error", code: "generic", reason: "broken" } : undefined;
};

const EVENTS = {
  "a node is lost": (cluster) => lose(cluster, 3),
  "another node is lost": (cluster) => lose(cluster, 2),
  "the fence device fails": (cluster) => cluster.devices.set("power", "fails"),
  "monitors fail": failing("monitor"),
  "starts fail": failing("start"),
  "stops fail": failing("stop"),
  standby: (cluster) => setAttribute(cluster, 2, "standby", "true"),
  maintenance: (cluster) => setPair(cluster, OPTIONS, "maintenance-mode", "true"),
  "fencing is disabled": (cluster) => setPair(cluster, OPTIONS, "stonith-enabled", "false"),
  "a misleading option": (cluster) => setPair(cluster, OPTIONS, "load-threshold", "50%"),
  "a misspelt option": (cluster) => setPair(cluster, OPTIONS, "stonith-enable", "true"),
};

const scenarios = fc.record({
  devices: fc.constantFrom(device("power"), device("power", { pcmk_host_list: "n1 n2 n9" })),
  constraints: fc.subarray([CYCLE, location("web", "n2", "-INFINITY"), location("db", "n9", 5)]),
  events: fc.shuffledSubarray(Object.keys(EVENTS), { maxLength: 3 }),
  unready: fc.constantFrom({}, { n2: { state: "not-ready", reason: "It lacks a file." } }),
  /** The fence device has broken since the last assessment of readiness. */
  hasDeviceBroken: fc.boolean(),
});

/** Plays the scenario in a simulated cluster, and makes the fake node serve the resulting status. */
function serve(node: FakeNode, { devices, constraints, events, unready, hasDeviceBroken }) {
  const resources = service("web") + service("db") + clone("kv", { promotable: true });
  const cluster = settledCluster({ resources, devices, constraints: constraints.join("") });
  for (const event of events) {
    EVENTS[event](cluster);
    cluster.run(15_000);
  }

  const snapshot = observedSnapshot(cluster, unready);
  const report = { ...snapshot.report, readiness: runToCompletion(assess(snapshot)) };
  const readings = [{ from: "n1", problem: "It does not answer.", tookMs: 1 }];
  const broken = { name: "n2", devices: [{ id: "power", type: "systole:dummy", readings }] };
  const nodes = snapshot.board.nodes.map((read) => (hasDeviceBroken && read.name === "n2" ? broken : read));

  node.cib = report.cib;
  node.editStatus = () => report;
  node.editOverview = () => statusOfReport(report);
  node.board = { ...snapshot.board, nodes };
  node.machines = [];
  return report;
}

/** The codes of the problems that each view reports. */
async function reportedCodes(node: FakeNode, report): Promise<Record<string, string[]>> {
  const problemsOf = async (line: string) =>
    JSON.parse((await node.run(`${line} --json`)).out).problems ?? assert.fail(`${line} has no problems`);
  const codesOf = async (line: string) => (await problemsOf(line)).map(({ code }) => code);

  const file = `${node.socket}.xml`;
  writeFileSync(file, formatXml(report.cib));
  const verified = (await problemsOf(`cib verify ${file}`)).map((found) => diagnosticProblem(found, found.text));

  const connection = await connectApi(node.socket);
  const upgrade = await checkUpgrade(connection, { config: `${file}.missing` }).finally(() => connection.close());

  const metrics = await formatMetrics(report);
  const isOfPresent = (code: string) => !(code in { ...CHANGES, ...PROCEDURES }) && code !== "config-unreadable";
  return {
    doctor: await codesOf("doctor"),
    status: await codesOf("status --check"),
    "what-if": await codesOf("what-if"),
    compare: await codesOf("compare"),
    fencing: await codesOf("fencing"),
    "cib verify": verified.filter((found) => !rulesOf(found).isOfFile).map(({ code }) => code),
    "upgrade check": upgrade.problems.map(({ code }) => code).filter(isOfPresent),
    metrics: [...metrics.matchAll(/^systole_problems_by_code\{code="([\w-]+)"/gm)].map(([, code]) => code),
    console: consoleSnapshot(statusOfReport(report)).problems.map(({ code, faultCode }) => faultCode ?? code),
    alerts: report.readiness.faults.map(({ code }) => code),
  };
}

test("doctor reports whatever another view reports about the present", async (t) => {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  const seen = new Set<string>();

  const property = fc.asyncProperty(scenarios, async (scenario) => {
    const { doctor, ...views } = await reportedCodes(node, serve(node, scenario));
    for (const [view, codes] of Object.entries(views)) {
      assert.deepEqual(
        codes.filter((code) => !doctor.includes(code)),
        [],
        view,
      );
      for (const code of codes) seen.add(code);
    }
  });
  await fc.assert(property, { seed: 1, numRuns: runs(100) });

  for (const code of ["fence-device", "preflight", "order-cycle", "node-offline", "unfenceable", "unknown-node"])
    assert.ok(seen.has(code), `no scenario has had ${code}`);
});

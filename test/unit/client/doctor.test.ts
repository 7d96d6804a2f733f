// The health check detects a mixed cluster, and a service that is down.

import assert from "node:assert/strict";
import { test } from "node:test";
import { problemsIn } from "../../../runtime/advice/checks/all.ts";
import { NOT_ASSESSED } from "../../../runtime/advice/forecast/readiness.ts";
import { needsAction } from "../../../runtime/advice/problem.ts";
import { statusOfReport } from "../../../runtime/advice/status/status-of-report.ts";
import { healthFindings } from "../../../runtime/client/diagnostics/doctor.ts";
import {
  clone,
  location,
  lose,
  service,
  setAttribute,
  settledCluster,
  snapshotOf,
} from "../advice/forecast/fixtures.ts";

const LOCAL_VERSION = "1.2.3+1a2b3c4";
const PINNED = location("web", "n2", "-INFINITY") + location("web", "n3", "-INFINITY");
const scoreAll = (cluster) => [1, 2, 3].map((id) => setAttribute(cluster, id, "master-db", "10"));
const { report } = snapshotOf(settledCluster({ resources: "" }));

/** The version findings of n1, if n2 has this build. Without a version, n2 does not respond. */
function findings(version: string | undefined, featureLevel = report.node.featureLevel): string {
  const members = report.standing.view.members.map((member) =>
    member.id === 2 ? { ...member, featureLevel } : member,
  );
  const standing = { ...report.standing, view: { ...report.standing.view, members } };
  const status = { ...report, standing, node: { ...report.node, version: LOCAL_VERSION } };
  const response = version === undefined ? {} : { answer: { version, findings: [], clockAheadMs: 0 } };

  return healthFindings(status, [{ node: "n2", ...response }])
    .flatMap(({ node, topic, text, command }) => (topic === "version" ? [`${node}: ${text} ${command}`] : []))
    .join("\n");
}

test("a node of the same build is not reported", () => {
  assert.equal(findings(LOCAL_VERSION), "");
});

test("another version or commit is reported with both builds", () => {
  for (const version of ["0.1.0", "1.2.3+5d6e7f8", `${LOCAL_VERSION}.modified`])
    assert.ok(findings(version).includes(`${version}, and n1 runs ${LOCAL_VERSION}`), version);
});

test("another feature level is reported, even if the node does not respond", () => {
  assert.match(findings(LOCAL_VERSION, 4), /feature level 4/);
  assert.match(findings(undefined, 1), /feature level 1/);
  assert.doesNotMatch(findings(undefined), /feature level/);
});

test("only the older node is told to restart, and keeps its services", () => {
  assert.match(findings("1.1.0"), /^n2: .*--keep-services.*$/);
  assert.match(findings("1.10.0+5d6e7f8"), /^n1: .*--keep-services.*$/);
  assert.doesNotMatch(findings("1.2.3+5d6e7f8"), /systemctl/);
});

test("doctor finds a service that is down once the cluster has settled", () => {
  const banned = ["n1", "n2", "n3"].map((node) => location("web", node, "-INFINITY")).join("");
  const { report } = snapshotOf(settledCluster({ resources: service("web"), constraints: banned }));
  const findings = (readiness) => healthFindings({ ...report, readiness }, []).map(({ text }) => text);

  assert.match(findings({ ...NOT_ASSESSED, verdict: "survives", isCurrent: true }).join(), /^web /);
  assert.deepEqual(findings(NOT_ASSESSED), []);
});

test("no node that is known to run is told to start", () => {
  const peer = {
    id: 2,
    name: "n2",
    links: [],
    sent: 0,
    received: 0,
    dropped: {},
    lastDrop: "Upgrade.",
    isTooOld: true,
  };
  const { standing: _, ...waiting } = { ...report, transport: { ...report.transport, peers: [peer] } };

  const toStart = healthFindings(waiting, []).filter(({ command }) => command === "systemctl start systole");
  assert.deepEqual(
    toStart.map(({ node }) => node),
    ["n3"],
  );
});

// `proven` has the services that have passed a drill. `expected` is the subject and the command of the advice.
for (const [situation, setup, proven, expected] of [
  ["a service", { resources: service("web") }, [], ["web", "systole drill web"]],
  ["a proven service", { resources: service("web") + service("db") }, ["web"], ["db", "systole drill db"]],
  [
    "a promotable clone",
    { resources: clone("db", { promotable: true }), after: scoreAll },
    [],
    ["db-clone", "systole drill db-clone"],
  ],
  ["a clone", { resources: clone("web") }, [], []],
  ["a pinned service", { resources: service("web"), constraints: PINNED }, [], []],
  ["a disabled service", { resources: service("web", { "target-role": "Stopped" }) }, [], []],
  ["a cluster with a problem", { resources: service("web"), after: (cluster) => lose(cluster, 3) }, [], []],
]) {
  test(`the advice of a drill, for ${situation}`, () => {
    const proofs = proven.map((resource) => ({ resource, node: "n2", epochMs: 0 }));
    const readiness = { ...NOT_ASSESSED, isCurrent: true, evidence: { compared: [], differences: [], proofs } };
    const report = { ...snapshotOf(settledCluster(setup)).report, readiness };

    const notes = problemsIn({ report, status: statusOfReport(report) }).filter(({ code }) => code === "unproven");
    assert.deepEqual(
      notes.flatMap(({ subject, command }) => [subject, command]),
      expected,
    );
    assert.equal(notes.some(needsAction), false);
  });
}

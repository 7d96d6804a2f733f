// The health check detects a mixed cluster.

import assert from "node:assert/strict";
import { test } from "node:test";
import { healthFindings } from "../../../runtime/client/diagnostics/doctor.ts";
import { settledCluster, snapshotOf } from "./what-if/fixtures.ts";

const LOCAL_VERSION = "1.2.3+1a2b3c4";
const { report } = snapshotOf(settledCluster({ resources: "" }));

/** The version findings about n2. Without a version, it does not respond. */
function findings(version: string | undefined, featureLevel = report.node.featureLevel): string {
  const members = report.standing.view.members.map((member) =>
    member.id === 2 ? { ...member, featureLevel } : member,
  );
  const standing = { ...report.standing, view: { ...report.standing.view, members } };
  const status = { ...report, standing, node: { ...report.node, version: LOCAL_VERSION } };
  const response = version === undefined ? {} : { answer: { version, findings: [], clockAheadMs: 0 } };

  return healthFindings(status, [{ node: "n2", ...response }])
    .flatMap(({ topic, text }) => (topic === "version" ? [text] : []))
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

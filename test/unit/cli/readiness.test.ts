// The views of the readiness assessment, the warnings before quorum or fencing ends, and settings without effect.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { formatMetrics } from "../../../runtime/api/metrics.ts";
import { healthFindings } from "../../../runtime/client/diagnostics/doctor.ts";
import { departureDangers } from "../../../runtime/client/nodes/departure.ts";
import { statusOfReport } from "../../../runtime/client/status-of-report.ts";
import { findingsOf } from "../../../runtime/model/status/check.ts";
import { NOT_ASSESSED } from "../../../runtime/model/status/readiness.ts";
import type { Readiness } from "../../../runtime/model/status/readiness-schema.ts";
import { snapshotOf as consoleSnapshot } from "../../../runtime/web/snapshot.ts";
import {
  device,
  location,
  lose,
  pairs,
  type Setup,
  service,
  settledCluster,
  snapshotOf,
} from "../client/what-if/fixtures.ts";
import { FakeNode } from "./fake-node.ts";

const WEB = { resources: service("web") };

test("all views agree, and only a fault changes an exit code", async () => {
  const { report: base } = snapshotOf(settledCluster(WEB));
  const views = async (readiness: Readiness) => {
    const report = { ...base, readiness };
    const status = statusOfReport(report);
    const { health, problems } = consoleSnapshot(status);
    return {
      check: findingsOf(status).map(({ level }) => level),
      doctor: healthFindings(report, []).map(({ node }) => node),
      console: [health.tone, ...problems.map(({ code }) => code)],
      metric: /^systole_readiness\{verdict="(\w+)"\} 1$/m.exec(await formatMetrics(report))?.[1],
    };
  };

  const fails = { ...NOT_ASSESSED, verdict: "fails", isCurrent: true } as const;
  const faults = [{ code: "preflight", node: "n2", text: "web could not start on n2.", command: "systole what-if" }];
  assert.deepEqual(await views(NOT_ASSESSED), { check: [], doctor: [], console: ["good"], metric: "unknown" });
  assert.deepEqual(await views(fails), { check: [], doctor: [], console: ["warn"], metric: "fails" });
  assert.deepEqual(await views({ ...fails, faults }), {
    check: [1],
    doctor: ["n2"],
    console: ["warn", "failover-at-risk"],
    metric: "fails",
  });
});

test("a departure is a danger if it ends quorum, or takes away the only caller of a fence device", () => {
  const dangers = (setup: Partial<Setup>, node: string) =>
    departureDangers(snapshotOf(settledCluster({ ...WEB, ...setup })).report, node).join();
  assert.equal(dangers({}, "n2"), "");
  assert.equal(dangers({ count: 2 }, "n2"), "");
  assert.equal(dangers({ count: 1 }, "n1"), "");
  assert.match(dangers({ after: (cluster) => lose(cluster, 3) }, "n2"), /quorum.* n1 /);

  const devices = device("one", { pcmk_host_list: "n1" }) + device("rest", { pcmk_host_list: "n2 n3" });
  assert.match(dangers({ devices, constraints: location("one", "n3", "-INFINITY") }, "n2"), /fence n1/);
});

/** n3 is offline, so n1 and n2 need each other. */
async function fakeNode(t: TestContext): Promise<FakeNode> {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  return node;
}

for (const [command, danger] of [
  ["stop --no-wait", /quorum/],
  ["property set stonith-enabled false", /Fencing/],
  ["resource stop power", /fence n1/],
] as const) {
  test(`a script that runs "${command}" is warned, and goes on`, async (t) => {
    const { code, err } = await (await fakeNode(t)).run(command);
    assert.equal(code, 0, err);
    assert.match(err, danger);
    assert.doesNotMatch(err, /Ctrl-C/);
  });

  test(`at a terminal, "${command}" can be cancelled`, async (t) => {
    const node = await fakeNode(t);
    const before = node.cib;
    const onErr = (text: string, interrupt: () => void) => text.includes("Ctrl-C") && interrupt();
    const { code, err } = await node.run(command, { terminal: true, answer: "yes", onErr });
    assert.match(err, danger);
    assert.notEqual(code, 0);
    assert.equal(node.cib, before);
    assert.equal((await node.run("status")).code, 0, "the node still runs");
  });
}

test("a setting without effect is a standing problem", () => {
  const problems = (setup: Partial<Setup>) =>
    statusOfReport(snapshotOf(settledCluster({ ...WEB, ...setup })).report).problems.join();
  const nodes = `<node id="1" uname="n1">${pairs("utilization", "use", { cpu: 1 })}</node>`;
  assert.equal(problems({ nodes, properties: { "enable-acl": false, "placement-strategy": "balanced" } }), "");
  assert.match(problems({ properties: { "enable-acl": true } }), /ACL/);
  assert.match(problems({ sections: '<acls><acl_role id="readers"/></acls>' }), /ACL/);
  assert.match(problems({ properties: { "node-action-limit": 2 } }), /node-action-limit/);
  assert.match(problems({ nodes }), /placement-strategy/);
});

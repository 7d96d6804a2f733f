// The views of the readiness assessment, the warnings before quorum or fencing ends, and settings without effect.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { NOT_ASSESSED, readinessLines } from "../../../runtime/advice/forecast/readiness.ts";
import { formatMetrics } from "../../../runtime/advice/metrics/metrics.ts";
import { statusOfReport } from "../../../runtime/advice/status/status-of-report.ts";
import { connectApi } from "../../../runtime/client/connection.ts";
import { checkOf } from "../../../runtime/client/diagnostics/check.ts";
import { healthFindings } from "../../../runtime/client/diagnostics/doctor.ts";
import { departureDangers } from "../../../runtime/client/nodes/departure.ts";
import { planFence } from "../../../runtime/client/nodes/fence-plan.ts";
import { momentAt } from "../../../runtime/model/cib/moment.ts";
import type { Readiness } from "../../../runtime/model/status/readiness-schema.ts";
import { twoNodesProblems } from "../../../runtime/model/two-nodes.ts";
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
} from "../advice/forecast/fixtures.ts";
import { callTool } from "../pacemaker-tools/call-tool.ts";
import { FakeNode } from "./fake-node.ts";

const WEB = { resources: service("web") };

test("all views agree, and only a fault changes an exit code", async () => {
  const { report: base } = snapshotOf(settledCluster(WEB));
  // `check` has the levels of `status --check` (1 is a warning), and `doctor` the nodes that have a problem.
  const views = async (readiness: Readiness) => {
    const report = { ...base, readiness };
    const status = statusOfReport(report);
    const { health, problems } = consoleSnapshot(status);
    return {
      check: checkOf(status).findings.map(({ level }) => level),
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

test("the line that says OK never quotes a failing verdict", async (t) => {
  const { report } = snapshotOf(settledCluster(WEB));
  const node = await fakeNode(t);
  const check = (readiness: Readiness) => {
    node.editOverview = () => statusOfReport({ ...report, readiness: { ...readiness, isCurrent: true } });
    return node.run("status --check");
  };

  const { code, out } = await check({ ...NOT_ASSESSED, verdict: "fails" });
  assert.deepEqual([code, out], [0, (await check({ ...NOT_ASSESSED, verdict: "survives" })).out]);
});

test("the check is not OK before the first assessment", async (t) => {
  const { report } = snapshotOf(settledCluster(WEB));
  const node = await fakeNode(t);
  node.editOverview = () => statusOfReport({ ...report, readiness: { ...NOT_ASSESSED, isFirst: true } });
  const { code, out } = await node.run("status --check --json");
  assert.deepEqual([code, JSON.parse(out).problems[0]?.code], [1, "not-assessed"]);
});

test("a good verdict states the age of its checks", () => {
  const [line] = readinessLines({ ...NOT_ASSESSED, verdict: "survives", isCurrent: true, ageMs: 39_200 });
  assert.match(line?.text ?? "", /\b40 s\b/);
});

test("two nodes are warned unless the vote count lets each go on alone", () => {
  const isWarned = (votes: readonly number[], rules = {}) => {
    const nodes = votes.map((count, at) => ({ id: at + 1, votes: count }));
    const quorum = { nodes, mode: "majority" as const, acceptLoss: false, ...rules };
    return twoNodesProblems({ quorum }).length > 0;
  };
  assert.deepEqual([isWarned([1, 1], { mode: "fence" as const }), isWarned([1, 1, 1])], [false, false]);
  assert.deepEqual(
    [isWarned([1, 1]), isWarned([1, 1], { mode: "lowest-id" as const }), isWarned([2, 1])],
    [true, true, true],
  );
  assert.equal(isWarned([1, 1], { mode: "fence" as const, expectedVotes: 3 }), true);
});

test("a departure is a danger if it ends quorum, or takes away the only caller of a fence device", () => {
  const dangers = (setup: Partial<Setup>, node: string) => {
    const { report } = snapshotOf(settledCluster({ ...WEB, ...setup }));
    return departureDangers({ report, moment: momentAt(report.epochMs) }, node)
      .map(({ message }) => message)
      .join();
  };
  assert.equal(dangers({}, "n2"), "");
  assert.equal(dangers({ count: 2 }, "n2"), "");
  assert.equal(dangers({ count: 1 }, "n1"), "");
  assert.match(dangers({ after: (cluster) => lose(cluster, 3) }, "n2"), /quorum.* n1 /);

  const devices = device("one", { pcmk_host_list: "n1" }) + device("rest", { pcmk_host_list: "n2 n3" });
  assert.match(dangers({ devices, constraints: location("one", "n3", "-INFINITY") }, "n2"), /fence n1/);
});

/** A fake node of a cluster in which n3 is offline, so that quorum needs both n1 and n2. */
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

for (const [line, command] of [
  ["crm_attribute --name stonith-enabled --update false", "property set stonith-enabled false"],
  ["crm_resource --resource power --meta --set-parameter target-role --parameter-value Stopped", "resource stop power"],
  ["cibadmin --delete --xpath //primitive[@id='power'] --force", "resource stop power"],
  ["stonith_admin --fence n2 --timeout 1", "fence n2 --yes"],
] as const) {
  const [tool = "", ...args] = line.split(" ");
  test(`${tool} gives the warning of "systole ${command}", and goes on`, async (t) => {
    const { err: expected } = await (await fakeNode(t)).run(command, { columns: 1_000 });
    const warning = /^Warning: (.*)$/m.exec(expected)?.[1] ?? assert.fail(expected);

    const node = await fakeNode(t);
    const { out, err } = await callTool(tool, args, { env: { SYSTOLE_SOCKET: node.socket } });
    assert.deepEqual([err.includes(warning), out.includes(warning), node.requests.length], [true, false, 1], err);
  });
}

test("the console's plan of a fence has the same warning", async (t) => {
  const node = await fakeNode(t);
  const connection = await connectApi(node.socket);
  t.after(() => connection.close());
  const { risks } = await planFence(connection, "n2");
  const warning = risks.find(({ code }) => code === "quorum-lost")?.text ?? assert.fail();
  assert.ok((await node.run("fence n2 --yes")).err.includes(warning));
});

test("a setting without effect is a standing problem", () => {
  const problems = (setup: Partial<Setup>) =>
    statusOfReport(snapshotOf(settledCluster({ ...WEB, ...setup })).report).problems.join();
  const nodes = `<node id="1" uname="n1">${pairs("utilization", "use", { cpu: 1 })}</node>`;
  assert.equal(problems({ nodes, properties: { "enable-acl": false, "placement-strategy": "balanced" } }), "");
  assert.equal(problems({ properties: { "enable-acl": true } }), "");
  assert.match(problems({ sections: '<acls><acl_role id="readers"/></acls>' }), /ACL/);
  assert.match(problems({ properties: { "node-action-limit": 2 } }), /node-action-limit/);
  assert.match(problems({ nodes }), /placement-strategy/);
});

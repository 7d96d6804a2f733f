// Tests which problems the console's snapshot of a status lists, with their causes and fixes.
//
// `statusWith` (../model/status/statuses.ts) builds the status of three healthy nodes, with the given changes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { NOT_ASSESSED } from "../../../runtime/advice/forecast/readiness.ts";
import { checkOf } from "../../../runtime/client/diagnostics/check.ts";
import type { ClusterStatus } from "../../../runtime/model/status/schema.ts";
import { snapshotOf } from "../../../runtime/web/snapshot.ts";
import { NO_QUORUM, nodes, on, parent, primitive, QUORATE, statusWith } from "../model/status/statuses.ts";

const examine = (changes: Partial<ClusterStatus>) => snapshotOf(statusWith(changes));

const STOPPED_DEVICE = {
  unfenceable: "Its device power is stopped. Start it.",
  fenceAdvice: { cause: "Its device power is stopped.", fix: "Start it.", command: "systole resource start power" },
};
const lost = {
  nodes: nodes({ n2: { state: "unclean" } }),
  resources: [primitive("web", [on("n2", { unclean: true })])],
};
const failedFence = (text: string): Partial<ClusterStatus> => ({
  fencingHistory: [{ target: "n2", action: "off", state: "failed", epochMs: 5, text }],
});
const failedStart = {
  failures: [{ resource: "web", node: "n1", count: 1_000_000, operation: "start" }],
  failedOperations: [
    {
      resource: "web",
      node: "n1",
      operation: "start",
      intervalMs: 0,
      rc: 1,
      result: "error",
      reason: "port 80 is in use",
    },
  ],
};
const stopped = (count: number) => Array.from({ length: count }, (_, index) => primitive(`r${index}`));

/** Each case has the changes to a healthy status, and the codes of the expected problems. */
const CASES: Readonly<Record<string, [Partial<ClusterStatus>, codes: string[]]>> = {
  healthy: [{}, []],
  "a disabled resource": [{ resources: [primitive("web", [], { disabled: true })] }, []],
  maintenance: [{ maintenance: true }, []],
  standby: [
    {
      nodes: nodes({ n2: { standby: true } }),
      leftBehind: [{ kind: "standby", text: "n2 is in standby", node: "n2", command: "" }],
    },
    [],
  ],
  "a transient standby": [{ nodes: nodes({ n2: { standby: true } }) }, ["node-restricted"]],
  "an offline node": [{ nodes: nodes({ n2: { state: "offline" } }) }, ["node-offline"]],
  "a joining node": [{ nodes: nodes({ n2: { state: "pending" } }) }, ["node-changing"]],
  "a lost node": [lost, ["node-unclean"]],
  "a node that is lost in maintenance": [{ ...lost, maintenance: true }, ["fence-waits"]],
  "a fence that began before the maintenance": [
    { ...lost, maintenance: true, fencingHistory: [{ target: "n2", action: "off", state: "pending", epochMs: 5 }] },
    ["node-unclean"],
  ],
  "a failed fence": [{ ...lost, ...failedFence("timed out") }, ["fence-failed"]],
  "a stopped device": [{ nodes: nodes({ n1: STOPPED_DEVICE, n2: STOPPED_DEVICE }) }, ["unfenceable"]],
  "no quorum": [{ ...lost, quorum: NO_QUORUM }, ["no-quorum"]],
  "a member that awaits its fence": [
    { nodes: nodes({ n2: { state: "pending", restartedUnclean: true } }) },
    ["node-unclean"],
  ],
  "an outage in the unfenced mode, without a majority": [
    { quorum: { ...NO_QUORUM, unfenced: true }, resources: stopped(1) },
    ["resource-stopped", "not-primary"],
  ],
  "a promotion": [
    { resources: [parent("dbs", "promotable", primitive("db", [on("n1", { pending: "promoting" })]))] },
    ["role-changing"],
  ],
  "no primary view": [{ quorum: { ...QUORATE, primary: false } }, ["not-primary"]],
  "no device": [
    { fencing: { enabled: true, devices: 0 }, resources: stopped(2) },
    ["no-fence-device", "resources-waiting"],
  ],
  "disabled fencing": [{ fencing: { enabled: false, devices: 0 } }, ["fencing-disabled"]],
  "a recovered failure": [{ ...failedStart, resources: [primitive("web", [on("n2")])] }, ["resource-failures"]],
  "a failure without recovery": [{ ...failedStart, resources: [primitive("web")] }, ["resource-failed"]],
  "a failed stop": [
    { resources: [primitive("web", [on("n1", { failed: true, blocked: true })])] },
    ["resource-blocked"],
  ],
  "a stopped group": [{ resources: [parent("shop", "group", ...stopped(2))] }, ["resource-stopped"]],
  "1,000 stopped resources": [{ resources: stopped(1_000) }, ["resource-stopped"]],
  "no primary": [
    { resources: [parent("dbs", "promotable", primitive("db", [on("n1", { role: "Unpromoted" })]))] },
    ["no-primary"],
  ],
  "a pending probe": [{ resources: [primitive("web", [], { unprobedOn: "n2" })] }, ["resources-unprobed"]],
  "a degraded instance": [{ resources: [primitive("db", [on("n1", { degraded: "lag" })])] }, ["resource-degraded"]],
  "an agent's warning": [{ resources: [primitive("db", [on("n1", { warning: "old data" })])] }, ["resource-warning"]],
  "an arbiter without a vote": [
    { quorum: { ...QUORATE, arbiter: { votes: false, text: "no vote" } } },
    ["arbiter-unavailable"],
  ],
  "a fence that waits": [
    { nodes: nodes({ n2: { waitingFence: { cause: "a stop has failed there", obstacle: "quorum" } } }) },
    ["fence-waits"],
  ],
  "a lost shared disk": [
    { nodes: nodes({ n3: { attributes: { "systole-unfenceable": "disk" } } }) },
    ["shared-disk-lost"],
  ],
  "a full disk": [{ nodes: nodes({ n3: { diskFreeBelowMiB: 50 } }) }, ["disk-low"]],
};

for (const [name, [changes, codes]] of Object.entries(CASES)) {
  test(`${name}: one problem for each cause, the level of status --check, and no dangerous command`, () => {
    const { status, problems, health } = examine(changes);
    assert.deepEqual(
      problems.map(({ code }) => code),
      codes,
    );
    assert.equal(health.tone, ["good", "warn", "bad"][checkOf(status).findings[0]?.level ?? 0]);
    for (const { command = "" } of problems) assert.doesNotMatch(command, /systole fence |accept-loss|--force/);
  });
}

test("a fence that finds no device blames the stopped device, and offers to start it", () => {
  const gap = { nodes: nodes({ n2: { state: "unclean", ...STOPPED_DEVICE } }) };
  const [problem, ...others] = examine({ ...lost, ...gap, ...failedFence("no fence device is configured") }).problems;
  assert.deepEqual(others, []);
  assert.equal(problem?.command, "systole resource start power");
  assert.match(problem?.cause ?? "", /power is stopped.*web/);
  assert.doesNotMatch(JSON.stringify(problem), /is configured/);
});

test("a failure has the agent's reason as its cause, and a cleanup as its fix", () => {
  const [problem] = examine({ ...failedStart, resources: [primitive("web")] }).problems;
  assert.match(problem?.cause ?? "", /port 80 is in use/);
  assert.deepEqual([problem?.command, problem?.needsCleanup], ["systole resource cleanup web", true]);
});

test("a failed resource needs the operator only when it is banned from every node", () => {
  const fixOf = (count: number, ...on: string[]) => {
    const failures = on.map((node) => ({ resource: "web", node, count }));
    return examine({ failures, resources: [primitive("web")] }).problems[0]?.fix ?? "";
  };
  assert.match(fixOf(1, "n1"), /by itself/);
  assert.match(fixOf(1_000_000, "n1"), /another node/);
  assert.match(fixOf(1_000_000, "n1", "n2", "n3"), /^It is banned from every/);
});

test("while a member awaits its fence, what cannot start is blamed on that, and no cleanup is advised", () => {
  const { problems } = examine({
    nodes: nodes({ n2: { state: "pending", restartedUnclean: true } }),
    ...failedFence("timed out"),
    ...failedStart,
    resources: [primitive("web", [], { unprobedOn: "n2" }), primitive("app", [], { unprobedOn: "n2" })],
  });
  const [fence, failure] = problems;
  assert.deepEqual(
    problems.map(({ code }) => code),
    ["fence-failed", "resource-failed"],
  );
  assert.match(fence?.cause ?? "", /web, app/);
  assert.match(failure?.fix ?? "", /n2 is fenced/);
  assert.deepEqual([failure?.command, failure?.needsCleanup], [undefined, undefined]);
});

test("a cluster with an unmanaged resource is not called healthy", () => {
  const { health } = examine({
    resources: [primitive("web", [on("n1")], { managed: false })],
    leftBehind: [{ kind: "maintenance", text: "web is not managed", command: "" }],
  });
  assert.deepEqual([health.tone, health.resources], ["warn", [{ word: "unmanaged", count: 1 }]]);
});

test("a ban is a warning only while a failover would fail", () => {
  const leftBehind = [
    { kind: "move", text: "web is kept off n2", resource: "web", command: "systole resource clear web" },
  ];
  const problemsWith = (verdict) =>
    checkOf(statusWith({ leftBehind, readiness: { ...NOT_ASSESSED, verdict } })).problems.map(
      ({ code, subject, isBenign }) => [code, subject, isBenign],
    );
  assert.deepEqual(["survives", "unknown", "fails"].map(problemsWith), [[], [], [["override", "web", true]]]);
});

test("when many resources are down, the advice is about a service, not a fence device", () => {
  const resources = [primitive("plug", [], { agent: "stonith:systole:ipmi" }), ...stopped(8)];
  assert.equal(examine({ resources }).problems[0].subject, "r0");
});

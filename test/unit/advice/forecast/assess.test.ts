// The readiness assessment: its verdicts beside what a simulated cluster really does, and which of its causes are
// faults.
//
// A fault is a cause that the assessment reports as a problem. `settledCluster` (fixtures.ts) starts a simulated
// cluster, of three nodes by default. `observedSnapshot` is its state with successful device readings and preflight
// checks, unless a test gives other results.

import assert from "node:assert/strict";
import { test } from "node:test";
import { assess } from "../../../../runtime/advice/forecast/assess.ts";
import { predict, type Snapshot } from "../../../../runtime/advice/forecast/predict.ts";
import { editNodeState } from "../../../../runtime/formats/simulate/status-edit.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { runToCompletion } from "../../../../runtime/model/steps.ts";
import { ARBITER } from "../../../../runtime/services/controller/voters.ts";
import { formatFalseOff } from "../../../../runtime/services/fencer/trust.ts";
import { location, lose, lossOf, observedSnapshot, pairs, type Setup, service, settledCluster } from "./fixtures.ts";

const WEB = { resources: service("web"), constraints: location("web", "n1", 100) + location("web", "n2", 50) };
const OPTIONS = { timeout: 120_000 };
/** A failed preflight check. `isContained` means that the start would fail without further harm. */
const MISSING = { state: "not-ready", reason: "The program is missing.", isContained: true } as const;
const WITHOUT_RULES = { neededVotes: 2, twoNode: false, waitForAll: false, autoTieBreaker: false };

/** The verdicts for the loss of n1, n2 and so on, followed by the faults as "code@node". */
function outcome(snapshot: Snapshot, hasTime?: () => boolean): string {
  const { losses, faults } = runToCompletion(assess(snapshot, hasTime));
  const causes = faults.map(({ code, node }) => (node === undefined ? code : `${code}@${node}`));
  return [...losses.map(({ verdict }) => verdict), ...causes].join(" ");
}

test("a loss is survived only if all that it depends on is verified", OPTIONS, () => {
  const cluster = settledCluster(WEB);
  const snapshot = observedSnapshot(cluster);
  assert.equal(outcome(snapshot), "survives survives survives");
  assert.equal(outcome({ ...snapshot, board: undefined }), "unknown unknown unknown");
  assert.equal(
    outcome(observedSnapshot(cluster, { n2: { state: "unknown", reason: "" } })),
    "unknown survives survives",
  );

  // There is time to assess only the first loss.
  const time = [true];
  assert.equal(
    outcome(snapshot, () => time.pop() ?? false),
    "survives unknown unknown",
  );
});

test("a service counts as down only when every node has probed it", OPTIONS, () => {
  const constraints = ["n1", "n2", "n3"].map((node) => location("web", node, "-INFINITY")).join("");
  const snapshot = observedSnapshot(settledCluster({ ...WEB, constraints }));
  assert.deepEqual(runToCompletion(predict(snapshot)).alreadyDown, ["web"]);

  const cib = editNodeState(snapshot.report.cib, "n2", (state) => ({ ...state, children: [] }));
  assert.deepEqual(runToCompletion(predict({ ...snapshot, report: { ...snapshot.report, cib } })).alreadyDown, []);
});

const RETRIED = { "start-failure-is-fatal": false };
const onFail = (policy: string) =>
  service("web", {}, `<operations><op id="web-start" name="start" interval="0" on-fail="${policy}"/></operations>`);

// Each row: the title, the nodes whose preflight fails, the setup, the verdict for the loss of n1, and where web then
// runs.
for (const [name, unready, setup, verdict, home] of [
  ["the next node takes over", ["n2"], {}, "survives", ["n3"]],
  ["no node is left", ["n2", "n3"], {}, "fails", []],
  ["the start is retried there forever", ["n2"], { properties: RETRIED }, "fails", []],
  [
    "the next node takes over at the migration threshold",
    ["n2"],
    { properties: RETRIED, resources: service("web", { "migration-threshold": 3 }) },
    "survives",
    ["n3"],
  ],
  ["on-fail=standby leads to the next node", ["n2"], { resources: onFail("standby") }, "survives", ["n3"]],
  ["on-fail=stop keeps it down", ["n2"], { resources: onFail("stop") }, "fails", []],
  ["on-fail=block keeps it down", ["n2"], { resources: onFail("block") }, "fails", []],
  ["on-fail=fence ends quorum", ["n2"], { resources: onFail("fence") }, "fails", []],
] as const) {
  test(`after a start that fails its preflight, ${name}`, OPTIONS, () => {
    const cluster = settledCluster({ ...WEB, ...setup });
    const snapshot = observedSnapshot(cluster, Object.fromEntries(unready.map((node) => [node, MISSING])));
    const faults = unready.map((node) => `preflight@${node}`);
    assert.equal(outcome(snapshot), [verdict, "survives survives", ...faults].join(" "));
    const { effects, warnings, downtime } = lossOf(snapshot, "n1");
    const noted = verdict === "fails" ? effects[0]?.reasons : warnings;
    assert.deepEqual([effects[0]?.to, noted?.[0]?.code], [home, "preflight"]);
    assert.equal(downtime?.isLowerBound, verdict === "fails" ? undefined : true);

    // Compare the prediction with what the cluster really does.
    cluster.onAgentCall = (node, { verb, resource }) =>
      verb === "start" && resource.id === "web" && unready.some((one) => one === node)
        ? { outcome: "error", code: "generic", reason: MISSING.reason }
        : undefined;
    lose(cluster, 1);
    assert.deepEqual(
      cluster.where("web").filter((node) => node !== "n1"),
      home,
    );
  });
}

test("a failed start is a doubt if it may be fatal, or gets its node fenced", OPTIONS, () => {
  // A script's failed start is not known to be contained.
  const { isContained: _, ...ofScript } = MISSING;
  assert.equal(lossOf(observedSnapshot(settledCluster(WEB), { n2: ofScript }), "n1").verdict, "unknown");

  const five = settledCluster({ ...WEB, resources: onFail("fence"), count: 5 });
  assert.equal(lossOf(observedSnapshot(five, { n2: MISSING }), "n1").verdict, "unknown");
});

test("a failed start is followed although another instance serves", OPTIONS, () => {
  const resources = `<clone id="webs">${pairs("meta_attributes", "webs-meta", { "clone-max": 2 })}${onFail("fence")}</clone>`;
  const cluster = settledCluster({ resources, constraints: location("webs", "n1", 100) + location("webs", "n3", 100) });
  assert.notEqual(lossOf(observedSnapshot(cluster, { n2: MISSING }), "n1").verdict, "survives");
});

test("a deliberate configuration is no fault, but a lack of capacity is", OPTIONS, () => {
  const of = (setup: Setup) => outcome(observedSnapshot(settledCluster(setup)));
  const bans = location("web", "n2", "-INFINITY") + location("web", "n3", "-INFINITY");
  assert.equal(of({ ...WEB, constraints: bans }), "survives survives survives");
  assert.equal(of({ resources: service("web"), count: 1 }), "fails");

  const cpu = (id: string, count: number) => pairs("utilization", `${id}-use`, { cpu: count });
  const nodes = [4, 2, 2].map(
    (count, at) => `<node id="${at + 1}" uname="n${at + 1}">${cpu(`n${at + 1}`, count)}</node>`,
  );
  const properties = { "placement-strategy": "utilization" };
  assert.equal(
    of({ resources: service("web", {}, cpu("web", 3)), nodes: nodes.join(""), properties }),
    "fails survives survives capacity@n1",
  );
});

test("the node that would ask the arbiter must reach it", OPTIONS, () => {
  const snapshot = observedSnapshot(settledCluster({ ...WEB, count: 2 }));
  const set = [
    { name: "configuration" },
    { name: "crm_config" },
    { name: "cluster_property_set", id: "systole-cluster" },
  ];
  const attributes = { name: ARBITER, value: "0123456789abcdef" };
  const path = [...set, { name: "nvpair", id: "a" }];
  const edited = applyEdits(snapshot.report.cib, [{ edit: "set", path, attributes }]);
  assert.ok(edited.ok);
  const arbiter = { votes: true, reachable: true, text: "" };
  const report = { ...snapshot.report, cib: edited.cib, quorum: WITHOUT_RULES, arbiter };
  const fromSecond = (seen: { readonly reachesArbiter?: boolean }) => {
    const observations = [
      { node: "n1", reachesArbiter: true },
      { node: "n2", ...seen },
    ];
    return outcome({
      ...snapshot,
      report,
      observations: observations.map((one) => ({ ...one, fencingProblems: [], clockAheadMs: 0 })),
    });
  };

  assert.equal(fromSecond({ reachesArbiter: true }), "survives survives");
  assert.equal(fromSecond({ reachesArbiter: false }), "fails survives arbiter");
  assert.equal(fromSecond({}), "unknown survives");
});

test("a quorum device counts only while it votes", OPTIONS, () => {
  const snapshot = observedSnapshot(settledCluster({ ...WEB, count: 2 }));
  const withDevice = (device: number) => {
    const { standing } = snapshot.report;
    const view = { ...standing.view, backendVotes: { expected: 3, twoNode: false, device } };
    const report = { ...snapshot.report, quorum: WITHOUT_RULES, standing: { ...standing, view, expectedVotes: 3 } };
    return outcome({ ...snapshot, report });
  };
  assert.equal(withDevice(1), "survives survives");
  assert.equal(withDevice(0), "fails fails quorum-device");
});

test("a half continues only if the cluster engine gives it quorum too", OPTIONS, () => {
  const snapshot = observedSnapshot(settledCluster({ ...WEB, count: 2 }));
  const withEngine = (twoNode: boolean, rules: object) => {
    const { standing } = snapshot.report;
    const view = { ...standing.view, backendVotes: { expected: 2, twoNode } };
    const report = { ...snapshot.report, quorum: { ...WITHOUT_RULES, ...rules }, standing: { ...standing, view } };
    return outcome({ ...snapshot, report });
  };

  assert.equal(withEngine(true, { twoNode: true }), "survives survives");
  assert.equal(withEngine(false, { twoNode: true }), "fails fails");
  assert.equal(withEngine(false, { autoTieBreaker: true }), "fails unknown");
});

test("what only another member knows counts: a device that it distrusts, and its clock", OPTIONS, () => {
  const snapshot = observedSnapshot(settledCluster(WEB));
  const seen = (fencingProblems: readonly string[], clockAheadMs: number) =>
    outcome({ ...snapshot, observations: [{ node: "n3", fencingProblems, clockAheadMs }] });
  assert.equal(
    seen([`${formatFalseOff("power", "n2")}.`], 400),
    "fails fails fails fence-device@n1 fence-device@n2 fence-device@n3",
  );
  assert.equal(seen([], -2_000), "survives survives survives clock-skew@n3");
});

test("a member that lists the devices that it distrusts is judged by that list, not by its texts", OPTIONS, () => {
  const snapshot = observedSnapshot(settledCluster(WEB));
  const seen = (device: string, fencingProblems: readonly string[]) => {
    const distrustedDevices = [{ device, target: "n2" }];
    return outcome({
      ...snapshot,
      observations: [{ node: "n3", fencingProblems, distrustedDevices, clockAheadMs: 0 }],
    });
  };
  assert.equal(seen("power", ["Reworded."]), "fails fails fails fence-device@n1 fence-device@n2 fence-device@n3");
  assert.equal(seen("other", [`${formatFalseOff("power", "n2")}.`]), "survives survives survives");
});

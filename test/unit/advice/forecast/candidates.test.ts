// The prediction for a service whose agent reports its failover candidates, and for reports that are outdated or
// missing.

import assert from "node:assert/strict";
import { test } from "node:test";
import { assess } from "../../../../runtime/advice/forecast/assess.ts";
import type { Snapshot } from "../../../../runtime/advice/forecast/predict.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { reportAttribute, reportText } from "../../../../runtime/model/records/resource-report.ts";
import { sharedRecordEdit } from "../../../../runtime/model/records/shared-record.ts";
import { runToCompletion } from "../../../../runtime/model/steps.ts";
import { attributeEdit } from "../../../../runtime/services/attributes/edits.ts";
import type { FailoverReport } from "../../../../sdk/mod.ts";
import { parseMonitorResult } from "../../../../sdk/monitor-result.ts";
import { clone, location, lossOf, observedSnapshot, redacted, setAttribute, settledCluster } from "./fixtures.ts";

/** A snapshot of a cluster in which n1 is the primary of passdb. */
function running(constraints = ""): Snapshot {
  const resources = clone("passdb", { promotable: true, notify: true });
  const cluster = settledCluster({
    resources,
    constraints,
    after: (one) => setAttribute(one, 1, "master-passdb", "1000"),
  });
  return observedSnapshot(cluster);
}

const ALL = running();
const WITHOUT_N3 = running(location("passdb-clone", "n3", "-INFINITY"));
const SYNCHRONOUS = {
  candidates: ["n2", "n3"],
  dependsOn: ["n2", "n3"],
  writeQuorum: { count: 1, nodes: ["n2", "n3"] },
};

interface State {
  readonly base?: Snapshot;
  /** The id of the node that has the report. */
  readonly reporter?: string;
  /** The promotion scores of n2 and n3. */
  readonly scores?: readonly (string | null)[];
  /** Whether the agent keeps a shared record. */
  readonly hasRecord?: boolean;
}

/** A snapshot in which the agent has reported `failover`. */
function reporting(failover: FailoverReport | undefined, state: State = {}): Snapshot {
  const { base = ALL, reporter = "1", scores = ["100", "100"], hasRecord = true } = state;
  const { cib } = base.report;
  const edits = [
    attributeEdit(cib, reporter, reportAttribute("passdb"), reportText(failover === undefined ? {} : { failover })),
    ...scores.map((score, at) => attributeEdit(cib, `${at + 2}`, "master-passdb", score)),
    hasRecord ? sharedRecordEdit(cib, "passdb", "opaque") : undefined,
  ];

  const result = applyEdits(
    cib,
    edits.flatMap((edit) => edit ?? []),
  );
  assert.ok(result.ok);
  return { ...base, report: { ...base.report, cib: redacted(result.cib) } };
}

/**
 * The prediction for the loss of a node: the verdict, the effect on passdb, its new nodes, and the codes of all
 * reasons, doubts and warnings.
 */
function fate(snapshot: Snapshot, node = "n1"): string {
  const { verdict, effects, warnings, doubts } = lossOf(snapshot, node);
  const { kind, to, reasons } = effects[0] ?? assert.fail();
  return [verdict, kind, ...to, ...[...reasons, ...doubts, ...warnings].map(({ code }) => code)].join(" ");
}

test("the report decides who may be promoted, and the scores rank the candidates", () => {
  assert.equal(fate(reporting({ candidates: ["n3"], isAsynchronous: true })), "survives promoted n3 asynchronous");
  assert.equal(fate(reporting({ candidates: ["n2", "n3"] }, { scores: ["90", "100"] })), "survives promoted n3");
  assert.equal(fate(reporting({ candidates: [], cause: "out-of-sync" })), "fails unpromoted out-of-sync");
});

test("an agent's own reason is shown, and is a fault", () => {
  const snapshot = reporting({ candidates: [], reason: "the witness is away" });
  assert.equal(fate(snapshot), "fails unpromoted no-candidate");

  const { faults } = runToCompletion(assess(snapshot));
  assert.deepEqual(
    faults.map(({ code }) => code),
    ["replication"],
  );
  assert.match(faults[0]?.text ?? "", /the witness is away/);
});

test("a report from before a replica stopped or restarted promises nothing", () => {
  const stopped = { base: WITHOUT_N3 };
  assert.equal(fate(reporting({ candidates: ["n3"] }, stopped)), "fails unpromoted no-replica");
  assert.equal(fate(reporting(SYNCHRONOUS, stopped)), "fails unpromoted followers-absent");
  assert.equal(fate(reporting(SYNCHRONOUS, stopped), "n2"), "fails stalled no-standby");

  const restarted = { scores: ["100", null] };
  assert.equal(fate(reporting({ candidates: ["n3"] }, restarted)), "unknown promoted n3 replica-unready");
  assert.equal(
    fate(reporting({ candidates: ["n2"], dependsOn: ["n3"] }, restarted)),
    "unknown promoted n2 replica-unready",
  );
  assert.equal(fate(reporting(SYNCHRONOUS, restarted), "n2"), "unknown reduced replica-unready");
  assert.equal(fate(reporting({ candidates: ["n2", "n3"] }, restarted)), "survives promoted n2");
});

test("without a report of the primary, scores suffice only for an agent that keeps no record", () => {
  const scores = ["100", "5"];
  assert.equal(fate(reporting(undefined, { scores, hasRecord: false })), "survives promoted n2");
  assert.equal(fate(reporting(undefined, { scores })), "unknown promoted n2 candidates-unknown");
  assert.equal(fate(reporting(undefined, { scores }), "n3"), "unknown reduced candidates-unknown");
  assert.equal(
    fate(reporting({ candidates: ["n2"] }, { scores, reporter: "3" })),
    "unknown promoted n2 candidates-unknown",
  );
});

test("writes stall when no replica is left that confirms them", () => {
  assert.match(fate(reporting(SYNCHRONOUS)), /^survives promoted n[23]$/);
  assert.equal(fate(reporting(SYNCHRONOUS), "n2"), "survives reduced");

  const onlyN2 = { candidates: ["n2"], writeQuorum: { count: 1, nodes: ["n2"] } };
  assert.equal(fate(reporting(onlyN2, { base: WITHOUT_N3 })), "fails stalled n2 no-standby");
  assert.equal(fate(reporting(onlyN2)), "unknown promoted n2 replica-unready");
  assert.equal(fate(reporting(onlyN2), "n2"), "fails stalled no-standby");
  assert.equal(fate(reporting(onlyN2), "n3"), "survives reduced");
});

test("a report with any invalid member, or from a replica, is dropped whole", () => {
  // Returns the report that is accepted, and the number of problems.
  const parsed = (state: string, failover: unknown) => {
    const result = parseMonitorResult({ state, failover });
    assert.ok(result !== undefined && "problems" in result);
    return [result.report?.failover, result.problems.length];
  };
  assert.deepEqual(parsed("promoted", { ...SYNCHRONOUS, candidates: ["n3", "n2"] }), [SYNCHRONOUS, 0]);
  assert.deepEqual(parsed("running", SYNCHRONOUS), [undefined, 1]);

  const flaws = [
    { candidates: "n2" },
    { dependsOn: [2] },
    { writeQuorum: { count: 1 } },
    { cause: "x" },
    { dependOn: [] },
  ];
  for (const flaw of flaws) assert.deepEqual(parsed("promoted", { ...SYNCHRONOUS, ...flaw }), [undefined, 1]);
});

test("hanging writes are a fault only if a replica is missing that the configuration provides", () => {
  const causes = (base: Snapshot) => {
    const failover = { candidates: ["n2"], writeQuorum: { count: 1, nodes: ["n2"] } };
    const snapshot = reporting(failover, { base, scores: ["100", null] });
    const { faults } = runToCompletion(assess(snapshot));
    return [lossOf(snapshot, "n2").cause, ...faults.map(({ code }) => code)];
  };
  const cutOff = running(
    `<rsc_location id="uplink" rsc="passdb-clone"><rule id="rule" score="-INFINITY">
      <expression id="on-n3" attribute="#uname" operation="eq" value="n3"/>
      <expression id="unmeasured" attribute="pingd" operation="not_defined"/>
    </rule></rsc_location>`,
  );

  assert.deepEqual(causes(WITHOUT_N3), ["configuration"]);
  assert.deepEqual(causes(cutOff), ["defect", "failover-fails"]);
});

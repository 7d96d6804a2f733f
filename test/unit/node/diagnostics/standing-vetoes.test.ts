// A node regularly asks the agent of its primary whether it would veto a switchover. Tests which refusals change the
// verdict, and which become a problem.

import assert from "node:assert/strict";
import { test } from "node:test";
import { assess } from "../../../../runtime/advice/forecast/assess.ts";
import { INTERVAL_MS, RETRY_MS, StandingVetoes } from "../../../../runtime/advice/standbys/rounds/standing-vetoes.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { momentAt } from "../../../../runtime/model/cib/moment.ts";
import { reportAttribute, reportText } from "../../../../runtime/model/records/resource-report.ts";
import { runToCompletion } from "../../../../runtime/model/steps.ts";
import { attributeEdit } from "../../../../runtime/services/attributes/edits.ts";
import type { AgentRequest, RequestOutcome } from "../../../../runtime/services/messages.ts";
import { clone, observedSnapshot, setAttribute, settledCluster } from "../../advice/forecast/fixtures.ts";

const SNAPSHOT = observedSnapshot(
  settledCluster({
    resources: clone("db", { promotable: true }),
    after: (cluster) => setAttribute(cluster, 1, "master-db", "1000"),
  }),
);
const CLEAR = ["survives"];
const refusal = (reason: string): RequestOutcome => ({ outcome: "refused", code: "agent-refused", reason });

/** n1 is the primary, and n2 its only candidate. */
class Primary {
  cib = SNAPSHOT.report.cib;
  nowMs = 0;
  answer = (): RequestOutcome => refusal("no login");
  readonly requests: AgentRequest[] = [];
  readonly agents = {
    request: async (request: AgentRequest) => {
      this.requests.push(request);
      return this.answer();
    },
  };
  readonly vetoes = new StandingVetoes(
    { self: { id: 1, name: "n1" }, host: this, moment: () => momentAt(0) },
    () => this.nowMs,
    new AbortController().signal,
  );

  constructor() {
    for (const node of ["2", "3"]) this.attribute("master-db", "100", node);
    this.attribute(reportAttribute("db"), reportText({ failover: { candidates: ["n2"] } }));
  }

  pendingAttribute = () => undefined;

  attribute(name: string, value: string | null, node = "1"): void {
    const edited = applyEdits(this.cib, [attributeEdit(this.cib, node, name, value) ?? []].flat());
    assert.ok(edited.ok);
    this.cib = edited.cib;
  }

  /** Lets `durationMs` pass. Returns the verdict for the loss of n1, followed by the problems as "CODE NODE". */
  async assessedAfter(durationMs: number) {
    for (const endMs = this.nowMs + durationMs; this.nowMs < endMs; this.nowMs += RETRY_MS) await this.vetoes.askDue();

    const { losses, faults } = runToCompletion(assess({ ...SNAPSHOT, report: { ...SNAPSHOT.report, cib: this.cib } }));
    return [losses[0]?.verdict, ...faults.map(({ code, node }) => `${code} ${node}`)];
  }
}

test("a refusal is a doubt at once, a fault when it lasts, and ends with the repair", async () => {
  const primary = new Primary();
  await primary.vetoes.askAll();
  assert.deepEqual(await primary.assessedAfter(INTERVAL_MS), ["unknown"]);
  assert.deepEqual(await primary.assessedAfter(RETRY_MS), ["unknown", "veto n2"]);

  primary.answer = () => ({ outcome: "refused", code: "timeout", reason: "late" });
  assert.deepEqual(await primary.assessedAfter(RETRY_MS), ["unknown", "veto n2"]);

  primary.answer = () => ({ outcome: "done", text: "" });
  assert.deepEqual(await primary.assessedAfter(RETRY_MS), CLEAR);
  for (const { meta } of primary.requests) assert.deepEqual(meta, { target: "n2", preview: "true" });
});

test("lag is no finding, and is asked about only once in an interval", async () => {
  const primary = new Primary();
  primary.answer = () => refusal(`${primary.requests.length} bytes behind`);
  assert.deepEqual(await primary.assessedAfter(3 * INTERVAL_MS), CLEAR);
  assert.equal(primary.requests.length, 3 * 2);
});

test("a veto ends when its target leaves", async () => {
  const primary = new Primary();
  assert.ok((await primary.assessedAfter(2 * INTERVAL_MS)).includes("veto n2"));

  primary.attribute("master-db", null, "2");
  primary.vetoes.changed();
  assert.ok(!(await primary.assessedAfter(0)).includes("veto n2"));
});

test("no agent is asked in maintenance", async () => {
  const primary = new Primary();
  primary.attribute("maintenance", "true");
  await primary.vetoes.askAll();
  assert.deepEqual(primary.requests, []);
});

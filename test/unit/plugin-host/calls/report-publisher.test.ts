// Tests that reports reach their attribute promptly, and that a fast monitor does not flood the CIB. `open` gives a
// publisher with a fake clock, and a node whose one attribute counts its reads and writes.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { reportAttribute, reportText } from "../../../../runtime/model/records/resource-report.ts";
import { ReportPublisher } from "../../../../runtime/plugin-host/calls/report-publisher.ts";

const NAME = reportAttribute("db");

function open(t: TestContext, initialValue?: string) {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const node = { value: initialValue, writes: 0, reads: 0, nowMs: 0 };
  const attributes = {
    get() {
      node.reads += 1;
      return node.value;
    },
    set(name: string, value: string | null) {
      assert.equal(name, NAME);
      node.writes += 1;
      node.value = value ?? undefined;
    },
  };
  const pass = (ms: number): void => {
    node.nowMs += ms;
    t.mock.timers.tick(ms);
  };
  return { node, pass, publisher: new ReportPublisher(attributes, () => node.nowMs) };
}

test("figures that change in every monitor are written rarely, and the last ones always", (t) => {
  const { node, pass, publisher } = open(t);
  for (let lagBytes = 1; lagBytes <= 238; lagBytes += 1) {
    publisher.publish("db:0", { figures: { lagBytes } });
    pass(250);
  }
  pass(5_000);
  assert.equal(node.value, reportText({ figures: { lagBytes: 238 } }));
  assert.equal(node.writes, 13);
});

test("a degradation waits a second at most, and a withdrawal not at all", (t) => {
  const { node, pass, publisher } = open(t);
  publisher.publish("db:0", { figures: { lagBytes: 0 } });
  publisher.publish("db:0", { degraded: "behind" });
  pass(1_000);
  assert.equal(node.value, reportText({ degraded: "behind" }));
  publisher.publish("db:0", { degraded: "far behind" });
  publisher.publish("db:0", undefined);
  assert.equal(node.value, undefined);
  pass(10_000);
  assert.equal(node.value, undefined);
});

test("an unchanged report is written again only if the attribute was lost", (t) => {
  const { node, pass, publisher } = open(t);
  for (const isLost of [false, false, true]) {
    if (isLost) node.value = undefined;
    publisher.publish("db:0", { detail: "streaming" });
    pass(10_000);
  }
  assert.deepEqual([node.value, node.writes], [reportText({ detail: "streaming" }), 2]);
});

test("a report from before a restart is removed by a result without a report", (t) => {
  const { node, publisher } = open(t, '{"degraded":"old"}');
  publisher.publish("db:0", undefined);
  assert.equal(node.value, undefined);
});

test("monitors that never report write nothing, and read once", (t) => {
  const { node, publisher } = open(t);
  for (let count = 0; count < 5; count += 1) publisher.publish("db:0", undefined);
  assert.deepEqual([node.reads, node.writes], [1, 0]);
});

test("a healthy instance does not hide a degraded one on the same node", (t) => {
  const { node, pass, publisher } = open(t);
  publisher.publish("db:0", { detail: "fine" });
  publisher.publish("db:1", { degraded: "behind" });
  publisher.publish("db:0", { detail: "fine" });
  publisher.publish("db:2", undefined);
  pass(1_000);
  assert.equal(node.value, reportText({ degraded: "behind" }));
});

test("the loss of a failover candidate is written at once, and its return after the gap", (t) => {
  const { node, publisher } = open(t);
  const reports = [["n2", "n3"], ["n3"], ["n2", "n3"]].map((candidates) => ({ failover: { candidates } }));
  for (const report of reports) publisher.publish("db:0", report);
  assert.equal(node.value, reportText(reports[1]));
});

test("the start of an outage is written at once, and its end after the gap", (t) => {
  const { node, publisher } = open(t);
  const blocked = { degraded: "commits wait", unavailable: "commits wait" };
  for (const report of [{ detail: "fine" }, blocked, { detail: "fine" }]) publisher.publish("db:0", report);
  assert.equal(node.value, reportText(blocked));
});

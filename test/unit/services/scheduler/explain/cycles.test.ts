// Tests that plans can run to completion: actions that would wait forever are omitted, with a reason.

import assert from "node:assert/strict";
import { test } from "node:test";
import { md5Hex } from "../../../../../runtime/os/md5.ts";
import { schedule } from "../../../../../runtime/services/scheduler/schedule.ts";
import { cibFromLines } from "../../../../golden/scheduler/cib-text.ts";

function plan(lines: string) {
  return schedule(cibFromLines(lines), { nowEpochSeconds: 2_000_000, md5Hex });
}

const CIRCLE = `nodes n1
property stonith-enabled=false
primitive a
primitive b
primitive c
order a then b
order b then a
order b then c`;

test("actions in a cycle are omitted with their dependents, and the orders are named", () => {
  const { graph, problems } = plan(CIRCLE);
  const operations = graph.synapses.map(({ action }) => action.operation);
  assert.deepEqual([...new Set(operations)], ["monitor"]);
  const [problem] = problems.filter(({ code }) => code === "order-circle");
  assert.equal(problem?.element, "order-1");
  assert.match(
    problem?.text ?? "",
    /wait for each other, so 3 actions are left out of the plan\. Change or remove one/,
  );
});

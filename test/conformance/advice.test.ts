// Tests that the conformance kit advises an agent with `notify` to declare it in `cloneMeta`, and reports no violation.

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineResourceAgent } from "systole/sdk";
import { conformResourceAgent, findingsIn } from "systole/sdk/testing";
import dummy from "../../plugins/agents/dummy.ts";

const notify = async () => {};

for (const [what, more, count] of [
  ["notify and no cloneMeta", { notify }, 1],
  ["notify and another cloneMeta", { notify, cloneMeta: { ordered: "true" } }, 1],
  ["notify and its cloneMeta", { notify, cloneMeta: { notify: "true" } }, 0],
  ["neither", {}, 0],
] as const) {
  test(`an agent with ${what} passes, with ${count} advice`, async () => {
    const report = await conformResourceAgent(defineResourceAgent({ ...dummy.spec, ...more }));
    assert.deepEqual([findingsIn(report), report.advice?.length ?? 0], [[], count]);
  });
}

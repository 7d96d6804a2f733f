// Test support for replicated agents: the fake record, and the type of a monitor's result.

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineResourceAgent, type ResourceReport, type ResourceState, Type } from "systole/sdk";
import { createFakeWorld, type FakeRecord } from "systole/sdk/testing";
import type { Proven, Same } from "../../../runtime/protocol/peer/type-equality.ts";

const common = { name: "a", summary: "An agent", parameters: Type.Object({}), async start() {}, async stop() {} };
const plain = defineResourceAgent({
  ...common,
  monitor: async ({ node }) => (node === "n1" ? "running" : { failed: "elsewhere" }),
});
const reporting = defineResourceAgent({
  ...common,
  monitor: async ({ node }) => (node === "n1" ? "stopped" : { state: "running", degraded: "behind" }),
});

/** Code that calls a monitor which never reports need not know of reports. */
export type AnswerProofs = [
  Proven<Same<Awaited<ReturnType<typeof plain.spec.monitor>>, ResourceState>>,
  Proven<Same<Awaited<ReturnType<typeof reporting.spec.monitor>>, ResourceState | ResourceReport>>,
];

test("fake worlds share a record, which can fail as a real one does", async () => {
  const record: FakeRecord = {};
  const one = createFakeWorld({ record }).context({}).record;
  const other = createFakeWorld({ record }).context({}).record;
  assert.equal(await one.replace(undefined, "n1"), true);
  assert.equal(await other.replace(undefined, "n2"), false);
  record.fault = "no-quorum";
  await assert.rejects(other.replace("n1", "n2"), { code: "generic" });
  assert.equal(await one.get(), "n1");
  record.fault = "unknown-outcome";
  await assert.rejects(other.replace("n1", "n2"), { code: "generic" });
  assert.equal(await one.get(), "n2");
});

test("a fake world gives a monitor its interval, and records rechecks", async () => {
  const world = createFakeWorld();
  const { schedule } = world.context({}, { intervalMs: 2_000 });
  await schedule.recheck((await schedule.intervalMs()) / 4);
  assert.deepEqual(world.rechecks, [500]);
});

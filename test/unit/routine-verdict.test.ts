// The soak `routine` fails on any disruption that the plan of a command did not announce, and on a late failover.

import assert from "node:assert/strict";
import { test } from "node:test";
import { lateness } from "../soak/routine/failovers.ts";
import { type Observed, unplanned } from "../soak/routine/verdict.ts";

const operation = (code: string, resource: string) => ({
  kind: "operation",
  code,
  resource,
  text: `${code} ${resource}`,
});
const RESTARTED: Observed = {
  events: [operation("monitor-done", "db"), operation("stop", "web"), operation("start", "web")],
  replaced: ["web"],
  clients: [{ name: "requests", needs: ["web"], errors: 2 }],
};

test("a restart is excused only by a plan that interrupts that service", () => {
  assert.deepEqual(unplanned([{ verb: "Restart", subject: "web" }], RESTARTED), []);
  for (const plan of [[], [{ verb: "Reload", subject: "web" }], [{ verb: "Restart", subject: "db:0" }]])
    assert.deepEqual(unplanned(plan, RESTARTED), ["stop web", "start web", "web was replaced", "2 requests failed"]);
});

test("no plan excuses a failure or a fence", () => {
  const events = [operation("start-failed", "web"), { kind: "fence", code: "done", text: "fenced" }];
  const found = unplanned([{ verb: "Restart", subject: "web" }], { events, replaced: [], clients: [] });
  assert.deepEqual(found, ["start-failed web", "fenced"]);
});

test("a failover may take the detection time, the fence and a second", () => {
  const failover = { step: "", victim: "r1", detectionMs: 5_000, fenceMs: 300, residentMs: 6_300, clientsMs: {} };
  assert.deepEqual(lateness(failover), []);
  assert.equal(lateness({ ...failover, residentMs: 6_301 }).length, 1);
  assert.equal(lateness({ ...failover, clientsMs: { writes: Number.POSITIVE_INFINITY } }).length, 1);
});

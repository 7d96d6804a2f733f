// Tests that the warning of late heartbeats comes long before the view in which a takeover can begin. Three nodes run
// on a simulated network (`MembershipNet`), and node 1's warnings are counted.

import assert from "node:assert/strict";
import { test } from "node:test";
import { MembershipNet } from "../../../sim/membership-net.ts";

const TIMES = { detectionTimeoutMs: 1_000, heartbeatIntervalMs: 200 };

function warningsMs(net: MembershipNet): number[] {
  return net.events.filter(({ node, effect }) => node === 1 && effect.type === "late").map(({ atMs }) => atMs);
}

function healthy(backendViews: boolean): MembershipNet {
  const net = new MembershipNet({ nodes: 3, ...TIMES, backendViews });
  net.startAll();
  const view = { ring: "r1", members: net.ids, quorate: true };
  if (backendViews) for (const id of net.ids) net.input(id, { type: "backend-view", view });

  net.run(10_000);
  assert.ok(net.agree(net.ids));
  assert.deepEqual(warningsMs(net), []);
  return net;
}

test("a crash is announced half the detection timeout before the new view, and not after it", () => {
  const net = healthy(false);
  net.crash(3);
  assert.ok(net.runUntil(() => net.agree([1, 2]), 2_000));
  const [firstMs = Number.POSITIVE_INFINITY] = warningsMs(net);
  assert.ok(net.nowMs - firstMs >= TIMES.detectionTimeoutMs / 2);

  const count = warningsMs(net).length;
  net.run(10_000);
  assert.equal(warningsMs(net).length, count);
});

test("the warning lasts while a backend with its own membership has yet to notice", () => {
  const net = healthy(true);
  net.crash(3);
  net.run(TIMES.detectionTimeoutMs);
  assert.equal(warningsMs(net).length, 1);

  net.run(5 * TIMES.detectionTimeoutMs);
  assert.ok(warningsMs(net).length > 5);
});

// Tests that a leave does not overtake earlier messages, and does not wait forever for them. `MembershipNet` runs the
// nodes on a simulated network.

import assert from "node:assert/strict";
import { test } from "node:test";
import { longestLeaveMs } from "../../../runtime/kernel/membership/leave-time.ts";
import { MembershipNet } from "../../sim/membership-net.ts";

/** Node 1 sends a message and leaves, and so many fragments are lost. Returns the types of node 2's effects. */
function leavingAfterMessage(lostFragments: number): string[] {
  const net = new MembershipNet({ nodes: 2 });
  net.startAll();
  net.run(1_000);
  const before = net.events.length;
  let lost = 0;
  net.filter = (_from, _to, _link, { type }) => type !== "fragment" || lost++ >= lostFragments;
  net.input(1, { type: "submit", to: 2, bytes: new Uint8Array([1]) });
  net.input(1, { type: "leave" });
  net.run(3_000);
  assert.deepEqual(
    net.viewOf(2)?.departures.map(({ cause }) => cause),
    ["left"],
  );
  const received = net.events.slice(before).filter(({ node, effect }) => node === 2 && effect.type !== "note");
  return received.map(({ effect }) => effect.type);
}

test("a message that is lost once arrives before the view without its sender", () => {
  assert.deepEqual(leavingAfterMessage(1), ["deliver", "view"]);
});

test("a node whose message never gets through still leaves cleanly", () => {
  assert.deepEqual(leavingAfterMessage(Number.POSITIVE_INFINITY), ["view"]);
});

for (const [title, leaving] of [
  ["all nodes leave at once without waiting for each other", [1, 2, 3]],
  ["two nodes leave at once, and wait only for the one that stays", [1, 2]],
] as const) {
  test(title, () => {
    const net = new MembershipNet({ nodes: 3, heartbeatIntervalMs: 1_000, detectionTimeoutMs: 10_000 });
    net.startAll();
    net.run(10_000);

    for (const node of leaving) net.input(node, { type: "leave" });
    net.run(1_000);

    const gone = net.events.filter(({ effect }) => effect.type === "gone").map(({ node }) => node);
    assert.deepEqual(new Set(gone), new Set(leaving));
    const departures = net.events.flatMap(({ effect }) => (effect.type === "view" ? effect.view.departures : []));
    assert.ok(departures.every(({ cause }) => cause === "left"));
  });
}

test("a leave that nobody acknowledges takes as long as the main thread expects", () => {
  const timing = { heartbeatIntervalMs: 1_000, detectionTimeoutMs: 10_000 };
  const net = new MembershipNet({ nodes: 2, ...timing });
  net.startAll();
  net.run(10_000);
  const startMs = net.nowMs;

  net.filter = (_from, _to, _link, { type }) => type !== "fragment" && type !== "leave";
  net.input(1, { type: "submit", to: 2, bytes: new Uint8Array([1]) });
  net.input(1, { type: "leave" });
  net.run(longestLeaveMs(timing) + 1);

  const gone = net.events.find(({ effect }) => effect.type === "gone");
  assert.ok(gone !== undefined && gone.atMs >= startMs + timing.detectionTimeoutMs);
});

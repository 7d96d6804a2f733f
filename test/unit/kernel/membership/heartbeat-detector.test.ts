// Tests failure detection by heartbeats and probes, on a simulated network under virtual time (`MembershipNet`).

import assert from "node:assert/strict";
import { test } from "node:test";
import { Membership } from "../../../../runtime/kernel/membership/membership.ts";
import { MembershipNet, type MembershipNetOptions } from "../../../sim/membership-net.ts";

/** Three nodes in one view, with the default timeouts. Also records which nodes were probed for a heartbeat. */
function formed(options: Partial<MembershipNetOptions> = {}) {
  const net = new MembershipNet({ nodes: 3, heartbeatIntervalMs: 200, detectionTimeoutMs: 1_000, ...options });
  const probed: number[] = [];
  net.filter = (_from, to, _link, { type }) => {
    if (type === "hail") probed.push(to);
    return true;
  };
  net.startAll();
  assert.ok(net.runUntil(() => net.agree(net.ids), 2_000));
  return { net, probed };
}

function falseAlarmsInAnHour(net: MembershipNet): number {
  net.loss = 0.2;
  net.run(3_600_000);
  return net.events.filter(({ effect }) => effect.type === "note" && effect.code === "peer-silent").length;
}

test("a link that loses a fifth of its datagrams evicts no node", () => {
  assert.equal(falseAlarmsInAnHour(formed().net), 0);
});

test("no probes are sent while all are reachable; a dead node is probed a few times, and declared failed in time", () => {
  const { net, probed } = formed();
  net.run(10_000);
  assert.equal(probed.length, 0);
  net.crash(3);
  assert.ok(net.runUntil(() => net.agree([1, 2]), 1_005));
  net.run(10_000);
  assert.deepEqual(new Set(probed), new Set([3]));
  assert.ok(probed.length <= 26, `${probed.length} times`);
});

test("a node whose main thread hangs does not answer", () => {
  const { net, probed } = formed({ mainSilenceMs: 3_000 });
  for (let turn = 0; turn < 9; turn += 1) {
    for (const id of [1, 2]) net.input(id, { type: "alive" });
    net.run(500);
  }
  assert.ok(probed.includes(3));
  assert.ok(net.agree([1, 2]));
});

test("among healthy peers, a node's timer fires only for its own heartbeats", (t) => {
  const { net } = formed();
  net.run(2_000);

  const input = t.mock.method(net, "input");
  net.run(10_000);
  const ticks = input.mock.calls.filter(({ arguments: [id, { type }] }) => id === 1 && type === "tick");
  assert.equal(ticks.length, 10_000 / 200);
});

test("a late heartbeat does not delay the next ones, and missed ones are not repeated", () => {
  const membership = new Membership(formed().net.config(1, 1));
  const sendsAt = (nowMs: number) => membership.step({ type: "tick" }, nowMs).filter(({ type }) => type === "send");
  sendsAt(0);

  for (const [nowMs, nextMs] of [
    [203, 400],
    [401, 600],
    [1_050, 1_200],
  ] as const) {
    assert.equal(sendsAt(nowMs).length, 2);
    sendsAt(nowMs + 100);
    assert.equal(membership.deadlineMs(), nextMs);
  }
});

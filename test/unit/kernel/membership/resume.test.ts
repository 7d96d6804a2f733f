// Tests what a node concludes after a pause during which it was evicted. It notes "slept" if it finds that it was
// evicted, and "woke" if its view is still valid.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Membership } from "../../../../runtime/kernel/membership/membership.ts";
import { MembershipNet } from "../../../sim/membership-net.ts";

const isVerdict = (code: string) => code === "slept" || code === "woke";

test("a node that was stopped before its last heartbeat left reports its eviction", () => {
  for (const nodes of [2, 3]) {
    const net = new MembershipNet({ nodes });
    net.startAll();
    net.run(500);

    net.filter = (from) => {
      if (from === 2) net.pause(2);
      return from !== 2;
    };
    assert.ok(net.runUntil(() => !net.membersSeenBy(1).includes("2"), 2_000));
    net.filter = () => true;
    net.resume(2);
    net.run(500);

    const codes = net.events.flatMap(({ effect }) => (effect.type === "note" ? [effect.code] : []));
    assert.deepEqual(codes.filter(isVerdict), ["slept"]);
    assert.ok(net.agree(net.ids));
  }
});

test("queued heartbeats do not confirm the view, even if the node stalls again before it reads them", () => {
  const membership = new Membership(new MembershipNet({ nodes: 2 }).config(2, 1));
  const members = [1, 2].map((id) => ({ id, incarnation: 1, featureLevel: 7, primaryNumber: 0, seniority: 0 }));
  const source = { type: "datagram", from: 1, link: 0 } as const;
  const heartbeat = (sequence: number, number: number, nowMs: number) => {
    const state = { heard: members.slice(1), view: { number, proposer: 1 }, promised: number, featureLevel: 7 };
    return membership.step({ ...source, datagram: { type: "heartbeat", incarnation: 1, sequence, ...state } }, nowMs);
  };

  const view = { id: { number: 2, proposer: 1 }, members, departures: [] };
  heartbeat(1, 1, 0);
  membership.step({ ...source, datagram: { type: "propose", incarnation: 1, id: view.id, members } }, 1);
  membership.step({ ...source, datagram: { type: "install", incarnation: 1, view } }, 2);
  assert.equal(membership.view, view);

  membership.step({ type: "tick" }, 3_000);
  const effects = [...heartbeat(2, 2, 3_080), ...heartbeat(3, 2, 3_081), ...heartbeat(4, 3, 3_082)];

  const codes = effects.flatMap((effect) => (effect.type === "note" ? [effect.code] : []));
  assert.deepEqual(codes.filter(isVerdict), ["slept"]);
});

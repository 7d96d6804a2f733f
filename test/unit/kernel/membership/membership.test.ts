// Tests view agreement through starts, failures, partitions, restarts and pauses. `MembershipNet` runs the nodes on a
// simulated network under virtual time, with a detection timeout of 1,000 ms. `assertAgree` runs it until the given
// nodes have one view of each other.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Membership } from "../../../../runtime/kernel/membership/membership.ts";
import type { View } from "../../../../runtime/kernel/membership/view.ts";
import { FEATURE_LEVEL } from "../../../../runtime/kernel/release.ts";
import { MembershipNet, type MembershipNetOptions } from "../../../sim/membership-net.ts";

/** Two round trips of the slowest datagram, and as much again for timers that fire a little apart. */
const AGREEMENT_MS = 4 * 2 * 0.5;

/** A network whose nodes have formed one stable view. */
function formed(options: MembershipNetOptions): MembershipNet {
  const net = new MembershipNet(options);
  net.startAll();
  assert.ok(
    net.runUntil(() => net.agree(net.ids), 2000),
    "the nodes form a view",
  );
  net.run(550);
  return net;
}

function assertAgree(net: MembershipNet, ids: readonly number[], withinMs: number): void {
  const fromMs = net.nowMs;
  const seen = () => net.ids.map((id) => `${id}: ${net.membersSeenBy(id)}`).join("; ");
  assert.ok(
    net.runUntil(() => net.agree(ids), withinMs),
    `${ids.join(" ")} agree within ${withinMs} ms; seen: ${seen()}`,
  );
  assert.ok(net.nowMs - fromMs <= withinMs);
}

function viewsOf(net: MembershipNet, node: number, sinceMs = 0): View[] {
  return net.events.flatMap((event) =>
    event.node === node && event.atMs >= sinceMs && event.effect.type === "view" ? [event.effect.view] : [],
  );
}

function codes(net: MembershipNet, node: number, sinceMs = 0): string[] {
  return net.events.flatMap((event) =>
    event.node === node && event.atMs >= sinceMs && event.effect.type === "note" ? [event.effect.code] : [],
  );
}

describe("membership: start", () => {
  for (const { nodes, views } of [
    { nodes: 1, views: 1 },
    { nodes: 2, views: 2 },
    { nodes: 3, views: 2 },
    { nodes: 5, views: 2 },
    { nodes: 16, views: 2 },
    { nodes: 64, views: 2 },
  ]) {
    it(`${nodes} nodes that start together form one view, not one merge after another`, () => {
      const net = new MembershipNet({ nodes });
      net.startAll();
      assertAgree(net, net.ids, 50);
      // Each node's first view is of itself alone.
      for (const id of net.ids) assert.equal(viewsOf(net, id).length, views);
      const view = net.viewOf(1);
      net.run(1500);
      assert.deepEqual(net.viewOf(1), view, "nothing changes after that");
    });
  }

  it("does not wait for nodes that are not there", () => {
    const net = new MembershipNet({ nodes: 5 });
    net.start(2);
    assert.equal(net.membersSeenBy(2), "2");
    net.start(4);
    assertAgree(net, [2, 4], 150);
  });

  it("numbers views above the last primary view on disk", () => {
    const net = new MembershipNet({ nodes: 2 });
    net.start(1);
    net.input(1, { type: "chain", chain: { primaryNumber: 41, seniority: 7 } });
    net.start(2);
    assertAgree(net, [1, 2], 200);
    const view = net.viewOf(2);
    assert.ok((view?.id.number ?? 0) > 41);
    assert.deepEqual(view?.members[0], {
      id: 1,
      incarnation: 1,
      featureLevel: FEATURE_LEVEL,
      primaryNumber: 41,
      seniority: 7,
    });
  });
});

describe("membership: failures", () => {
  for (const nodes of [2, 3, 5, 16, 64]) {
    it(`${nodes} nodes: from a death to the next view is the detection timeout and round trips`, () => {
      const net = formed({ nodes });
      const diedMs = net.nowMs;
      const victim = Math.ceil(nodes / 2);
      net.crash(victim);
      const rest = net.ids.filter((id) => id !== victim);
      assertAgree(net, rest, 1000 + AGREEMENT_MS);
      for (const id of rest) {
        const views = viewsOf(net, id, diedMs);
        assert.equal(views.length, 1, "one view, no detour");
        assert.deepEqual(views[0]?.departures, [{ id: victim, incarnation: 1, cause: "silent" }]);
      }
    });
  }

  it("reports when the departed node was last reachable", () => {
    const net = formed({ nodes: 3 });
    net.crash(3);
    net.run(1100);
    const event = net.events.findLast((each) => each.node === 1 && each.effect.type === "view");
    assert.ok(event?.effect.type === "view");
    const heardMs = event.effect.lastHeardMs["3"] ?? 0;
    assert.ok(event.atMs - heardMs >= 1000 && event.atMs - heardMs <= 1000 + AGREEMENT_MS);
    assert.deepEqual(Object.keys(event.effect.lastHeardMs), ["3"]);
  });

  it("the lowest node dies: the next one proposes, as fast", () => {
    const net = formed({ nodes: 5 });
    net.crash(1);
    assertAgree(net, [2, 3, 4, 5], 1000 + AGREEMENT_MS);
  });

  it("several die at once", () => {
    const net = formed({ nodes: 7 });
    for (const id of [1, 2, 5]) net.crash(id);
    assertAgree(net, [3, 4, 6, 7], 1000 + AGREEMENT_MS);
  });

  it("a node that is just starting does not delay the view without the dead node", () => {
    const net = new MembershipNet({ nodes: 5 });
    for (const id of [1, 2, 3, 4]) net.start(id);
    net.run(600);
    net.crash(4);
    net.run(990);
    net.start(5);
    assertAgreeWithout(net, [1, 2, 3], 4, 12 + AGREEMENT_MS);
    assertAgree(net, [1, 2, 3, 5], 200);
  });

  for (const [booted, survivor, dead] of [
    [1, 2, 3],
    [1, 3, 2],
    [2, 3, 1],
    [3, 1, 2],
  ] as const) {
    it(`node ${booted} starts while node ${survivor} still counts on the dead node ${dead}: the two form a view`, () => {
      const net = formed({ nodes: 3 });
      net.crash(booted);
      net.run(1500);
      net.crash(dead);
      net.run(400);
      // If it is the lower one, it proposes the very number that the survivor then takes for its view alone.
      net.start(booted);
      assert.ok(net.runUntil(() => net.membersSeenBy(survivor) === `${survivor}`, 600 + AGREEMENT_MS));
      assertAgree(net, [booted, survivor], 100 + AGREEMENT_MS);
      for (const id of [booted, survivor]) assert.ok(!codes(net, id).includes("peer-disagrees"));
    });
  }

  it("a late copy of the proposal of the installed view is not refused", () => {
    const net = formed({ nodes: 2 });
    const view = net.viewOf(2);
    assert.ok(view !== undefined);
    const sent: string[] = [];
    net.filter = (_from, _to, _link, datagram) => sent.push(datagram.type) > 0;
    const datagram = { type: "propose", incarnation: 1, id: view.id, members: view.members } as const;
    net.input(2, { type: "datagram", from: 1, link: 0, datagram });
    assert.ok(!sent.includes("refuse"));
  });

  it("a survivor whose last heartbeat of the victim was lost answers as soon as the others know", () => {
    const net = formed({ nodes: 3 });
    net.cut(3, 2);
    net.run(150);
    net.crash(3);
    assertAgree(net, [1, 2], 1000 + AGREEMENT_MS);
  });

  it("a lost propose, accept or install costs a retransmission, not a detection time", () => {
    for (const lost of ["propose", "accept", "install"]) {
      const net = formed({ nodes: 4 });
      net.crash(4);
      let drops = 0;
      net.filter = (_from, _to, _link, datagram) => datagram.type !== lost || ++drops > 2;
      assertAgree(net, [1, 2, 3], 1000 + 60);
      assert.ok(drops >= 2, `${lost} datagrams were lost`);
    }
  });

  it("another member forwards an install whose proposer died before delivering it", () => {
    const net = formed({ nodes: 4 });
    net.crash(4);
    net.filter = (from, to, _link, datagram) => !(datagram.type === "install" && from === 1 && to === 3);
    assert.ok(net.runUntil(() => net.membersSeenBy(2) === "1 2 3", 1100));
    net.crash(1);
    assertAgree(net, [2, 3], 1000 + 60);
  });
});

function assertAgreeWithout(net: MembershipNet, ids: readonly number[], gone: number, withinMs: number): void {
  const without = (id: number) => net.viewOf(id)?.members.every((member) => member.id !== gone) === true;
  assert.ok(
    net.runUntil(() => ids.every(without), withinMs),
    `node ${gone} is out within ${withinMs} ms`,
  );
}

describe("membership: partitions", () => {
  it("a partition makes one view a side, and one again when it heals", () => {
    const net = formed({ nodes: 5 });
    net.partition([1, 2], [3, 4, 5]);
    assertAgree(net, [1, 2], 1100);
    assertAgree(net, [3, 4, 5], 10);
    const cutViews = [net.viewOf(1), net.viewOf(3)];
    net.run(3000);
    assert.deepEqual([net.viewOf(1), net.viewOf(3)], cutViews, "both sides rest");
    net.mendAll();
    assertAgree(net, [1, 2, 3, 4, 5], 300);
  });

  it("one direction cut: both stay with the others, the one with lower preference alone", () => {
    const net = formed({ nodes: 4 });
    net.cut(1, 4);
    assertAgree(net, [1, 2, 3], 1000 + 150);
    assert.ok(net.runUntil(() => net.membersSeenBy(4) === "4", 150));
    net.run(1);
    const at = net.nowMs;
    net.run(8000);
    assert.ok(net.agree([1, 2, 3]));
    assert.equal(viewsOf(net, 1, at).length, 0, "the view of the others rests");
    assert.equal(viewsOf(net, 4, at).length, 0);
    net.mend(1, 4);
    assertAgree(net, [1, 2, 3, 4], 6000);
  });

  it("seniority decides which of two mutually unreachable nodes stays", () => {
    const net = formed({ nodes: 3 });
    net.crash(1);
    net.run(1100);
    const senior = net.viewOf(2)?.id.number ?? 0;
    for (const id of [2, 3]) net.input(id, { type: "chain", chain: { primaryNumber: senior, seniority: senior } });
    net.start(1);
    net.run(300);
    const now = net.viewOf(1)?.id.number ?? 0;
    net.input(1, { type: "chain", chain: { primaryNumber: now, seniority: now } });
    for (const id of [2, 3]) net.input(id, { type: "chain", chain: { primaryNumber: now, seniority: senior } });
    // The chain is carried by the next view, so one is made.
    net.partition([1, 2], [3]);
    net.run(1200);
    net.mendAll();
    net.run(500);
    assert.ok(net.agree([1, 2, 3]));
    net.cut(1, 3);
    net.cut(3, 1);
    assertAgree(net, [2, 3], 1000 + 150);
  });

  it("a chain of nodes settles into stable cliques", () => {
    const net = new MembershipNet({ nodes: 4 });
    for (const [a, b] of [
      [1, 3],
      [1, 4],
      [2, 4],
    ] as const) {
      net.partition([a], [b]);
    }
    net.startAll();
    net.run(1000);
    const at = net.nowMs;
    for (const id of net.ids) assert.match(net.membersSeenBy(id), /^(1 2|3 4)$/);
    net.run(10_000);
    for (const id of net.ids) assert.equal(viewsOf(net, id, at).length, 0);
  });

  it("the middle node of a chain joins the lower one, and the other is alone", () => {
    const net = formed({ nodes: 3 });
    net.partition([1], [2]);
    assertAgree(net, [1, 3], 1200);
    assert.ok(net.runUntil(() => net.membersSeenBy(2) === "2", 200));
    const at = net.nowMs;
    net.run(20_000);
    assert.equal(viewsOf(net, 1, at).length, 0);
  });

  it("one of two links cut changes nothing", () => {
    const net = formed({ nodes: 3, links: 2 });
    const at = net.nowMs;
    net.cut(1, 2, 0);
    net.cut(2, 1, 0);
    net.cut(3, 1, 1);
    net.run(5000);
    for (const id of net.ids) assert.equal(viewsOf(net, id, at).length, 0);
  });
});

describe("membership: incarnations", () => {
  it("a restart within the detection time gives a view without the node, then one with its new incarnation", () => {
    const net = formed({ nodes: 3 });
    const at = net.nowMs;
    net.crash(2);
    net.run(20);
    net.start(2);
    assertAgree(net, [1, 2, 3], 300);
    const [first, second] = viewsOf(net, 1, at);
    assert.deepEqual(
      first?.members.map(({ id }) => id),
      [1, 3],
    );
    assert.deepEqual(first?.departures, [{ id: 2, incarnation: 1, cause: "restarted" }]);
    assert.deepEqual(
      second?.members.map(({ id, incarnation }) => [id, incarnation]),
      [
        [1, 1],
        [2, 2],
        [3, 1],
      ],
    );
    assert.deepEqual(second?.departures, []);
    assert.ok(codes(net, 1, at).includes("peer-restarted"));
  });

  it("datagrams of an earlier incarnation are dropped", () => {
    const net = formed({ nodes: 2 });
    net.crash(2);
    net.run(20);
    net.start(2);
    net.run(500);
    const before = net.viewOf(1);
    const old = { type: "leave", incarnation: 1 } as const;
    net.input(1, { type: "datagram", from: 2, link: 0, datagram: old });
    net.run(500);
    assert.deepEqual(net.viewOf(1), before);
  });

  it("datagrams of unknown and departed nodes are dropped and counted", () => {
    const net = new MembershipNet({ nodes: 2 });
    const membership = new Membership(net.config(1, 1));
    const take = (from: number, incarnation: number) =>
      membership.step({ type: "datagram", from, link: 0, datagram: { type: "leave", incarnation } }, 100);
    take(9, 1);
    assert.equal(membership.dropped, 1);
    take(2, 3);
    assert.equal(membership.dropped, 1);
    take(2, 3);
    take(2, 2);
    assert.equal(membership.dropped, 3);
  });

  it("members switch to another view only if it is larger", () => {
    const net = new MembershipNet({ nodes: 5 });
    net.partition([1], [3, 4, 5]);
    net.start(1);
    net.start(2);
    assertAgree(net, [1, 2], 150);
    net.start(3);
    net.run(500);
    assert.ok(net.agree([1, 2]), "two for two");
    net.start(4);
    net.start(5);
    assertAgree(net, [2, 3, 4, 5], 500);
    assert.ok(net.runUntil(() => net.membersSeenBy(1) === "1", 50));
  });

  it("a clean leave costs no detection time", () => {
    const net = formed({ nodes: 4 });
    const at = net.nowMs;
    net.input(3, { type: "leave" });
    assertAgree(net, [1, 2, 4], AGREEMENT_MS);
    assert.deepEqual(net.viewOf(1)?.departures, [{ id: 3, incarnation: 1, cause: "left" }]);
    assert.ok(net.runUntil(() => net.events.some(({ node, effect }) => node === 3 && effect.type === "gone"), 50));
    assert.ok(net.nowMs - at < 60);
  });

  it("a leave is repeated when it is lost, and ends when nobody answers", () => {
    const net = formed({ nodes: 3 });
    let lost = 0;
    net.filter = (_from, _to, _link, datagram) => datagram.type !== "leave" || ++lost > 3;
    net.input(3, { type: "leave" });
    assertAgree(net, [1, 2], 120);
    const alone = formed({ nodes: 2 });
    alone.crash(1);
    alone.input(2, { type: "leave" });
    alone.run(1200);
    assert.ok(alone.events.some(({ node, effect }) => node === 2 && effect.type === "gone"));
  });

  it("later joiners learn of a clean leave, until that node returns", () => {
    const net = new MembershipNet({ nodes: 3 });
    net.start(1);
    net.start(2);
    net.run(300);
    net.input(2, { type: "leave" });
    net.run(100);
    net.start(3);
    net.run(300);
    assert.deepEqual(net.viewOf(3)?.departures, [{ id: 2, incarnation: 1, cause: "left" }]);
    net.start(2);
    net.run(300);
    assert.deepEqual(net.viewOf(3)?.departures, []);
  });
});

describe("membership: pauses", () => {
  it("a newcomer that is paused between its accept and the install still joins", () => {
    const net = new MembershipNet({ nodes: 3 });
    net.start(1);
    net.start(2);
    net.run(1000);
    net.filter = (_from, to, _link, { type }) => to !== 3 || type !== "install";
    net.start(3);
    assert.ok(net.runUntil(() => [1, 2].every((id) => net.viewOf(id)?.members.length === 3), 1000));
    for (const id of net.ids) net.pause(id);
    net.run(1500);
    for (const id of net.ids) net.resume(id);
    net.filter = () => true;
    assertAgree(net, net.ids, 10_000);
  });

  it("a node paused for longer than the detection timeout first installs a view of itself alone, then joins", () => {
    const net = formed({ nodes: 3 });
    net.pause(1);
    net.run(3000);
    assert.ok(net.agree([2, 3]));
    const at = net.nowMs;
    net.resume(1);
    const first = net.events.find(({ node, atMs }) => node === 1 && atMs >= at);
    assert.equal(first?.effect.type, "note");
    assert.equal(net.membersSeenBy(1), "1", "alone in the very step of waking, before what waited in its socket");
    assert.equal(codes(net, 1, at).includes("peer-silent"), false, "it does not blame the others");
    assertAgree(net, [1, 2, 3], 400);
  });

  it("it is alone even if its first input is a message to submit", () => {
    const net = formed({ nodes: 2 });
    net.pause(1);
    net.run(3000);
    net.events.length = 0;
    net.resume(1);
    net.input(1, { type: "submit", to: 2, bytes: new Uint8Array([1]) });
    const delivered = net.events.some(({ node, effect }) => node === 2 && effect.type === "deliver");
    assert.equal(delivered, false);
  });

  it("a short pause causes no failure", () => {
    const net = formed({ nodes: 3 });
    const at = net.nowMs;
    net.pause(2);
    net.run(850);
    net.resume(2);
    net.run(2000);
    for (const id of net.ids) assert.equal(viewsOf(net, id, at).length, 0);
  });

  it("the socket is drained before a peer counts as silent", () => {
    const net = formed({ nodes: 2 });
    const at = net.nowMs;
    net.cut(2, 1);
    net.run(300);
    net.mendAll();
    net.pause(1);
    net.run(850);
    net.resume(1);
    net.run(1000);
    for (const id of net.ids) assert.equal(viewsOf(net, id, at).length, 0);
  });

  it("the view survives when all nodes pause and resume one after the other", () => {
    const net = formed({ nodes: 3 });
    const at = net.nowMs;
    for (const id of net.ids) net.pause(id);
    net.run(5000);
    for (const id of net.ids) {
      net.resume(id);
      net.run(300);
    }
    net.run(3000);
    for (const id of net.ids) assert.equal(viewsOf(net, id, at).length, 0);
    assert.deepEqual(codes(net, 1, at), ["woke"]);
  });

  it("if all pause and one does not resume, the others continue from their view without it", () => {
    const net = formed({ nodes: 3 });
    const at = net.nowMs;
    for (const id of net.ids) net.pause(id);
    net.run(5000);
    for (const id of [1, 2]) net.resume(id);
    net.run(3000);
    assert.ok(net.agree([1, 2]));
    for (const id of [1, 2]) assert.equal(viewsOf(net, id, at).length, 1);
  });

  it("if all pause and resume without a network, each is alone after the detection timeout", () => {
    const net = formed({ nodes: 3 });
    for (const id of net.ids) net.pause(id);
    net.run(5000);
    net.filter = () => false;
    for (const id of net.ids) net.resume(id);
    net.run(1100);
    for (const id of net.ids) assert.equal(net.membersSeenBy(id), String(id));
  });

  it("a hanging main thread stops the heartbeats, and the others continue without the node", () => {
    const net = new MembershipNet({ nodes: 3, mainSilenceMs: 700 });
    const turn = (until: (id: number) => number) => {
      for (const id of net.ids) {
        for (let ms = 0; ms < until(id); ms += 100) net.at(net.nowMs + ms, () => net.input(id, { type: "alive" }));
      }
    };
    net.startAll();
    turn((id) => (id === 2 ? 1000 : 6000));
    net.run(2600);
    const hung = net.events.filter(({ effect }) => effect.type === "hung");
    assert.deepEqual(
      hung.map(({ node }) => node),
      [2],
    );
    assert.ok(net.agree([1, 3]));
    const at = net.nowMs;
    net.input(2, { type: "alive" });
    assertAgree(net, [1, 2, 3], 700);
    const seen = viewsOf(net, 2, at).map(({ members }) => members.length);
    assert.deepEqual(seen, [1, 3], "it has been silent: it is alone as soon as it hears of their view");
  });

  it("a node can leave after its main thread has hung, even without an earlier sign of recovery", () => {
    const net = new MembershipNet({ nodes: 2, mainSilenceMs: 700 });
    net.startAll();
    net.run(1500);
    assert.ok(net.events.some(({ node, effect }) => node === 2 && effect.type === "hung"));
    net.input(2, { type: "leave" });
    net.run(1000);
    assert.ok(net.events.some(({ node, effect }) => node === 2 && effect.type === "gone"));
  });
});

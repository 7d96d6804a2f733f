// Tests membership on a backend that agrees on views by itself. The nodes run on a simulated network (`MembershipNet`),
// and the tests play the backend with `reportRing`.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { View } from "../../../../runtime/kernel/membership/view.ts";
import { MembershipNet, type MembershipNetOptions } from "../../../sim/membership-net.ts";

const TIMEOUT_MS = 1_000;

/** Reports the ring to each of its nodes. */
function reportRing(net: MembershipNet, ring: string, members: readonly number[], quorate = true): void {
  for (const id of members) net.input(id, { type: "backend-view", view: { ring, members, quorate } });
}

function formed(options: Partial<MembershipNetOptions> = {}): MembershipNet {
  const net = new MembershipNet({ nodes: 3, detectionTimeoutMs: TIMEOUT_MS, ...options, backendViews: true });
  net.startAll();
  reportRing(net, "r1", net.ids);
  assertAgree(net, net.ids, 500);
  return net;
}

function assertAgree(net: MembershipNet, ids: readonly number[], withinMs: number): void {
  const seen = () => ids.map((id) => `${id}: ${net.membersSeenBy(id)}`).join(", ");
  assert.ok(
    net.runUntil(() => net.agree(ids), withinMs),
    seen(),
  );
}

function viewOf(net: MembershipNet, id: number): View {
  const view = net.viewOf(id);
  assert.ok(view);
  return view;
}

describe("membership by the views of a backend", () => {
  it("is alone and without quorum until the backend reports, whichever nodes are reachable", () => {
    const net = new MembershipNet({ nodes: 2, backendViews: true });
    net.startAll();
    net.run(1_000);
    for (const id of net.ids) {
      assert.equal(net.membersSeenBy(id), `${id}`);
      assert.equal(viewOf(net, id).backendQuorate, false);
    }
    assert.deepEqual(
      net.events.filter(({ effect }) => effect.type === "note"),
      [],
    );
  });

  it("follows each ring with one view, the same on all of its members, under a number that rises", () => {
    const net = formed({ nodes: 5 });
    let before = viewOf(net, 1).id.number;
    for (const [ring, members] of [
      ["r2", [1, 2, 4]],
      ["r3", [1, 4]],
      ["r4", [1, 2, 3, 4, 5]],
    ] as const) {
      reportRing(net, ring, members);
      const others = net.ids.filter((id) => !members.some((member) => member === id));
      for (const id of others) reportRing(net, `${ring}-${id}`, [id], false);
      assertAgree(net, members, 500);
      for (const id of members) assert.deepEqual(net.viewOf(id), net.viewOf(members[0]));
      assert.ok(viewOf(net, 1).id.number > before);
      before = viewOf(net, 1).id.number;
    }
  });

  it("suspects no silent node while the ring is unchanged", () => {
    const net = formed();
    const views = net.ids.map((id) => net.viewOf(id));
    net.filter = () => false;
    net.run(20 * TIMEOUT_MS);
    assert.deepEqual(
      net.ids.map((id) => net.viewOf(id)),
      views,
    );
  });

  it("while ring recovery blocks all traffic, the survivors stay together, and messages arrive afterwards", () => {
    const net = formed();
    net.crash(3);
    net.filter = () => false;
    for (const to of [2, 3]) net.input(1, { type: "submit", to, bytes: new Uint8Array(10) });
    net.run(8 * TIMEOUT_MS);
    net.filter = () => true;
    net.events.length = 0;
    reportRing(net, "r2", [1, 2]);
    net.run(3 * TIMEOUT_MS);
    assert.deepEqual(
      net.events.flatMap(({ node, effect }) =>
        effect.type === "view" ? [`${node}: ${effect.view.members.map(({ id }) => id)}`] : [],
      ),
      ["1: 1,2", "2: 1,2"],
    );
    assert.equal(net.events.filter(({ node, effect }) => node === 2 && effect.type === "deliver").length, 1);
  });

  it("a process that is lost while its node stays in the ring is a failed node", () => {
    const net = formed();
    net.crash(3);
    reportRing(net, "r1", [1, 2]);
    assertAgree(net, [1, 2], 50);
    assert.deepEqual(viewOf(net, 1).departures, [{ id: 3, incarnation: 1, cause: "silent" }]);
  });

  it("a process that restarts within one ring is a new incarnation, although the backend lists the same nodes", () => {
    const net = formed();
    net.crash(3);
    net.start(3);
    net.input(3, { type: "backend-view", view: { ring: "r1", members: [1, 2, 3], quorate: true } });
    const isThere = () => net.agree([1, 2, 3]) && viewOf(net, 1).members[2]?.incarnation === 2;
    assert.ok(net.runUntil(isThere, 1_000));
  });

  it("a process that does not respond during view agreement has failed, although its node stays in the ring", () => {
    const net = formed({ nodes: 4 });
    net.pause(2);
    net.run(5 * TIMEOUT_MS);
    assert.ok(net.agree([1, 2, 3, 4]));
    net.crash(4);
    reportRing(net, "r2", [1, 2, 3]);
    assert.ok(!net.runUntil(() => net.agree([1, 3]), TIMEOUT_MS / 2));
    assertAgree(net, [1, 3], 2 * TIMEOUT_MS);
    net.resume(2);
    assertAgree(net, [1, 2, 3], 10 * TIMEOUT_MS);
  });

  it("a node whose main thread hangs reports that, is excluded, and rejoins when the thread resumes", () => {
    const net = formed({ mainSilenceMs: 3_000 });
    const turn = (ids: readonly number[]) => {
      for (const id of ids) net.input(id, { type: "alive" });
    };
    const keepTurning = (ids: readonly number[], forMs: number) => {
      for (let passedMs = 0; passedMs < forMs; passedMs += 500) {
        turn(ids);
        net.run(500);
      }
    };
    keepTurning([1, 2], 4_000);
    assert.ok(net.agree([1, 2]), net.membersSeenBy(1));
    keepTurning([1, 2, 3], 8_000);
    assert.ok(net.agree([1, 2, 3]), net.membersSeenBy(1));
  });

  it("backend reports during a hang of the main thread take effect when it resumes", () => {
    const net = formed({ nodes: 4, mainSilenceMs: 1_000 });
    reportRing(net, "r2", [1, 2, 3]);
    const turn = (ids: readonly number[], times: number) => {
      for (let time = 0; time < times; time++) {
        for (const id of ids) net.input(id, { type: "alive" });
        net.run(500);
      }
    };
    turn([1, 2, 4], 4);
    reportRing(net, "r3", net.ids);
    turn([1, 2, 4], 4);
    assert.ok(net.agree([1, 2, 4]), net.membersSeenBy(1));
    turn(net.ids, 12);
    assert.ok(net.agree(net.ids), net.membersSeenBy(1));
  });

  it("a clean leave is no failure", () => {
    const net = formed();
    net.input(3, { type: "leave" });
    assertAgree(net, [1, 2], 50);
    reportRing(net, "r1", [1, 2]);
    net.run(500);
    assert.deepEqual(viewOf(net, 1).departures, [{ id: 3, incarnation: 1, cause: "left" }]);
  });
});

describe("the backend's quorum", () => {
  it("is in the view, and a change of it within a ring makes a new view of the same members", () => {
    const net = formed();
    for (const quorate of [false, true, false]) {
      reportRing(net, "r1", [1, 2, 3], quorate);
      const isSo = () => net.agree([1, 2, 3]) && viewOf(net, 1).backendQuorate === quorate;
      assert.ok(net.runUntil(isSo, 500), `${quorate}`);
      net.events.length = 0;
      net.run(2_000);
      assert.ok(!net.events.some(({ effect }) => effect.type === "view"), "and then there is rest");
    }
  });

  it("counts only when all members are in one ring, and one negative report is enough to deny it", () => {
    const net = formed();
    net.input(3, { type: "backend-view", view: { ring: "r1", members: [1, 2, 3], quorate: false } });
    assert.ok(net.runUntil(() => viewOf(net, 1).backendQuorate === false, 500));
    net.input(3, { type: "backend-view", view: { ring: "r2", members: [1, 2, 3], quorate: true } });
    net.run(1_000);
    assert.equal(viewOf(net, 1).backendQuorate, false);
    reportRing(net, "r2", [1, 2, 3]);
    assert.ok(net.runUntil(() => viewOf(net, 1).backendQuorate === true, 500));
  });

  it("comes with the votes, and a change of them makes a new view of the same members", () => {
    const net = formed();
    assert.equal(viewOf(net, 1).backendVotes, undefined);
    for (const device of [1, 0]) {
      const votes = { expected: 4, twoNode: false, device };
      const view = { ring: "r1", members: [1, 2, 3], quorate: true, votes };
      for (const id of view.members) net.input(id, { type: "backend-view", view });
      const isSo = () => net.agree([1, 2, 3]) && viewOf(net, 1).backendVotes?.device === device;
      assert.ok(net.runUntil(isSo, 500), `${device}`);
      assert.deepEqual(viewOf(net, 3).backendVotes, votes);
      net.events.length = 0;
      net.run(2_000);
      assert.ok(!net.events.some(({ effect }) => effect.type === "view"), "and then there is rest");
    }
  });

  it("is followed by a node that is alone in its ring", () => {
    const net = new MembershipNet({ nodes: 2, backendViews: true });
    net.start(1);
    reportRing(net, "r1", [1], true);
    net.run(500);
    assert.equal(viewOf(net, 1).backendQuorate, true);
  });
});

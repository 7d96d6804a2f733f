// Tests the network thread's machine, in which membership and the channel work together. `MembershipNet` runs one for
// each node on a simulated network under virtual time; `agree` says whether these nodes have one view of each other.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { createMembershipWorker, type WorkerInput } from "../../../runtime/kernel/membership-worker.ts";
import { MembershipNet } from "../../sim/membership-net.ts";

function text(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes);
}

function bytes(words: string): Uint8Array {
  return new TextEncoder().encode(words);
}

/** The messages that this node has received, as "SENDER.INCARNATION TEXT". */
function delivered(net: MembershipNet, node: number): string[] {
  return net.events.flatMap(({ node: at, effect }) =>
    at === node && effect.type === "deliver" ? [`${effect.from}.${effect.incarnation} ${text(effect.bytes)}`] : [],
  );
}

describe("membership worker", () => {
  it("is due at once, and first installs a view of itself alone", () => {
    const net = new MembershipNet({ nodes: 2 });
    const worker = createMembershipWorker(net.config(1, 1));
    assert.equal(worker.deadlineMs(), 0);
    const [first] = worker.step({ type: "alive" }, 5000);
    assert.ok(first?.type === "view");
    assert.deepEqual(
      first.view.members.map(({ id }) => id),
      [1],
    );
  });

  it("treats invalid settings as a bug of the caller", () => {
    const net = new MembershipNet({ nodes: 2 });
    assert.throws(
      () => createMembershipWorker({ ...net.config(1, 1), heartbeatIntervalMs: 600 }),
      /two heartbeat intervals/,
    );
    assert.throws(() => createMembershipWorker({ ...net.config(1, 1), links: 0 }), /one link/);
  });

  it("messages sent by the first to install a view are delivered after the view at the others", () => {
    const net = new MembershipNet({ nodes: 3, latencyMs: [0.1, 5] });
    net.onEvent = ({ node, effect }) => {
      if (effect.type !== "view") return;
      for (const { id } of effect.view.members) {
        net.input(node, { type: "submit", to: id, bytes: bytes(`view ${effect.view.id.number}`) });
      }
    };
    net.startAll();
    net.run(500);
    for (const id of net.ids) {
      const inView = delivered(net, id).filter((line) => line.endsWith("view 2"));
      assert.deepEqual(inView.sort(), ["1.1 view 2", "2.1 view 2", "3.1 view 2"]);
    }
  });

  it("forms a view without a member that the kernel excludes, although it is reachable", () => {
    const net = new MembershipNet({ nodes: 3 });
    net.startAll();
    net.run(1500);
    assert.ok(net.agree([1, 2, 3]));
    net.input(1, { type: "exclude", node: 3 });
    assert.ok(net.runUntil(() => net.agree([1, 2]), 3000));
  });

  it("an excluded member is gone from the next view or the one after, whatever agreement is in progress", () => {
    for (let delayMs = 0; delayMs < 1500; delayMs += 10) {
      const net = new MembershipNet({ nodes: 4, latencyMs: [1, 200], seed: 3 });
      for (const id of [1, 2, 3]) net.start(id);
      net.run(1500);
      net.start(4);
      net.run(delayMs);
      const views: number[][] = [];
      net.onEvent = ({ node, effect }) => {
        if (node === 1 && effect.type === "view") views.push(effect.view.members.map(({ id }) => id));
      };
      net.input(1, { type: "exclude", node: 3 });
      net.run(3000);
      const parted = views.findIndex((members) => !members.includes(3));
      assert.ok(parted === 0 || parted === 1, `${delayMs} ms after node 4 came: ${JSON.stringify(views)}`);
    }
  });

  it("the main thread's first message after a hang is sent, even without an earlier sign of recovery", () => {
    const net = new MembershipNet({ nodes: 3, mainSilenceMs: 700 });
    // The main thread of node 2 hangs from 1.5 s on; the others keep running.
    for (const id of net.ids) {
      for (let ms = 0; ms < (id === 2 ? 1500 : 6000); ms += 100) net.at(ms, () => net.input(id, { type: "alive" }));
    }
    net.startAll();
    net.run(1400);
    assert.ok(net.agree([1, 2, 3]));
    assert.ok(net.runUntil(() => net.events.some(({ effect }) => effect.type === "hung"), 2000));
    // The others have not missed it yet.
    net.input(2, { type: "submit", to: 1, bytes: bytes("late") });
    for (let ms = 0; ms < 2000; ms += 100) net.at(net.nowMs + ms, () => net.input(2, { type: "alive" }));
    net.run(1500);
    assert.ok(net.agree([1, 2, 3]));
    assert.deepEqual(delivered(net, 1), ["2.1 late"]);
  });

  it("a tick clears a due deadline, whatever pauses preceded it", () => {
    const net = new MembershipNet({ nodes: 2 });
    const workers = [createMembershipWorker(net.config(1, 1)), createMembershipWorker(net.config(2, 1))] as const;
    let nowMs = 0;
    const step = (index: number, input: WorkerInput): void => {
      for (const effect of workers[index]?.step(input, nowMs) ?? []) {
        // Nothing that is submitted arrives, so it is sent again and again.
        if (effect.type !== "send" || effect.datagram.type === "fragment") continue;
        step(1 - index, { type: "datagram", from: index + 1, link: 0, datagram: effect.datagram });
      }
    };
    for (let round = 0; round < 2_000; round += 1) {
      for (const index of [0, 1]) step(index, { type: "alive" });
      if (round % 40 === 20) step(0, { type: "submit", to: 2, bytes: bytes("lost") });
      nowMs += round % 40 === 30 ? 250 + round / 7 : 0;
      const deadlineMs = Math.min(...workers.map((worker) => worker.deadlineMs() ?? Number.POSITIVE_INFINITY));
      nowMs = Math.max(nowMs, deadlineMs);
      for (const index of [0, 1]) step(index, { type: "tick" });
      for (const worker of workers) assert.ok((worker.deadlineMs() ?? 0) > nowMs, `round ${round} at ${nowMs} ms`);
    }
  });

  it("switches links when one drops messages, although the peer's heartbeats arrive on it", () => {
    const net = new MembershipNet({ nodes: 3, links: 2 });
    net.startAll();
    net.run(1500);
    assert.ok(net.agree([1, 2, 3]));
    for (const to of [1, 2]) net.cut(3, to, 0);
    for (let i = 0; i < 20; i += 1) {
      net.input(3, { type: "submit", to: 1, bytes: bytes(`${i}`) });
      net.input(1, { type: "submit", to: 3, bytes: bytes(`${i}`) });
      net.run(700);
    }
    assert.ok(net.agree([1, 2, 3]));
    const broken = net.events.flatMap(({ effect }) =>
      effect.type === "note" && effect.code === "channel-broken" ? [effect.text] : [],
    );
    assert.deepEqual(broken, []);
    const all = (from: number) => Array.from({ length: 20 }, (_, i) => `${from}.1 ${i}`);
    assert.deepEqual(delivered(net, 1), all(3));
    assert.deepEqual(delivered(net, 3), all(1));
  });

  it("goes back to one link when nothing is lost any more", () => {
    const net = new MembershipNet({ nodes: 2, links: 2 });
    net.startAll();
    net.run(1500);
    const talk = (seconds: number): void => {
      for (let second = 0; second < seconds; second += 1) {
        for (const [from, to] of [[1, 2] as const, [2, 1] as const])
          net.input(from, { type: "submit", to, bytes: bytes("news") });
        net.run(1000);
      }
    };
    net.cut(1, 2);
    net.input(1, { type: "submit", to: 2, bytes: bytes("lost at first") });
    net.run(300);
    net.mendAll();
    talk(30);
    let fragments = 0;
    net.filter = (_from, _to, _link, { type }) => {
      if (type === "fragment") fragments += 1;
      return true;
    };
    talk(10);
    assert.equal(fragments, 20);
  });

  it("each message arrives once and in order while crashes change the view around it", () => {
    const net = new MembershipNet({ nodes: 5, loss: 0.1, duplicates: 0.1, latencyMs: [0.1, 4], seed: 7 });
    net.startAll();
    net.run(1500);
    assert.ok(net.agree(net.ids));
    for (let i = 0; i < 100; i++) {
      net.input(1, { type: "submit", to: 2, bytes: bytes(`${i}`) });
      net.run(40);
      if (i === 20) net.crash(4);
      if (i === 60) net.crash(5);
    }
    net.run(1000);
    assert.ok(net.agree([1, 2, 3]));
    assert.deepEqual(
      delivered(net, 2),
      Array.from({ length: 100 }, (_, i) => `1.1 ${i}`),
    );
  });

  it("a node that was paused does not deliver old messages as current", () => {
    const net = new MembershipNet({ nodes: 2 });
    net.startAll();
    net.run(500);
    net.pause(2);
    net.input(1, { type: "submit", to: 2, bytes: bytes("stale") });
    net.run(3000);
    net.resume(2);
    net.run(1000);
    assert.ok(net.agree([1, 2]));
    assert.deepEqual(delivered(net, 2), []);
  });

  it("uses the link on which the peer is reachable", () => {
    const net = new MembershipNet({ nodes: 2, links: 2 });
    net.startAll();
    net.run(500);
    net.cut(1, 2, 0);
    net.cut(2, 1, 0);
    net.run(500);
    net.input(1, { type: "submit", to: 2, bytes: bytes("over the other link") });
    net.run(5);
    assert.deepEqual(delivered(net, 2), ["1.1 over the other link"]);
  });

  it("heartbeats go on while megabytes flow, and nobody is suspected", () => {
    const net = new MembershipNet({ nodes: 3, heartbeatIntervalMs: 50, detectionTimeoutMs: 200 });
    net.startAll();
    net.run(300);
    const whole = new Uint8Array(6_000_000).fill(7);
    for (const to of [2, 3]) net.input(1, { type: "submit", to, bytes: whole });
    net.run(400);
    for (const node of [2, 3]) {
      const got = net.events.find((event) => event.node === node && event.effect.type === "deliver");
      assert.ok(got?.effect.type === "deliver" && got.effect.bytes.length === whole.length, `node ${node} has it all`);
    }
    assert.ok(net.agree([1, 2, 3]));
    assert.equal(net.events.filter(({ effect }) => effect.type === "view").length, 6);
  });

  it("a reachable peer that accepts no messages leaves the view", () => {
    const net = new MembershipNet({ nodes: 3 });
    net.startAll();
    net.run(500);
    net.filter = (from, to, _link, datagram) => !(datagram.type === "fragment" && from === 1 && to === 3);
    net.input(1, { type: "submit", to: 3, bytes: bytes("lost for ever") });
    assert.ok(net.runUntil(() => net.agree([1, 2]), 6500));
    assert.ok(net.events.some(({ effect }) => effect.type === "note" && effect.code === "channel-broken"));
  });

  it("is silent after it has left", () => {
    const net = new MembershipNet({ nodes: 2 });
    net.startAll();
    net.run(500);
    net.input(2, { type: "leave" });
    net.run(200);
    assert.ok(net.events.some(({ node, effect }) => node === 2 && effect.type === "gone"));
    const count = net.events.length;
    let said = 0;
    net.filter = (from) => {
      if (from === 2) said += 1;
      return true;
    };
    net.input(2, { type: "alive" });
    net.input(2, { type: "submit", to: 1, bytes: bytes("too late") });
    net.run(2000);
    assert.equal(said, 0);
    assert.equal(net.events.slice(count).filter(({ node }) => node === 2).length, 0);
  });
});

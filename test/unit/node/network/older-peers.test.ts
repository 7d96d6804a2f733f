// A starting node holds back its first view while it hears a peer whose release is too old to join. Tests when the view
// is passed on, and how such peers are reported.

import assert from "node:assert/strict";
import { test } from "node:test";
import { OlderPeers } from "../../../../runtime/node/network/older-peers.ts";

/** A node that is alone at time 0. `posted` has "TIME note" for each log note, and "TIME SIZE" for each view. */
function start(hasPeers = true) {
  const posted: string[] = [];
  const pending = new Set<{ atMs: number; call: () => void }>();
  let nowMs = 0;
  const after = (delayMs: number, call: () => void) => {
    const timer = { atMs: nowMs + delayMs, call };
    pending.add(timer);
    return () => void pending.delete(timer);
  };
  const peers = new OlderPeers({
    hasPeers,
    timing: { heartbeatIntervalMs: 200, detectionTimeoutMs: 1_000 },
    timers: { nowMs: () => nowMs, after },
    post: (message) => posted.push(`${nowMs} ${message.type === "view" ? message.view.members.length : message.type}`),
  });

  const runTo = (endMs: number): void => {
    for (; nowMs < endMs; nowMs += 1)
      for (const timer of pending) if (timer.atMs <= nowMs && pending.delete(timer)) timer.call();
  };
  const view = (...ids: number[]): void => {
    const members = ids.map((id) => ({ id, incarnation: 1, featureLevel: 7, primaryNumber: 0, seniority: 0 }));
    peers.forwardView({
      type: "view",
      view: { id: { number: 1, proposer: 1 }, members, departures: [] },
      detectedAfterMs: {},
    });
  };
  view(1);
  return { peers, posted, runTo, view };
}

test("a node listens before it acts alone, unless it has no peers", () => {
  const { posted, runTo } = start();
  runTo(5_000);
  assert.deepEqual([posted, start(false).posted], [["300 1"], ["0 1"]]);
});

test("only a node that waits has an explanation for a peer's refusal", () => {
  const { peers, runTo } = start();
  peers.heard("n2");
  runTo(900);
  assert.deepEqual([peers.explains("peer-disagrees"), peers.explains("shared-disk")], [true, false]);
  runTo(2_000);
  assert.equal(peers.explains("peer-disagrees"), false);
});

test("it waits until the older peer has gone, and logs it once", () => {
  const { peers, posted, runTo } = start();
  for (let atMs = 100; atMs <= 4_000; atMs += 900) {
    runTo(atMs);
    peers.heard("n2");
  }
  assert.deepEqual([typeof peers.problem("n2"), peers.problem("n3")], ["string", undefined]);

  runTo(9_000);
  assert.deepEqual([posted, peers.problem("n2")], [["100 note", "4700 1"], undefined]);
});

test("an upgraded peer is no longer reported, once the wait has ended", () => {
  const { peers, view } = start();
  peers.heard("n2");
  peers.upgraded("n2");
  assert.notEqual(peers.problem("n2"), undefined);

  view(1, 2);
  peers.upgraded("n2");
  assert.equal(peers.problem("n2"), undefined);
});

test("another member ends the wait for good", () => {
  const { peers, posted, view } = start();
  peers.heard("n2");
  view(1, 3);
  peers.heard("n2");
  view(1);
  assert.deepEqual(posted, ["0 note", "0 1", "0 2", "0 1"]);
  assert.match(peers.problem("n2") ?? "", /Upgrade n2/);
});

test("a node that may be a copy waits for a view with another member, but not forever", () => {
  const [alone, joined] = [start(), start()];
  for (const { peers, runTo } of [alone, joined]) {
    peers.wait(4_000);
    runTo(1_000);
  }
  joined.view(1, 2);
  alone.runTo(5_000);
  assert.deepEqual([alone.posted, joined.posted], [["4000 1"], ["1000 1", "1000 2"]]);
});

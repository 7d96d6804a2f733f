// A later incarnation of a peer is a restart if the earlier one is silent, and a copy if both go on. The datagrams pass
// through real ciphers. The node under test is n1, and the detection timeout is 1,000 ms.

import assert from "node:assert/strict";
import { test } from "node:test";
import { COPY_MEMORY_MS, Copies } from "../../../../runtime/node/network/copies.ts";
import { DatagramCipher } from "../../../../runtime/node/network/encryption.ts";

const CLUSTER = { key: new Uint8Array(32), cluster: "demo", peers: [1, 2] };

/** n1 is incarnation 5. `out` has the codes of its notes, its notices, and "waits". */
function start() {
  const out: string[] = [];
  let nowMs = 0;
  const copies = new Copies({
    name: "n1",
    incarnation: 5,
    detectionTimeoutMs: 1_000,
    nameOf: (node) => `n${node}`,
    send: (_, { of, isProven }) => out.push(`${of} ${isProven ? "exit" : "wait"}`),
    post: ({ code }) => out.push(code),
    onSuspected: () => out.push("waits"),
  });
  const own = { ...CLUSTER, self: 1, incarnation: 5, featureLevel: 9 };
  const cipher = new DatagramCipher({ ...own, holdsBack: (sender) => copies.holdsBack(sender, nowMs) });

  /** An incarnation of n2. `send` returns whether n1 has accepted the datagram. */
  const peer = (incarnation: number, featureLevel = 9) => {
    const sender = new DatagramCipher({ ...CLUSTER, self: 2, incarnation, featureLevel });
    const send = (atMs: number, type: "heartbeat" | "leave" = "heartbeat"): boolean => {
      nowMs = atMs;
      const isAccepted = typeof cipher.decrypt(sender.encrypt(1, new Uint8Array())) !== "string";
      if (isAccepted) copies.received(2, { type, incarnation }, atMs);
      return isAccepted;
    };
    const join = (): void => {
      const member = { id: 2, incarnation, featureLevel, primaryNumber: 0, seniority: 0 };
      const members = [{ ...member, id: 1, incarnation: 5 }, member];
      send(0);
      copies.setView({ id: { number: 1, proposer: 1 }, members, departures: [] }, 0);
    };
    return { send, join };
  };
  return { copies, out, peer };
}

test("a restart is accepted at once after a leave or half a timeout of silence, and else at that time", () => {
  const restart = (last: "heartbeat" | "leave", ...times: number[]) => {
    const { peer } = start();
    const [earlier, later] = [peer(10), peer(20)];
    earlier.join();
    earlier.send(100, last);
    return times.map((atMs) => later.send(atMs));
  };
  assert.deepEqual(restart("leave", 101), [true]);
  assert.deepEqual(restart("heartbeat", 600), [true]);
  assert.deepEqual(restart("heartbeat", 300, 599, 600), [false, false, true]);
});

test("a copy is told to wait, then to exit, and stays out when the original is silent or restarts", () => {
  const { copies, out, peer } = start();
  const [original, copy] = [peer(10), peer(20)];
  original.join();

  // Three heartbeats of the original are lost in between.
  const accepted = [copy.send(100), original.send(200), copy.send(900), original.send(1_100), copy.send(1_150)];
  assert.deepEqual(accepted, [false, true, false, true, false]);
  assert.deepEqual(out, ["20 wait", "20 wait", "node-copied", "20 exit"]);

  assert.deepEqual([copy.send(9_000), peer(15).send(9_100), copy.send(9_200)], [false, true, false]);
  assert.deepEqual(
    [9_300, 9_200 + COPY_MEMORY_MS].map((atMs) => copies.problem(2, atMs) !== undefined),
    [true, false],
  );
  assert.equal(peer(30).send(20_000), true, "the copy, started again when the original is off");
});

test("an incarnation that was never a member keeps nobody out: it may be a replay", () => {
  const { peer } = start();
  assert.deepEqual([peer(10).send(0), peer(20).send(1)], [true, true]);
});

test("a copy is kept out without notices if either machine runs release 0.4.0", () => {
  for (const [originalLevel, copyLevel] of [
    [8, 9],
    [9, 8],
  ]) {
    const { out, peer } = start();
    peer(10, originalLevel).join();
    assert.deepEqual([peer(20, copyLevel).send(100), out], [false, []]);
  }
});

test("what a notice means for the node that gets it", () => {
  const cases = [
    [5, false, ["copy-suspected", "waits", "waits"]],
    [5, true, ["copy-refused"]],
    [6, false, []],
    [6, true, ["node-copied"]],
    [4, true, []],
  ] as const;
  for (const [of, isProven, expected] of cases) {
    const { copies, out } = start();
    for (const atMs of [0, 200]) copies.receive(2, { type: "copy", incarnation: 10, of, isProven }, atMs);
    assert.deepEqual(out, expected, `${of} ${isProven}`);
  }
});

test("joining ends the suspicion, also if a notice arrives late", () => {
  const { copies, peer } = start();
  const notice = { type: "copy", incarnation: 10, of: 5, isProven: false } as const;
  copies.receive(2, notice, 0);
  peer(10).join();
  copies.receive(2, notice, 1);
  assert.equal(copies.problem(2, 2), undefined);
});

test("a node announces its addresses at its start, and once more when its verdict is due", () => {
  const { copies } = start();
  const announces = (...times: number[]) => times.filter((atMs) => copies.takeAnnouncement(atMs));
  assert.deepEqual(announces(0, 50), [0]);

  for (const atMs of [100, 300]) copies.receive(2, { type: "copy", incarnation: 10, of: 5, isProven: false }, atMs);
  assert.deepEqual(announces(2_000, 2_100, 9_000), [2_100]);
});

// No datagram exceeds an MTU of 1,280, and fragments are reassembled in any order.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Datagram } from "../../../../runtime/kernel/membership/datagram.ts";
import { ENCRYPTION_OVERHEAD_BYTES } from "../../../../runtime/node/network/encryption.ts";
import { DATAGRAM_BYTES, DatagramParts } from "../../../../runtime/node/network/fragmentation.ts";

const INCARNATION = 1_800_000_000_000;

/** The largest datagram of a cluster of that size: a view, with as many departures. */
function install(nodes: number): Datagram {
  const ids = Array.from({ length: nodes }, (_, index) => index + 1);
  const members = ids.map((id) => ({
    id,
    incarnation: INCARNATION,
    featureLevel: 6,
    primaryNumber: 7,
    seniority: id,
  }));
  const departures = ids.map((id) => ({ id, incarnation: INCARNATION - 1, cause: "restarted" as const }));
  return { type: "install", incarnation: INCARNATION, view: { id: { number: 9, proposer: 1 }, members, departures } };
}

/** The complete datagrams that a receiver reassembles from these. */
function received(receiver: DatagramParts, sent: readonly Uint8Array[], incarnation = INCARNATION): unknown[] {
  return sent.flatMap((bytes) => receiver.decode({ from: 1, incarnation, bytes }) ?? []);
}

test("the view of any cluster fits, and arrives whole in any order", () => {
  for (const limit of [512, 900, DATAGRAM_BYTES]) {
    for (const nodes of [1, 3, 11, 12, 16, 64, 255]) {
      const sent = new DatagramParts(limit).encode(install(nodes));
      assert.ok(
        sent.every(({ length }) => length + ENCRYPTION_OVERHEAD_BYTES <= limit),
        `${nodes} nodes in ${limit} bytes`,
      );
      assert.deepEqual(received(new DatagramParts(limit), sent.toReversed()), [{ value: install(nodes) }]);
    }
  }
});

test("a lost fragment loses one datagram; fragments of other datagrams and incarnations do not replace it", () => {
  const [sender, receiver] = [new DatagramParts(DATAGRAM_BYTES), new DatagramParts(DATAGRAM_BYTES)];
  const first = sender.encode(install(30));
  assert.deepEqual(received(receiver, [...first.slice(1), ...first.slice(1)]), []);
  assert.deepEqual(received(receiver, first.slice(0, 1), INCARNATION + 1), []);
  assert.deepEqual(received(receiver, sender.encode(install(31))), [{ value: install(31) }]);
  assert.deepEqual(received(receiver, first.slice(0, 1)), [{ value: install(30) }]);
});

test("incomplete datagrams are not kept for ever", () => {
  const [sender, receiver] = [new DatagramParts(DATAGRAM_BYTES), new DatagramParts(DATAGRAM_BYTES)];
  const all = Array.from({ length: 100 }, () => sender.encode(install(30)));
  for (const parts of all) received(receiver, parts.slice(1));
  assert.deepEqual(received(receiver, all[0]?.slice(0, 1) ?? []), []);
  assert.equal(received(receiver, all[99]?.slice(0, 1) ?? []).length, 1);
});

test("a datagram for several peers is encoded once", () => {
  const sender = new DatagramParts(DATAGRAM_BYTES);
  const datagram = install(3);
  assert.equal(sender.encode(datagram)[0], sender.encode(datagram)[0]);
  assert.deepEqual(received(sender, sender.encode(install(2))), [{ value: install(2) }]);
});

// With or without a template, a heartbeat has the same bytes and the same value.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Heartbeat } from "../../../runtime/kernel/membership/datagram.ts";
import { DATAGRAM_BYTES, DatagramParts } from "../../../runtime/node/network/fragmentation.ts";
import { createDatagramCodec } from "../../../runtime/protocol/codec-datagram.ts";
import { HeartbeatTemplate } from "../../../runtime/protocol/heartbeat-template.ts";

const INCARNATION = 1_800_000_000_000;
const BEAT: Heartbeat = {
  type: "heartbeat",
  incarnation: INCARNATION,
  sequence: 300,
  heard: [{ id: 2, incarnation: INCARNATION + 2 }],
  view: { number: 9, proposer: 1 },
  promised: 9,
  featureLevel: 8,
};
const CHANGES: readonly Partial<Heartbeat>[] = [
  { incarnation: INCARNATION + 1 },
  { heard: [{ id: 3, incarnation: INCARNATION + 2 }] },
  { view: { number: 10, proposer: 1 } },
  { promised: 10 },
  { featureLevel: 9 },
  { word: { ring: "1.a", quorate: true } },
];

const codec = createDatagramCodec();

function assertCarries(beats: readonly Heartbeat[]): void {
  const [sender, receiver] = [new DatagramParts(DATAGRAM_BYTES), new DatagramParts(DATAGRAM_BYTES)];
  for (const beat of beats) {
    const [bytes = new Uint8Array()] = sender.encode(beat);
    assert.deepEqual([...bytes], [...codec.encode(beat)]);
    assert.deepEqual(receiver.decode({ from: 1, incarnation: INCARNATION, bytes }), { value: beat });
  }
}

test("sequence numbers arrive across each change of their width, also out of order", () => {
  for (const first of [0, 2 ** 16 - 300, 2 ** 32 - 300])
    assertCarries(Array.from({ length: 600 }, (_, at) => ({ ...BEAT, sequence: first + at })));
  assertCarries([30, 3, 300, 299, 255].map((sequence) => ({ ...BEAT, sequence })));
});

test("a change of any other field arrives", () => {
  for (const change of CHANGES)
    assertCarries([BEAT, { ...BEAT, ...change, sequence: 301 }, { ...BEAT, sequence: 302 }]);
});

test("whatever a template decodes, the codec decodes alike", () => {
  for (const sequence of [24, 300, 70_000]) {
    const template = HeartbeatTemplate.of({ ...BEAT, sequence });
    const original = codec.encode({ ...BEAT, sequence });
    let decoded = 0;
    for (let at = 0; at < original.length; at += 1) {
      const bytes = Uint8Array.from(original);
      for (let byte = 0; byte < 256; byte += 1) {
        bytes[at] = byte;
        const value = template?.decode(bytes);
        if (value === undefined) continue;
        assert.deepEqual(codec.decode(bytes), { value });
        decoded += 1;
      }
    }
    // All values of the byte that varies, and the original once for each other position.
    assert.equal(decoded, 256 + original.length - 1);
  }
});

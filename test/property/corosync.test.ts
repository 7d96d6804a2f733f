// Fuzzes the input from a corosync daemon's group: the node keeps running and retains no memory. Half of the malformed
// messages are correctly encrypted, and a quarter have only a valid header, so that they reach the later stages.
// SYSTOLE_MUTATIONS=1000000 is the long run.

import assert from "node:assert/strict";
import { test } from "node:test";
import { packMessage } from "../../plugins/comms/corosync/message.ts";
import type { Datagram } from "../../runtime/kernel/membership/datagram.ts";
import { DatagramCipher } from "../../runtime/node/network/encryption.ts";
import { createDatagramCodec } from "../../runtime/protocol/codec-datagram.ts";
import { Random } from "../../runtime/sim/random.ts";
import { mutated } from "../conformance/mutated.ts";
import { runs } from "../runs.ts";
import { CONVERSATION, listen, type RecordedCall } from "../unit/plugins/comms/corosync/recorded.ts";
import { MAX_GROWTH_BYTES, retainedBytes } from "./memory.ts";

const RUNS = Number(process.env["SYSTOLE_MUTATIONS"] ?? runs(20_000));
/** Messages between two event loop turns, in which pending work can finish. */
const TURN = 1_000;

const codec = createDatagramCodec();
const life = { incarnation: 12 };
const view = { number: 7, proposer: 2 };
const member = { id: 2, incarnation: 12, featureLevel: 2, primaryNumber: 1, seniority: 1 };
const DATAGRAMS: readonly Datagram[] = [
  {
    type: "heartbeat",
    ...life,
    sequence: 9,
    heard: [{ id: 1, incarnation: 3 }],
    view,
    promised: 7,
    featureLevel: 2,
    word: { ring: "1.1e", quorate: true, votes: { expected: 3, twoNode: false } },
  },
  { type: "propose", ...life, id: view, members: [{ id: 1, incarnation: 3 }] },
  { type: "install", ...life, view: { id: view, members: [member], departures: [] } },
  { type: "fragment", ...life, to: 3, stream: 1, sequence: 4, last: true, bytes: new Uint8Array(40) },
  { type: "acknowledge", ...life, to: 3, stream: 1, upTo: 4, also: [6, 7] },
];
const PLAIN = DATAGRAMS.map((datagram) => codec.encode(datagram));

const cipherOf = (self: number, incarnation: number): DatagramCipher =>
  new DatagramCipher({
    key: new Uint8Array(32),
    cluster: "field",
    self,
    incarnation,
    featureLevel: 2,
    peers: [1, 2, 3].filter((id) => id !== self),
  });

/** Corrupts the numbers that the daemon reports. */
function corruptNumbers(numbers: Uint32Array, random: Random): Uint32Array {
  return numbers.map((number) => (random.chance(0.8) ? number : random.integer(0, 2 ** 32 - 1)));
}

/** Corrupts a recorded callback of the daemon. `peer` encrypts as node 2 does. */
function damaged(call: RecordedCall, random: Random, peer: DatagramCipher): RecordedCall {
  if (call.what === "members") {
    const [all, left, joined] = call.lists;
    return {
      ...call,
      lists: [corruptNumbers(all, random), corruptNumbers(left, random), corruptNumbers(joined, random)],
    };
  }
  if (call.what === "votes")
    return { ...call, info: call.info.map((byte) => (random.chance(0.9) ? byte : byte ^ 0xff)) };
  if (call.what !== "message") return { ...call, ring: random.chance(0.5) ? call.ring : `${random.integer(0, 99)}.a` };
  const node = random.chance(0.9) ? 2 : random.integer(0, 2 ** 32 - 1);
  if (random.chance(0.25)) return { ...call, node, bytes: mutated(call.bytes, random) };
  const inner = random.chance(2 / 3)
    ? peer.encrypt(1, mutated(random.pick(PLAIN), random))
    : mutated(call.bytes.subarray(12), random);
  return { ...call, node, bytes: packMessage(1, inner) };
}

test(`${RUNS} broken messages stop nobody, each is counted, and none is kept`, async () => {
  const random = new Random("corosync");
  const [self, peer] = [cipherOf(1, 3), cipherOf(2, 12)];
  const outcomes = new Map<string, number>();
  const count = (outcome: string): void => void outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
  const listener = await listen((_, bytes) => {
    const opened = self.decrypt(bytes, 2);
    if (typeof opened === "string") count(opened);
    else {
      const decoded = codec.decode(opened.bytes);
      count("rejection" in decoded ? decoded.rejection.code : "read");
    }
  });
  const messages = CONVERSATION.filter(({ what }) => what === "message");
  const others = CONVERSATION.filter(({ what }) => what !== "message");
  let settledBytes = 0;
  for (let run = 0; run < RUNS; run += 1) {
    listener.hear(damaged(random.pick(random.chance(0.98) ? messages : others), random, peer));
    if (run % TURN === 0) await new Promise((resolve) => setImmediate(resolve));
    if (run === Math.floor(RUNS / 10)) settledBytes = retainedBytes();
  }
  await new Promise((resolve) => setImmediate(resolve));
  const grownBytes = retainedBytes() - settledBytes;
  assert.ok(grownBytes < MAX_GROWTH_BYTES, `${grownBytes} bytes more`);
  const warned = listener.logged.filter((line) => line.includes("Dropped"));
  assert.ok(warned.length < 40, `${warned.length} lines in the log`);
  for (const outcome of ["read", "invalid", "unknown-type", "wrong-key", "not-systole", "misdirected"])
    assert.ok((outcomes.get(outcome) ?? 0) > 0, `${outcome} never came: ${JSON.stringify([...outcomes])}`);
  process.stdout.write(`${RUNS} messages, ${grownBytes} bytes more: ${JSON.stringify(Object.fromEntries(outcomes))}\n`);
  await listener.connection.close();
});

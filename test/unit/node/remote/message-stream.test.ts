// The framing of a link: any split of the stream, hostile bytes, and the order of large and small messages.

import assert from "node:assert/strict";
import { Duplex } from "node:stream";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import fc from "fast-check";
import { MessageStream, WINDOW_FRAGMENTS } from "../../../../runtime/node/remote/message-stream.ts";
import {
  encodeFrame,
  FRAGMENT_BYTES,
  type Frame,
  FrameReader,
  MAX_MESSAGE_BYTES,
} from "../../../../runtime/protocol/remote/frames.ts";
import { eventually } from "../../../eventually.ts";
import { runs } from "../../../runs.ts";

const FRAGMENT = encodeFrame({ kind: "fragment", payload: new Uint8Array(FRAGMENT_BYTES) });

/** A stream whose written bytes wait until the test carries them. */
function openEnd({ isStuck = false } = {}) {
  const written: Buffer[] = [];
  const socket = new Duplex({
    read: () => undefined,
    write(chunk: Buffer, _, done) {
      written.push(chunk);
      if (!isStuck) done();
    },
  });
  const received: Uint8Array[] = [];
  const closed: string[] = [];
  const stream = new MessageStream(socket, {
    message: (bytes) => received.push(bytes),
    closed: (reason) => closed.push(reason),
  });
  return { socket, written, received, closed, stream };
}

function split(bytes: Buffer, cuts: readonly number[]): Buffer[] {
  const at = [0, ...cuts.map((cut) => cut % (bytes.length + 1)).sort((a, b) => a - b), bytes.length];
  return at.slice(1).map((end, index) => bytes.subarray(at[index], end));
}

function readAll(chunks: readonly Buffer[]): Frame[] | undefined {
  const reader = new FrameReader();
  const frames: Frame[] = [];
  for (const chunk of chunks) {
    const read = reader.push(chunk);
    if (read === undefined) return undefined;
    frames.push(...read);
  }
  return frames;
}

const cuts = fc.array(fc.nat(), { maxLength: 20 });

test("frames survive any split of the stream", () => {
  const payload = fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes));
  const frame = fc.oneof(
    fc.record({ kind: fc.constantFrom<Frame["kind"]>("message", "last-fragment"), payload }),
    fc.constant<Frame>({ kind: "credit", payload: Buffer.alloc(0) }),
  );
  const survives = (frames: Frame[], at: number[]) =>
    assert.deepEqual(
      readAll(split(Buffer.concat(frames.map(encodeFrame)), at)),
      frames.map((one) => ({ ...one })),
    );

  fc.assert(fc.property(fc.array(frame), cuts, survives), { seed: 1, numRuns: runs(1_000) });
});

test("arbitrary bytes are refused, or are frames that encode to the same bytes", () => {
  // Mostly small numbers, or hardly any header would be valid.
  const byte = fc.oneof({ weight: 12, arbitrary: fc.constant(0) }, { weight: 6, arbitrary: fc.nat(4) }, fc.nat(255));
  const outcomes = new Set<string>();
  const isHarmless = (numbers: number[], at: number[]): void => {
    const bytes = Buffer.from(numbers);
    const frames = readAll(split(bytes, at));
    assert.deepEqual(frames, readAll([bytes]));

    const again = Buffer.concat(frames?.map(encodeFrame) ?? []);
    assert.deepEqual(again, bytes.subarray(0, again.length));
    outcomes.add(frames === undefined ? "refused" : frames.length > 0 ? "frames" : "incomplete");
  };

  fc.assert(fc.property(fc.array(byte, { maxLength: 40, size: "max" }), cuts, isHarmless), {
    seed: 1,
    numRuns: runs(2_000),
  });
  assert.deepEqual([...outcomes].sort(), ["frames", "incomplete", "refused"]);
});

test("a small message overtakes all but a window of a large one, and both arrive", async () => {
  const [sender, receiver] = [openEnd(), openEnd()];
  const large = Buffer.alloc(40 * FRAGMENT_BYTES + 5, "large");
  sender.stream.send(large, true);
  sender.stream.send(Buffer.from("ping"));
  assert.equal(sender.written.length, WINDOW_FRAGMENTS + 1);

  await eventually(async () => {
    for (const chunk of sender.written.splice(0)) receiver.socket.push(chunk);
    await nextTurn();
    for (const chunk of receiver.written.splice(0)) sender.socket.push(chunk);
    return receiver.received.length === 2;
  }, "both messages have arrived");

  assert.deepEqual(receiver.received, [Buffer.from("ping"), large]);
});

test("an endless message, a short fragment and an unknown frame end the link", async () => {
  const endless = Array.from({ length: MAX_MESSAGE_BYTES / FRAGMENT_BYTES + 1 }, () => FRAGMENT);
  for (const chunks of [endless, [Buffer.from([1, 0, 0, 1, 0])], [Buffer.from([9, 0, 0, 0])]]) {
    const { socket, closed, received } = openEnd();
    for (const chunk of chunks) socket.push(chunk);

    await eventually(() => closed.length === 1, "the link has ended");
    assert.deepEqual(received, []);
  }
});

test("a peer that does not read loses its link", async () => {
  const { stream, closed } = openEnd({ isStuck: true });
  const message = new Uint8Array(MAX_MESSAGE_BYTES - 1_000);
  stream.send(message);
  stream.send(message, true);
  await nextTurn();
  assert.deepEqual(closed, []);

  stream.send(message, true);
  await eventually(() => closed.length === 1, "the link has ended");
});

test("a flood of messages pauses the reading", async () => {
  const { socket, received } = openEnd();
  const flood = Buffer.concat(
    Array.from({ length: 1_000 }, () => encodeFrame({ kind: "message", payload: Buffer.of(1) })),
  );
  socket.push(flood);
  socket.push(flood);

  await nextTurn();
  assert.equal(received.length, 1_000);
  await eventually(() => received.length === 2_000, "the rest has arrived");
});

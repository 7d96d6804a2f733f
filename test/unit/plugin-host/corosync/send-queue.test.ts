// Tests the queue of messages for a congested Corosync daemon. The fake daemon accepts `room` more messages, each of
// which is a number.

import assert from "node:assert/strict";
import { test } from "node:test";
import { SendQueue } from "../../../../runtime/plugin-host/corosync/send-queue.ts";

test("refused messages are queued and sent in order, and the oldest is dropped when the queue is full", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const taken: number[] = [];
  const warnings: string[] = [];
  let room = 1;
  const put = (bytes: Uint8Array): boolean => {
    if (room === 0) return false;
    room -= 1;
    taken.push(new DataView(bytes.buffer).getUint32(0));
    return true;
  };
  const queue = new SendQueue(put, (text) => void warnings.push(text));
  const send = (number: number): void => {
    const bytes = new Uint8Array(4);
    new DataView(bytes.buffer).setUint32(0, number);
    queue.send(bytes);
  };

  for (let number = 0; number < 4; number += 1) send(number);
  assert.deepEqual(taken, [0]);
  room = 2;
  t.mock.timers.tick(1);
  assert.deepEqual(taken, [0, 1, 2]);

  room = 9;
  send(4);
  assert.deepEqual(taken, [0, 1, 2], "nothing overtakes what waits");
  t.mock.timers.tick(1);
  assert.deepEqual(taken, [0, 1, 2, 3, 4]);

  room = 0;
  for (let number = 0; number < 10_000; number += 1) send(number);
  assert.equal(warnings.length, 1);
  taken.length = 0;
  room = 20_000;
  t.mock.timers.tick(1);
  assert.equal(taken.length, 8_192);
  assert.deepEqual([taken[0], taken.at(-1)], [1_808, 9_999]);

  room = 0;
  send(1);
  queue.close();
  room = 1;
  t.mock.timers.tick(1);
  assert.equal(taken.length, 8_192, "nothing is sent after close");
});

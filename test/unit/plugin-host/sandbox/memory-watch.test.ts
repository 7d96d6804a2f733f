// Tests the polling of a guest's memory: rare while it is idle, frequent while it works or grows, and none after its
// exit. The guest is a fake, and the timers are mocked.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  BUSY_POLL_MS,
  IDLE_POLL_MS,
  type MemoryWatchOptions,
  watchMemory,
} from "../../../../runtime/plugin-host/sandbox/memory-watch.ts";

const MIB = 1024 * 1024;

/** A guest whose memory use the test controls. */
class Guest implements MemoryWatchOptions {
  bytes = 30 * MIB;
  working = false;
  polls = 0;
  excesses: number[] = [];
  readonly limitBytes = 128 * MIB;
  readonly sample = (): number => {
    this.polls += 1;
    return this.bytes;
  };
  readonly busy = (): boolean => this.working;
  readonly onExceeded = (bytes: number): void => void this.excesses.push(bytes);
}

test("an idle guest is polled rarely, a busy or growing one often", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
  const guest = new Guest();
  const watch = watchMemory(guest);
  const pollsIn = (ms: number, each: () => void = () => undefined): number => {
    const before = guest.polls;
    for (let passed = 0; passed < ms; passed += 10) {
      t.mock.timers.tick(10);
      each();
    }
    return guest.polls - before;
  };
  pollsIn(1_000);
  assert.equal(pollsIn(10_000), 20);

  guest.working = true;
  watch.pollSoon();
  assert.equal(pollsIn(BUSY_POLL_MS), 1);
  assert.equal(pollsIn(1_000), 10);

  guest.working = false;
  pollsIn(BUSY_POLL_MS + IDLE_POLL_MS);
  assert.equal(pollsIn(5_000), 10);

  // Starts to grow while idle, by half a MiB in 10 ms.
  const often = pollsIn(1_000, () => {
    guest.bytes += 0.5 * MIB;
  });
  assert.ok(often >= 5, `${often} polls`);

  guest.bytes = 129 * MIB;
  pollsIn(2_000);
  assert.deepEqual(guest.excesses, [129 * MIB]);
  assert.equal(pollsIn(5_000), 0, "polling stops at the limit");
  watch.stop();
});

test("all watches poll at the same times, and a stopped one does not poll", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
  const guests = [new Guest(), new Guest(), new Guest()];
  const moments = guests.map(() => new Set<number>());
  const watches = guests.map((guest, index) => {
    t.mock.timers.tick(37);
    const poll = (): number => {
      moments[index]?.add(Date.now());
      return guest.sample();
    };
    return watchMemory({ sample: poll, limitBytes: guest.limitBytes, busy: guest.busy, onExceeded: guest.onExceeded });
  });
  t.mock.timers.tick(2_000);
  for (const set of moments) set.clear();
  for (let turn = 0; turn < 500; turn += 1) t.mock.timers.tick(10);
  assert.deepEqual(moments[0], moments[1]);
  assert.deepEqual(moments[0], moments[2]);
  for (const watch of watches) {
    watch.stop();
    watch.pollSoon();
  }
  for (const set of moments) set.clear();
  t.mock.timers.tick(5_000);
  assert.deepEqual(
    [...moments].map(({ size }) => size),
    [0, 0, 0],
  );
});

test("short calls neither add nor delay a poll", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
  const guest = new Guest();
  const watch = watchMemory(guest);
  for (let ms = 0; ms < 11_000; ms += 10) {
    if (ms === 1_000) guest.polls = 0;
    watch.pollSoon();
    t.mock.timers.tick(10);
    watch.cancelPoll();
  }
  assert.equal(guest.polls, 20);
});

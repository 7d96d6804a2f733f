// Tests timeouts in the own time of a guest (a plugin's process): the time in which it uses a CPU or is idle, but not
// the time in which it waits for a CPU. The guest is polled every 100 ms, for at most 60 s.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mock, test } from "node:test";
import { activityOf, type GuestActivity, limitOwnTime } from "../../../../runtime/plugin-host/sandbox/own-time.ts";
import { eventually } from "../../../eventually.ts";

/** The number of polls until a guest's one-second limit expires, and the reason. */
function pollsUntilTimeout(activity: (poll: number) => GuestActivity | undefined): [looks: number, why: string] {
  mock.timers.enable({ apis: ["setInterval", "setImmediate"] });
  try {
    let polls = 0;
    let ended: string | undefined;
    const over = (why: string): void => {
      ended = why;
    };
    limitOwnTime({ limitMs: 1_000, sample: () => activity(polls++), over });
    while (ended === undefined) mock.timers.tick(100);
    return [polls, ended];
  } finally {
    mock.timers.reset();
  }
}

test("a guest is charged for computing and for sleeping", () => {
  assert.deepEqual(
    pollsUntilTimeout((poll) => ({ usedMs: poll * 100, isIdle: false })),
    [11, "had its time"],
  );
  assert.deepEqual(
    pollsUntilTimeout(() => ({ usedMs: 5, isIdle: true })),
    [10, "had its time"],
  );
});

test("a guest that waits for a CPU is charged only for the time that it gets", () => {
  assert.deepEqual(
    pollsUntilTimeout((poll) => ({ usedMs: poll * 10, isIdle: false })),
    [101, "had its time"],
  );
});

test("a fully starved guest eventually times out, and is not blamed", () => {
  assert.deepEqual(
    pollsUntilTimeout(() => ({ usedMs: 7, isIdle: false })),
    [600, "busy machine"],
  );
});

test("without activity data, wall-clock time counts", () => {
  assert.deepEqual(
    pollsUntilTimeout(() => undefined),
    [10, "had its time"],
  );
});

test("a real process is idle while asleep, and uses CPU in a loop", {
  skip: process.platform !== "linux" ? "missing: /proc" : false,
}, async () => {
  const loop = spawn(process.execPath, ["-e", "process.stdin.once('data', () => { for (;;) {} }); console.log()"]);
  try {
    const { pid = 0 } = loop;
    await new Promise((resolve) => loop.stdout.once("data", resolve));
    await eventually(() => activityOf(pid)?.isIdle === true, "the process sleeps");
    const before = activityOf(pid)?.usedMs ?? 0;
    loop.stdin.write("now");
    await eventually(() => (activityOf(pid)?.usedMs ?? 0) >= before + 50, "the process uses CPU time");
    assert.equal(activityOf(pid)?.isIdle, false);
  } finally {
    loop.kill("SIGKILL");
  }
});

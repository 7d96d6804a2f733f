// What counts as time that a guest has had, on a machine that may be busy.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mock, test } from "node:test";
import { activityOf, type GuestActivity, limitOwnTime } from "../../../../runtime/plugin-host/sandbox/own-time.ts";
import { eventually } from "../../../eventually.ts";

/** How often a guest with a limit of one second is looked at before it is over, and why it is. */
function looksOf(activity: (look: number) => GuestActivity | undefined): [looks: number, why: string] {
  mock.timers.enable({ apis: ["setInterval", "setImmediate"] });
  try {
    let looks = 0;
    let ended: string | undefined;
    const over = (why: string): void => {
      ended = why;
    };
    limitOwnTime({ limitMs: 1_000, sample: () => activity(looks++), over });
    while (ended === undefined) mock.timers.tick(100);
    return [looks, ended];
  } finally {
    mock.timers.reset();
  }
}

test("a guest that computes, or that rests, has its time", () => {
  assert.deepEqual(
    looksOf((look) => ({ usedMs: look * 100, isIdle: false })),
    [11, "had its time"],
  );
  assert.deepEqual(
    looksOf(() => ({ usedMs: 5, isIdle: true })),
    [10, "had its time"],
  );
});

test("a guest that waits for a processor has as much time as it gets", () => {
  assert.deepEqual(
    looksOf((look) => ({ usedMs: look * 10, isIdle: false })),
    [101, "had its time"],
  );
});

test("a guest that gets nothing is given up in the end, and not blamed", () => {
  assert.deepEqual(
    looksOf(() => ({ usedMs: 7, isIdle: false })),
    [600, "busy machine"],
  );
});

test("where nobody can look, the clock counts", () => {
  assert.deepEqual(
    looksOf(() => undefined),
    [10, "had its time"],
  );
});

test("a real process: asleep it rests, in a loop it uses the processor", {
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

// The demo's timeout is extended while there is progress.

import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";
import { onTimeout } from "../../../../runtime/cli/demo/idle-timeout.ts";

beforeEach(() => mock.timers.enable({ apis: ["setTimeout", "setInterval"] }));
afterEach(() => mock.timers.reset());

function passMinutes(minutes: number, eachSecond: () => void): void {
  for (let second = 0; second < minutes * 60; second += 1) {
    eachSecond();
    mock.timers.tick(1_000);
  }
}

test("the timeout expires a minute after the last progress, however late that is", () => {
  let [progress, ended] = [0, false];
  onTimeout(
    () => progress,
    () => {
      ended = true;
    },
  );
  passMinutes(5, () => {
    progress += 1;
  });
  assert.equal(ended, false);
  passMinutes(2, () => undefined);
  assert.equal(ended, true);
});

test("endless activity times out too; a cancelled timeout never fires", () => {
  let [progress, ended] = [0, false];
  const advance = (): number => {
    progress += 1;
    return progress;
  };
  const cancel = onTimeout(advance, () => assert.fail("it was forgotten"));
  cancel();
  onTimeout(advance, () => {
    ended = true;
  });
  passMinutes(21, () => undefined);
  assert.equal(ended, true);
});

test("a number is a fixed timeout", () => {
  let ended = false;
  onTimeout(100, () => {
    ended = true;
  });
  mock.timers.tick(99);
  assert.equal(ended, false);
  mock.timers.tick(1);
  assert.equal(ended, true);
});

// Tests when the web server reads the status again after a node has announced a change, on virtual time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Notice, ReadSchedule } from "../../../../runtime/web/feed/read-schedule.ts";

const READ_MS = 50;

/** The times at which reads start, the first at 0. `noticeAt` gives the node's notice in each millisecond, if any. */
function reads(untilMs: number, noticeAt: (nowMs: number) => Notice | false, readMs = READ_MS): number[] {
  const schedule = new ReadSchedule();
  const started: number[] = [];
  let endsAtMs: number | undefined;
  for (let nowMs = 0; nowMs < untilMs; nowMs += 1) {
    const notice = noticeAt(nowMs);
    if (notice) schedule.notice(notice, nowMs);
    if (endsAtMs === nowMs) {
      schedule.readEnded(nowMs);
      endsAtMs = undefined;
    }
    if (endsAtMs !== undefined || schedule.dueAtMs() > nowMs) continue;
    schedule.readStarted(nowMs);
    started.push(nowMs);
    endsAtMs = nowMs + readMs;
  }
  return started;
}

test("the first change after a quiet time is read at once, even right after a recheck", () => {
  assert.deepEqual(
    reads(6_000, (nowMs) => nowMs === 5_101 && "change"),
    [0, 5_050, 5_101],
  );
});

test("an event waits for the change that it announces, and no longer", () => {
  const changeAt = (atMs: number) => (nowMs: number) => (nowMs === 1_000 ? "event" : nowMs === atMs && "change");
  assert.deepEqual(reads(1_100, changeAt(1_005)), [0, 1_005]);
  assert.deepEqual(reads(1_100, changeAt(-1)), [0, 1_030]);
});

test("while changes keep coming, reads take a twentieth of the time, whatever their rhythm", () => {
  for (const intervalMs of [10, 50, 120, 400, 900]) {
    const { length } = reads(60_000, (nowMs) => nowMs % intervalMs === 0 && "change");
    assert.ok(length > 50 && length <= 62, `${length} reads with a change every ${intervalMs} ms`);
  }
});

test("the result of a short burst is not held back for a whole pause", () => {
  assert.deepEqual(
    reads(3_000, (nowMs) => [1_000, 1_060, 1_120].includes(nowMs) && "change"),
    [0, 1_000, 1_220],
  );
});

test("a change of membership or quorum does not wait for the pause", () => {
  const started = reads(1_500, (nowMs) => (nowMs === 1_301 ? "membership" : nowMs >= 1_000 && "change"));
  assert.deepEqual(started.slice(0, 2), [0, 1_000]);
  assert.ok(started[2] === 1_301 && started.length === 3, `${started}`);
});

test("slow reads do not leave the page behind for long", () => {
  assert.deepEqual(
    reads(8_000, () => "change", 1_000),
    [0, 3_500, 7_000],
  );
});

// A missing file or a failing failover becomes a fault only if all nodes still see it a minute later.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Confirmations, ROLLOUT_MS } from "../../../../../runtime/advice/forecast/assessment/confirmations.ts";
import { NOT_ASSESSED } from "../../../../../runtime/advice/forecast/readiness.ts";
import { FAILOVER_FAILS, MISSING_FILE } from "../../../../../runtime/model/status/fault-codes.ts";
import type { Fault } from "../../../../../runtime/model/status/readiness-schema.ts";

const MISSING = { code: MISSING_FILE, node: "n2", text: "", command: "systole compare web" };
const OTHER = { ...MISSING, code: "preflight", command: "systole what-if" };

/**
 * Polls at each of the times, and returns the confirmed faults of each poll. The assessment finds the `stale` faults
 * until the nodes have renewed their lists of files, and then the `renewed` ones. `inherited` were confirmed before the
 * first poll.
 */
async function polled(timesMs: number[], stale: Fault[], renewed: Fault[], inherited: Fault[] = []) {
  let nowMs = 0;
  let renewals = 0;
  const confirmations = new Confirmations(
    () => nowMs,
    async () => {
      renewals += 1;
    },
  );

  const polls: (readonly Fault[])[] = [];
  for (nowMs of timesMs) {
    await confirmations.renewIfDue();
    const readiness = { ...NOT_ASSESSED, isCurrent: true, faults: renewals === 0 ? stale : renewed };
    polls.push(confirmations.sorted(readiness, polls.at(-1) ?? inherited).faults);
  }
  return { polls, renewals };
}

const TIMES_MS = [0, ROLLOUT_MS - 1, ROLLOUT_MS, 3 * ROLLOUT_MS];

test("a file that has reached all nodes is never a fault, however old their lists were", async () => {
  assert.deepEqual(await polled(TIMES_MS, [MISSING], []), { polls: [[], [], [], []], renewals: 1 });
});

test("a file that stays missing is a fault after one renewal", async () => {
  assert.deepEqual(await polled(TIMES_MS, [MISSING], [MISSING]), {
    polls: [[], [], [MISSING], [MISSING]],
    renewals: 1,
  });
});

test("a file that the renewal finds gets a minute of its own", async () => {
  const later = { ...MISSING, node: "n3" };
  assert.deepEqual(await polled(TIMES_MS, [MISSING], [later]), { polls: [[], [], [], [later]], renewals: 2 });
});

test("a failing failover is a fault only if it lasts for a minute", async () => {
  const failing = { ...MISSING, code: FAILOVER_FAILS, command: "systole what-if n2" };
  assert.deepEqual((await polled(TIMES_MS, [failing], [failing])).polls, [[], [], [failing], [failing]]);
  assert.deepEqual((await polled(TIMES_MS, [failing], [])).polls, [[], [], [], []]);
});

test("a poll is due when the minute ends, until the nodes have looked again", async () => {
  let nowMs = 0;
  const confirmations = new Confirmations(
    () => nowMs,
    async () => undefined,
  );
  confirmations.sorted({ ...NOT_ASSESSED, isCurrent: true, faults: [MISSING] }, []);

  nowMs = ROLLOUT_MS - 5;
  assert.equal(confirmations.dueInMs, 5);
  nowMs = ROLLOUT_MS;
  assert.equal(confirmations.dueInMs, 1_000);
  await confirmations.renewIfDue();
  assert.equal(confirmations.dueInMs, Number.POSITIVE_INFINITY);
});

test("other faults do not wait, nor those of the previous coordinator", async () => {
  assert.deepEqual((await polled([0], [OTHER, MISSING], [], [MISSING])).polls, [[OTHER, MISSING]]);
});

test("a failover that still fails when the last fault ends is a fault at once", async () => {
  const failing = { ...MISSING, code: FAILOVER_FAILS, command: "systole what-if n2" };
  assert.deepEqual((await polled([0, 1], [failing], [], [OTHER])).polls, [[failing], [failing]]);
  assert.deepEqual((await polled([0], [OTHER, failing], [], [OTHER])).polls, [[OTHER]]);
  assert.deepEqual((await polled([0], [MISSING], [], [OTHER])).polls, [[]]);
});

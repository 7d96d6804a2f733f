// Tests the lab's client, whose counts and gaps other tests rely on.

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../../eventually.ts";
import { Client } from "../../lab/client.ts";
import { Session } from "../../lab/session.ts";

test("an outage is a gap, also while it lasts", async (t) => {
  let nowMs = 100;
  let isUp = true;
  t.mock.method(performance, "now", () => nowMs);
  const client = new Client([{ request: async () => (isUp ? "n1" : undefined) }], { pauseMs: 1 });
  await client.served();

  isUp = false;
  await eventually(() => client.failed > 0, "a request fails");
  nowMs = 400;
  assert.equal(client.longestGapMs(), 300);

  nowMs = 600;
  isUp = true;
  await client.served();
  await client.stop();
  nowMs = 9_000;
  assert.deepEqual(client.gaps()[0], { fromMs: 100, durationMs: 500 });
  assert.equal(client.longestGapMs(450), 150);
  assert.equal(client.acknowledged.length + client.failed, client.sent);
});

test("a session reconnects, and the lost request is neither acknowledged nor repeated", async () => {
  const session = new Session(["sh", "-c", 'while read n && [ "$n" != 2 ]; do echo "got $n"; done'], 60_000);
  const client = new Client([session.channel((_, number) => session.ask(`${number}`, /^got/))], { pauseMs: 1 });
  await eventually(() => client.acknowledged.length >= 2, "two answers");
  await client.stop();

  const answers = client.acknowledged.map(({ answer }) => answer);
  assert.deepEqual(answers.slice(0, 2), ["got 1", "got 3"]);
  assert.equal(client.failed, 1);
});

test("an overlapping request does not wait for one that hangs, but the stop does", async () => {
  let answerFirst = (_answer: string): void => {};
  const first = new Promise<string>((resolve) => {
    answerFirst = resolve;
  });
  const request = async (number: number) => (number === 1 ? await first : "prompt");
  const client = new Client([{ request }], { pauseMs: 1, overlaps: true });
  assert.equal((await client.served()).answer, "prompt");

  setImmediate(answerFirst, "late");
  await client.stop();
  assert.equal(client.acknowledged.at(-1)?.answer, "late");
});

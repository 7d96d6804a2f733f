// Replays a recording of real corosync daemons, unchanged and with faults.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../../../../runtime/sim/random.ts";
import { CONVERSATION, listen, type RecordedCall } from "./recorded.ts";

interface Result {
  /** The members and quorum of each view, in order. */
  readonly views: readonly string[];
  readonly datagrams: number;
  readonly logged: readonly string[];
}

async function replay(conversation: readonly RecordedCall[]): Promise<Result> {
  let datagrams = 0;
  const listener = await listen(() => {
    datagrams += 1;
  });
  for (const one of conversation) listener.hear(one);
  await new Promise((resolve) => setImmediate(resolve));
  const views = listener.views.map(({ members, quorate }) => `${members.join(" ")}${quorate ? "" : ", no quorum"}`);
  await listener.connection.close();
  return { views: views.filter((view, index) => view !== views[index - 1]), datagrams, logged: listener.logged };
}

const VIEWS = ["n1 n3", "n1 n2 n3", "n1 n2", "n1 n2 n3", "n1, no quorum", "n1 n2 n3"];

test("joining and leaving nodes produce the views, and every message for this node arrives", async () => {
  const { views, datagrams, logged } = await replay(CONVERSATION);
  assert.deepEqual(views, VIEWS);
  const forUs = CONVERSATION.filter(
    (one) => one.what === "message" && one.node !== 1 && Buffer.from(one.bytes).readUInt32BE(4) === 1,
  );
  assert.ok(forUs.length > 10);
  assert.equal(datagrams, forUs.length);
  assert.deepEqual(logged, []);
});

test("duplicated callbacks produce the same views", async () => {
  const { views, logged } = await replay(CONVERSATION.flatMap((one) => [one, one]));
  assert.deepEqual(views, VIEWS);
  assert.deepEqual(logged, []);
});

test("with reordered callbacks, the last ones determine the final view", async () => {
  const random = new Random("order");
  for (let run = 0; run < 50; run += 1) {
    const places = CONVERSATION.map((one, place) => ({ one, place: place + random.integer(0, 30) }));
    const late = places.sort((a, b) => a.place - b.place).map(({ one }) => one);
    const last = CONVERSATION.filter(({ what }) => what !== "message").slice(-4);
    assert.equal((await replay([...late, ...last])).views.at(-1), VIEWS.at(-1));
  }
});

test("truncated messages are dropped, with few log lines", async () => {
  const random = new Random("cut");
  const cut = CONVERSATION.map((one) =>
    one.what === "message" ? { ...one, bytes: one.bytes.subarray(0, random.integer(0, one.bytes.length - 1)) } : one,
  );
  const { views, datagrams, logged } = await replay(cut);
  assert.deepEqual(views, VIEWS);
  assert.equal(datagrams, 0);
  assert.ok(logged.length > 0 && logged.length < 12, logged.join("\n"));
});

test("messages from unconfigured nodes are dropped, with few log lines", async () => {
  const strange = CONVERSATION.map((one, place) => (one.what === "message" ? { ...one, node: 4 + place } : one));
  const { views, datagrams, logged } = await replay(strange);
  assert.deepEqual(views, VIEWS);
  assert.equal(datagrams, 0);
  assert.ok(logged.length > 0 && logged.length < 12, `${logged.length} lines`);
});

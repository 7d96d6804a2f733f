// Clients of the control socket wait for a slot and for memory. Only one that stalls is disconnected.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { ClientSlots, MAX_WAIT_MS, type SlotHolder } from "../../../runtime/api/client-slots.ts";
import { noteConnection, takeTurn } from "../../../runtime/api/turns.ts";
import { SLICE_MS } from "../../../runtime/os/concurrency.ts";
import { LineReader } from "../../../runtime/protocol/control/lines.ts";

const MEBIBYTE = 1024 * 1024;

interface Fake extends SlotHolder {
  state: "waiting" | "served" | "held" | "evicted";
  receivedBytes: number;
  unfinishedBytes: number;
  unreadBytes: number;
}

/**
 * Creates slots with a limit in all (`clients`) and for each owner, and adds the `given` clients in order. By default,
 * each client has a different owner.
 */
function slotsWith(t: TestContext, clients: number, perOwner: number, ...given: Partial<Fake>[]) {
  const slots = new ClientSlots<Fake>({ clients, perOwner });
  t.after(() => slots.close());
  const members = given.map((facts, at) => {
    const member: Fake = {
      state: "waiting",
      owner: at,
      receivedBytes: 0,
      unfinishedBytes: 0,
      unreadBytes: 0,
      ...facts,
      admit() {
        member.state = "served";
      },
      setHeld(isHeld) {
        member.state = isHeld ? "held" : "served";
      },
      evict() {
        member.state = "evicted";
        slots.remove(member);
      },
    };
    slots.add(member);
    return member;
  });
  const memberAt = (at: number): Fake => members[at] ?? assert.fail(`no member ${at}`);
  return { slots, members, memberAt, states: () => members.map(({ state }) => state).join(" ") };
}

test("clients wait in order for a slot, in a bounded queue and for a bounded time", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { slots, memberAt, states } = slotsWith(t, 2, 2, {}, {}, {}, {});
  assert.equal(states(), "served served waiting waiting");
  assert.equal(slots.hasRoomFor(9), false);

  memberAt(0).evict("");
  assert.equal(states(), "evicted served served waiting");
  t.mock.timers.tick(MAX_WAIT_MS);
  assert.equal(states(), "evicted served served evicted");
});

test("one owner fills neither the slots nor the queue", (t) => {
  const { slots, memberAt, states } = slotsWith(t, 2, 1, { owner: 7 }, { owner: 7 }, { owner: 8 });
  assert.equal(states(), "served waiting served");
  assert.deepEqual([slots.hasRoomFor(7), slots.hasRoomFor(9)], [false, true]);

  memberAt(2).evict("");
  assert.equal(states(), "served waiting evicted");
});

test("without memory for all long requests, the longest proceeds and the others wait without counting as stalled", (t) => {
  const sizes = [30 * MEBIBYTE, 31 * MEBIBYTE, 4 * MEBIBYTE, 100].map((unfinishedBytes) => ({ unfinishedBytes }));
  const { slots, members, states } = slotsWith(t, 9, 9, ...sizes);
  for (const member of members) slots.received(member);
  assert.equal(states(), "held served held served");

  // A client counts as stalled if it has made no progress between two calls.
  slots.evictStalled();
  slots.evictStalled();
  assert.equal(states(), "served evicted served evicted");
});

test("a client that stalls in sending or reading is disconnected; an active or idle one is not", (t) => {
  const [sending, reading] = [{ unfinishedBytes: 10 }, { unreadBytes: 10 }];
  const { slots, memberAt, states } = slotsWith(t, 9, 9, sending, reading, sending, reading, {});
  slots.evictStalled();
  memberAt(2).receivedBytes += 1;
  memberAt(3).unreadBytes -= 1;
  slots.evictStalled();
  assert.equal(states(), "evicted evicted served served served");
});

test("when unread responses exceed their limit together, the client with most of them is named", (t) => {
  const { slots, memberAt } = slotsWith(t, 9, 9, { unreadBytes: 4 }, { unreadBytes: 6 });
  assert.equal(slots.slowestAbove(10), undefined);
  assert.equal(slots.slowestAbove(9), memberAt(1));
});

test("a burst of costly steps lets other work run between them", async () => {
  const order: string[] = [];
  const step = async (): Promise<void> => {
    await takeTurn("agents");
    await Promise.resolve();
    for (const untilMs = performance.now() + SLICE_MS; performance.now() <= untilMs; );
    order.push("step");
  };
  const steps = Promise.all([step(), step(), step()]);
  setImmediate(() => order.push("node"));
  await steps;
  assert.ok(order.slice(0, 3).includes("node"), order.join());
});

test("a step waits for one step of another pool, not for its whole burst", async () => {
  const order: string[] = [];
  const pools = ["agents", "agents", "agents", "agents", "operators", "operators"] as const;

  await Promise.all(pools.map((pool) => takeTurn(pool).then(() => order.push(pool))));

  assert.equal(order.at(-1), "agents", order.join());
});

test("waiting connections are accepted before steps, but cannot starve them", async () => {
  await nextTurn();
  let [accepted, isServed] = [0, false];
  noteConnection();
  void takeTurn("agents").then(() => {
    isServed = true;
  });

  for (; !isServed && accepted < 1_000; accepted += 1) {
    noteConnection();
    await nextTurn();
  }

  assert.ok(accepted > 10 && accepted < 1_000, `${accepted}`);
});

test("lines are reassembled from any chunks, up to the size limit", () => {
  const text = "one\n\ntwo ü\nthree and no end";
  const bytes = Buffer.from(text);
  for (let size = 1; size <= bytes.length; size += 1) {
    const reader = new LineReader(20);
    const lines: string[] = [];
    for (let at = 0; at < bytes.length; at += size) lines.push(...(reader.push(bytes.subarray(at, at + size)) ?? []));
    assert.deepEqual(lines, ["one", "", "two ü"]);
    assert.equal(reader.unfinishedBytes, "three and no end".length);
    assert.equal(reader.push(Buffer.from("12345")), undefined);
    assert.equal(reader.unfinishedBytes, 0);
  }
});

test("the memory of a long incomplete line is released at once", () => {
  const piece = Buffer.alloc(64 * 1024, "x");
  const readers = Array.from({ length: 8 }, () => new LineReader(32 * MEBIBYTE));
  for (const reader of readers) for (let bytes = 0; bytes < 31 * MEBIBYTE; bytes += piece.length) reader.push(piece);
  const fullBytes = process.memoryUsage.rss();
  for (const reader of readers) reader.clear();
  assert.ok(fullBytes - process.memoryUsage.rss() > 200 * MEBIBYTE);
});

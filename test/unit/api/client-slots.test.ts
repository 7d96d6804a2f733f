// Eviction of control socket clients when there are too many, or when they use too much memory.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { ClientSlots, type SlotHolder } from "../../../runtime/api/client-slots.ts";
import { LineReader } from "../../../runtime/protocol/control/lines.ts";

const MEBIBYTE = 1024 * 1024;

interface Fake extends SlotHolder {
  name: string;
  importance: number;
  lastActive: number;
  unfinishedBytes: number;
  unreadBytes: number;
}

/** Slots filled with these clients in order of arrival, and the clients evicted since. */
function slotsWith(t: TestContext, capacity: number, ...given: Partial<Fake>[]) {
  const slots = new ClientSlots<Fake>(capacity);
  t.after(() => slots.close());
  const ended: string[] = [];
  const enter = (facts: Partial<Fake>): Fake => {
    const member: Fake = {
      name: "new",
      importance: 0,
      unfinishedBytes: 0,
      unreadBytes: 0,
      lastActive: slots.tick(),
      ...facts,
      evict() {
        ended.push(member.name);
        slots.remove(member);
      },
    };
    slots.add(member);
    return member;
  };
  return { crowd: slots, ended, enter, members: given.map(enter) };
}

test("the client with the lowest priority is evicted first, then the one idle the longest", (t) => {
  const { ended, enter } = slotsWith(
    t,
    3,
    { name: "waits for an answer", importance: 3 },
    { name: "silent", importance: 0 },
    { name: "silent, but heard later", importance: 0 },
  );
  for (let more = 0; more < 3; more += 1) enter({ importance: 2 });
  assert.deepEqual(ended, ["silent", "silent, but heard later", "new"]);
});

test("stalled long requests are evicted in favour of one that makes progress", (t) => {
  const {
    crowd: slots,
    ended,
    members,
  } = slotsWith(
    t,
    9,
    { name: "a", unfinishedBytes: 30 * MEBIBYTE },
    { name: "b", unfinishedBytes: 30 * MEBIBYTE },
    { name: "c", unfinishedBytes: 4 * MEBIBYTE },
  );
  const [, , last] = members;
  assert.ok(last);
  slots.enforceMemoryLimit(last);
  assert.deepEqual(ended, []);
  last.unfinishedBytes += 1;
  slots.enforceMemoryLimit(last);
  assert.deepEqual(ended, ["a"]);
});

test("a client that stalls in sending or reading is disconnected; an active or idle one is not", (t) => {
  const {
    crowd: slots,
    ended,
    members,
  } = slotsWith(
    t,
    9,
    { name: "sends no more", unfinishedBytes: 10 },
    { name: "reads no more", unreadBytes: 10 },
    { name: "sends on", unfinishedBytes: 10 },
    { name: "reads on", unreadBytes: 10 },
    { name: "rests" },
  );
  slots.evictStalled();
  assert.deepEqual(ended, []);
  for (const member of members) {
    if (member.name === "sends on") member.unfinishedBytes += 1;
    if (member.name === "reads on") member.unreadBytes -= 1;
  }
  slots.evictStalled();
  assert.deepEqual(ended, ["sends no more", "reads no more"]);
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

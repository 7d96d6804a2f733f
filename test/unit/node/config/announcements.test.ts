// Announced lists as datagrams, and the lock for changes that nodes of earlier releases lead.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AnnouncementAssembler, splitAnnouncement } from "../../../../runtime/node/config/announcements.ts";
import { ChangeLock } from "../../../../runtime/node/config/change-lock.ts";

const nodes = [1, 2, 3].map((id) => ({ id, name: `n${id}`, links: [{ address: `192.0.2.${id}`, port: 7405 }] }));

test("fragments of one version are reassembled over lossy rounds, and never mixed with those of another", () => {
  const assembler = new AnnouncementAssembler();
  const [first, second, third] = splitAnnouncement({ version: 7, nodes }, 1, 5);
  const [newer] = splitAnnouncement({ version: 8, nodes }, 1, 5);
  assert.ok(first && second && third && newer);
  for (const piece of [second, third, newer, third, first]) assert.equal(assembler.add(piece), undefined);
  assert.deepEqual(assembler.add(second), { version: 7, nodes });
});

test("a node of an earlier release gets no version, which it would refuse", () => {
  assert.ok(splitAnnouncement({ version: 7, nodes }, 1, 4).every((piece) => !("version" in piece)));
});

test("a node takes part in one change at a time", () => {
  const turns = new ChangeLock();
  const turn = (step: "begin" | "end", change: string) => turns.take({ what: "turn", step, change });
  assert.equal(turn("begin", "a"), undefined);
  turn("end", "b");
  assert.notEqual(turn("begin", "b"), undefined);
  turn("end", "a");
  assert.equal(turn("begin", "b"), undefined);
});

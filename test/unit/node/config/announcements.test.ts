// Tests how an announced list of nodes is split into datagrams and reassembled.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AnnouncementAssembler, splitAnnouncement } from "../../../../runtime/node/config/announcements.ts";

const nodes = [1, 2, 3].map((id) => ({ id, name: `n${id}`, links: [{ address: `192.0.2.${id}`, port: 7405 }] }));

test("fragments of one version are reassembled over lossy rounds, and never mixed with those of another", () => {
  const assembler = new AnnouncementAssembler();
  const [first, second, third] = splitAnnouncement({ era: 0, version: 7, nodes }, 1);
  const [newer] = splitAnnouncement({ era: 0, version: 8, nodes }, 1);
  assert.ok(first && second && third && newer);
  for (const piece of [second, third, newer, third, first]) assert.equal(assembler.add(piece), undefined);
  assert.deepEqual(assembler.add(second), { era: 0, version: 7, nodes, otherLinks: [], generations: [] });
});

// Tests the decoding of `struct votequorum_info`. Field 4 has the expected votes, field 7 the flags (1: two nodes, 64:
// has a quorum device, 256: the device votes), and field 8 the device's votes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { readVotes } from "../../../../runtime/plugin-host/corosync/client.ts";

/** `struct votequorum_info` with these numbers at these offsets. */
function info(numbers: Readonly<Record<number, number>>): Uint8Array {
  const bytes = new Uint8Array(292);
  const view = new DataView(bytes.buffer);
  for (const [place, number] of Object.entries(numbers)) view.setUint32(Number(place) * 4, number, true);
  return bytes;
}

test("votes are read with the flags for two nodes and for a quorum device", () => {
  assert.deepEqual(readVotes(info({ 4: 3, 7: 2 })), { expected: 3, twoNode: false });
  assert.deepEqual(readVotes(info({ 4: 2, 7: 1 + 2 + 4 })), { expected: 2, twoNode: true });
  assert.deepEqual(readVotes(info({ 4: 5, 7: 64 + 256, 8: 1 })), { expected: 5, twoNode: false, device: 1 });
  assert.deepEqual(readVotes(info({ 4: 5, 7: 64, 8: 1 })), { expected: 5, twoNode: false, device: 0 }, "no vote now");
});

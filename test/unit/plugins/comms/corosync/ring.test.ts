// Tests how Corosync's separate callbacks for members and for quorum are combined into one view.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Ring } from "../../../../../plugins/comms/corosync/ring.ts";

const IDS = new Map([
  ["n1", 1],
  ["n2", 2],
  ["n3", 3],
]);

test("a view is emitted once, when members and quorum belong to the same ring", () => {
  const ring = new Ring("n1");
  const members = [1, 3, 9].map((node) => ({ node, pid: 7 }));
  ring.apply({ type: "quorum", ring: "1.a", quorate: true });
  assert.equal(ring.view(IDS), undefined);
  ring.apply({ type: "members", ring: "1.b", members });
  assert.equal(ring.view(IDS), undefined, "the word on the old ring says nothing of the new one");
  ring.apply({ type: "quorum", ring: "1.b", quorate: false });
  assert.deepEqual(ring.view(IDS), { ring: "1.b", members: ["n1", "n3"], quorate: false });
  assert.equal(ring.view(IDS), undefined);
});

test("two processes of a node are one member, which leaves with the last of them", () => {
  const ring = new Ring("n1");
  // Reports these processes of n2 as members. Returns the new view, or undefined if it is unchanged.
  const take = (...pids: readonly number[]): string | undefined => {
    const others = pids.map((pid) => ({ node: 2, pid }));
    ring.apply({ type: "members", ring: "1.a", members: [{ node: 1, pid: 1 }, ...others] });
    return ring.view(IDS)?.members.join(" ");
  };
  ring.apply({ type: "quorum", ring: "1.a", quorate: true });
  assert.equal(take(8), "n1 n2");
  assert.equal(take(8, 9), undefined);
  assert.equal(take(9), undefined);
  assert.equal(take(), "n1");
});

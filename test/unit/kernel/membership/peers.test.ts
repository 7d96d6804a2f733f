// Tests membership while the list of configured nodes changes, on a simulated network (`MembershipNet`). `configure`
// gives one node a new list of peers.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { MembershipNet } from "../../../sim/membership-net.ts";

const FOUR = [1, 2, 3, 4];

/** Three nodes in one view, which do not know the fourth. */
function three(): { readonly net: MembershipNet; readonly known: Map<number, number[]> } {
  const known = new Map(FOUR.map((id) => [id, id === 4 ? [1, 2, 3] : [1, 2, 3].filter((peer) => peer !== id)]));
  const net = new MembershipNet({ nodes: 4, peers: (id) => known.get(id) ?? [] });
  for (const id of [1, 2, 3]) net.start(id);
  assert.ok(net.runUntil(() => net.agree([1, 2, 3]), 500));
  net.run(500);
  return { net, known };
}

function configure(net: MembershipNet, id: number, peers: readonly number[]): void {
  net.input(id, { type: "peers", peers });
}

/** No node's view changes. */
function assertNothingChanges(net: MembershipNet, ids: readonly number[], forMs: number): void {
  const before = ids.map((id) => net.viewOf(id));
  net.run(forMs);
  assert.deepEqual(
    ids.map((id) => net.viewOf(id)),
    before,
  );
}

describe("membership: nodes are added and removed", () => {
  it("an unlisted node disturbs nobody, and joins once the others list it", () => {
    const { net } = three();
    net.start(4);
    assertNothingChanges(net, [1, 2, 3], 3_000);
    for (const id of [1, 2, 3]) {
      configure(
        net,
        id,
        FOUR.filter((peer) => peer !== id),
      );
      // The lists change one after the other. No member is lost meanwhile.
      if (id < 3) assertNothingChanges(net, [1, 2, 3], 1_500);
    }
    assert.ok(net.runUntil(() => net.agree(FOUR), 300));
  });

  it("a node that has left and was removed stays out, whatever its own list says", () => {
    const { net } = three();
    net.input(3, { type: "leave" });
    assert.ok(net.runUntil(() => net.agree([1, 2]), 300));
    configure(net, 1, [2]);
    assertNothingChanges(net, [1, 2], 500);
    configure(net, 2, [1]);
    net.start(3);
    assertNothingChanges(net, [1, 2], 5_000);
    assert.equal(net.membersSeenBy(3), "3");
  });

  it("a member that is removed while it runs is left out at once", () => {
    const { net } = three();
    configure(net, 1, [2]);
    configure(net, 2, [1]);
    assert.ok(net.runUntil(() => net.agree([1, 2]), 50));
  });

  it("a node that returns with an old list stays out, and joins once its list is correct", () => {
    const { net, known } = three();
    net.crash(3);
    for (const id of [1, 2]) {
      configure(
        net,
        id,
        FOUR.filter((peer) => peer !== id),
      );
    }
    known.set(4, [1, 2, 3]);
    net.start(4);
    assert.ok(net.runUntil(() => net.agree([1, 2, 4]), 2_000));
    net.start(3);
    assertNothingChanges(net, [1, 2, 4], 3_000);
    configure(net, 3, [1, 2, 4]);
    assert.ok(net.runUntil(() => net.agree(FOUR), 2_000));
  });
});

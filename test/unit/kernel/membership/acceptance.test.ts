// Tests which proposed views a member refuses, on a simulated network (`MembershipNet`).

import assert from "node:assert/strict";
import { test } from "node:test";
import { MembershipNet } from "../../../sim/membership-net.ts";

test("a joiner that one member cannot reach does not displace it, although another node joins at the same time", () => {
  for (let delayMs = 0; delayMs <= 60; delayMs += 10) {
    const net = new MembershipNet({ nodes: 5 });
    net.filter = (from, to) => !([from, to].includes(1) && [from, to].includes(4));
    for (const id of [2, 3, 4]) net.start(id);
    net.run(2_000);

    net.start(1);
    net.run(delayMs);
    net.start(5);
    net.run(5_000);

    assert.deepEqual(
      net.viewOf(2)?.members.map(({ id }) => id),
      [2, 3, 4, 5],
      `after ${delayMs} ms`,
    );
  }
});

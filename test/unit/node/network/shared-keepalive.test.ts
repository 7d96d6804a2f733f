// The keepalive in shared memory: the network thread reads it late, and still finds a hang at the same time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Membership } from "../../../../runtime/kernel/membership/membership.ts";
import { SharedKeepalive } from "../../../../runtime/node/network/shared-keepalive.ts";

test("a keepalive is taken once with its age, also where 32 bits overflow", () => {
  for (const startMs of [1_000, 2 ** 31 - 550, 2 ** 32 - 50]) {
    const main = new SharedKeepalive();
    const network = new SharedKeepalive(main.memory);
    main.put(startMs);
    assert.deepEqual([network.take(startMs + 100), network.take(startMs + 200)], [100, undefined]);
    assert.deepEqual([main.put(startMs + 500), network.take(startMs + 650)], [500, 150]);
  }
});

test("the silence of the main thread counts from its keepalive, not from the reading", () => {
  const timing = { heartbeatIntervalMs: 200, detectionTimeoutMs: 1_000, mainSilenceMs: 3_000 };
  const machine = new Membership({ ...timing, self: 1, incarnation: 1, featureLevel: 1, peers: [], links: 1 });
  const inputAt = (ms: number) => (ms === 650 ? ({ type: "alive", agoMs: 150 } as const) : ({ type: "tick" } as const));
  let nowMs = 0;
  while (!machine.step(inputAt(nowMs), nowMs).some(({ type }) => type === "hung")) nowMs += 50;
  assert.equal(nowMs, 3_500);
});

// A node that stops cleanly and starts again at once is not fenced, even if the view without it is never established.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../runtime/sim/random.ts";
import { drawArbiter } from "./arbiter.ts";
import { calmed, drawDials, NO_OPERATIONS, reduced } from "./dials.ts";
import { allLayers } from "./layers/all.ts";
import { isPrimary } from "./operations/script.ts";
import { passTime } from "./run.ts";
import { PLAIN_SETUP } from "./setups.ts";
import { Trace } from "./trace.ts";
import { World } from "./world.ts";

test("one of two nodes restarts while the other still waits for the arbiter", async () => {
  const random = new Random("restart");
  const drawn = calmed(reduced(drawDials(random, 2, { ...PLAIN_SETUP, quorum: "arbiter" })));
  const arbiter = { ...drawArbiter(random), delayMs: 200 };
  const dials = { ...drawn, arbiter, restartMs: 1, changeIntervalMs: 1e9, operationWeights: NO_OPERATIONS };
  const world = new World(random, dials, allLayers, new Trace(undefined), {});
  for (const node of world.members) node.switchPower("on", "at the beginning");
  world.operators.begin();
  for (const node of [...world.members, ...world.members]) {
    await passTime(world, world.nowMs + 30_000);
    assert.ok(world.members.every(isPrimary));
    node.life?.input({ type: "shutdown" });
  }
  await passTime(world, world.nowMs + 30_000);
  assert.deepEqual(world.violations, []);
  assert.equal(world.counts.starts, 6);
});

// Tests the simulated operators in a cluster that gets quorum only after its faults have ended. They configure it, undo
// their temporary changes, and then request nothing more.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../runtime/sim/random.ts";
import { drawDials } from "./dials.ts";
import { Faults } from "./faults.ts";
import { kernelLayer } from "./layers/kernel.ts";
import { Trace } from "./trace.ts";
import { World } from "./world.ts";

const MINUTE_MS = 60_000;

test("a cluster that is configured only after the faults is left alone then", async () => {
  const world = new World(
    new Random("late"),
    drawDials(new Random("late"), 3),
    kernelLayer,
    new Trace(() => undefined),
    {},
  );
  const pass = async (ms: number): Promise<void> => {
    const untilMs = world.nowMs + ms;
    while (!world.queue.runUntil(untilMs, () => false)) await new Promise((resolve) => setImmediate(resolve));
  };
  const { operators } = world;
  world.nodes[0]?.switchPower("on", "alone");
  operators.begin();
  // With one of three nodes, the first configuration is refused repeatedly.
  await pass(MINUTE_MS);
  assert.equal(operators.done, 0);
  new Faults(world, new Random("faults")).heal();
  operators.repair();
  await pass(MINUTE_MS);
  assert.ok(operators.repaired && operators.done >= 2, "configured, and what was done for a while undone");
  const { asked } = operators;
  await pass(MINUTE_MS);
  assert.equal(operators.asked, asked);
});

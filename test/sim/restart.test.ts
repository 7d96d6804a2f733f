// Tests clean stops under faults: the node leaves, and is not fenced for it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../runtime/sim/random.ts";
import { drawArbiter } from "./arbiter.ts";
import { type Dials, drawDials, NO_OPERATIONS, reduced, withoutFaults } from "./dials.ts";
import { allLayers } from "./layers/all.ts";
import { isPrimary } from "./operations/script.ts";
import { passTime } from "./run.ts";
import { PLAIN_SETUP, type Setup } from "./setups.ts";
import { Trace } from "./trace.ts";
import { World } from "./world.ts";

/** A cluster in which nothing happens by itself. `turn` overrides parameters of the simulation (dials.ts). */
async function runningCluster(nodes: number, quorum: Setup["quorum"], turn: (dials: Dials) => Dials): Promise<World> {
  const random = new Random("restart");
  const drawn = withoutFaults(reduced(drawDials(random, nodes, { ...PLAIN_SETUP, quorum })));
  const dials = turn({ ...drawn, changeIntervalMs: 1e9, operationWeights: NO_OPERATIONS });
  const world = new World(random, dials, allLayers, new Trace(undefined), {});
  for (const node of world.members) node.switchPower("on", "at the beginning");
  world.operators.begin();
  await passTime(world, 60_000);
  return world;
}

test("one of two nodes restarts while the other still waits for the arbiter", async () => {
  const arbiter = { ...drawArbiter(new Random("restart")), delayMs: 200 };
  const world = await runningCluster(2, "arbiter", (dials) => ({ ...dials, arbiter, restartMs: 1 }));
  for (const node of [...world.members, ...world.members]) {
    assert.ok(world.members.every(isPrimary));
    node.life?.input({ type: "shutdown" });
    await passTime(world, world.nowMs + 30_000);
  }
  assert.deepEqual(world.violations, []);
  // Each of the two nodes has started once, and restarted twice.
  assert.equal(world.counts.starts, 6);
});

test("a node that is asked to stop while it counts as lost stops once it is admitted", async () => {
  const world = await runningCluster(2, "arbiter", (dials) => ({ ...dials, calm: false, restartMs: 1 }));
  const [first, second] = world.members;
  assert.ok(first !== undefined && second !== undefined);
  // The second node's process is killed, and leaves programs that no signal ends. Its next incarnation is a member, but
  // waits for a fence, and the fence device fails.
  world.devices.failing = true;
  second.agents.hasHungPrograms = true;
  second.processEnds(false, "killed");
  await passTime(world, world.nowMs + 10_000);
  const { life } = second;
  life?.input({ type: "shutdown" });
  await passTime(world, world.nowMs + 10_000);
  assert.equal(life?.ended, false);
  first.switchPower("off", "as a fault");
  world.devices.failing = false;
  await passTime(world, world.nowMs + 60_000);
  assert.equal(life?.ended, true);
  assert.deepEqual(world.violations, []);
});

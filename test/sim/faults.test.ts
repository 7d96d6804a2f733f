// Tests that the simulator repairs all its faults at the end of a run, and also powers on the nodes that the cluster
// fences afterwards. It damages no more stores than the cluster survives.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../runtime/sim/random.ts";
import { drawDials, NO_FAULTS } from "./dials.ts";
import { Faults } from "./faults.ts";
import { kernelLayer } from "./layers/kernel.ts";
import { Scenario } from "./scenario.ts";
import { Trace } from "./trace.ts";
import { World } from "./world.ts";

const NODES = 9;
/** A quarter of the time for which a run goes on after its faults are healed. */
const SOON_MS = 60_000;

test("nodes fenced after the faults are powered on again soon, even if that is all but one", async () => {
  // Operators are very slow, as they may be during the faults.
  const dials = { ...drawDials(new Random("repair"), NODES), powerOnMs: 1e9 };
  const world = new World(new Random("repair"), dials, kernelLayer, new Trace(() => undefined), {});
  const pass = async (ms: number): Promise<void> => {
    const untilMs = world.nowMs + ms;
    while (!world.queue.runUntil(untilMs, () => false)) await new Promise((resolve) => setImmediate(resolve));
  };
  const off = (): string[] => world.nodes.filter(({ power }) => power === "off").map(({ name }) => name);
  const faults = new Faults(world, new Random("faults"));
  faults.begin();
  await pass(1_000);
  assert.equal(off().length, NODES, "nobody has come yet");
  faults.heal();
  assert.deepEqual(off(), []);
  for (let time = 0; time < 2; time += 1) {
    await pass(1_000);
    for (const node of world.nodes.slice(1)) node.switchPower("off", "by a fence");
    await pass(SOON_MS);
    assert.deepEqual(off(), []);
  }
});

test("no store is lost until a restored node has been in a primary view", async () => {
  const setup = { backend: "datagrams", quorum: "majority", fencing: "power" } as const;
  const onlyLostStores = { faultWeights: { ...NO_FAULTS, "store-lost": 1 }, faultIntervalMs: 1_000 };
  const scenario = new Scenario({ seed: 0, nodes: 3, setup, turn: (dials) => ({ ...dials, ...onlyLostStores }) });
  const { world } = await scenario.found();
  const node = world.members[2] ?? assert.fail();
  const backup = node.life?.brain.stored ?? assert.fail();
  node.staysStopped = true;
  node.life?.input({ type: "shutdown" });
  await scenario.pass(SOON_MS, () => node.life === undefined);
  node.restore(backup);

  const faults = new Faults(world, new Random("faults"));
  faults.begin();
  await scenario.pass(5_000);
  assert.equal(faults.counts["store-lost"], 0);

  node.resume();
  await scenario.pass(SOON_MS, () => faults.counts["store-lost"] > 0);
  assert.equal(faults.counts["store-lost"], 1);
});

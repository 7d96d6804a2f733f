// Tests the fence race of two partitioned nodes: with working power switches, exactly one survives, and the other is powered off once.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../runtime/sim/random.ts";
import { type Dials, drawDials, workingDevice } from "./dials.ts";
import { allLayers } from "./layers/all.ts";
import { setupOfSeed } from "./setups.ts";
import { Trace } from "./trace.ts";
import { World } from "./world.ts";

const SPLITS = 100;
/** Until the cluster is founded and its services run. */
const FOUNDED_MS = 30_000;
/** Long enough for the fenced node to restart and fence the other, if it were to do so. */
const SPLIT_MS = 60_000;

/** The mean. Hardly any switch takes ten times as long, so the power is off within the head start. */
const SWITCHING_MS = 400;

/** Only timings are random, and the only fault is the network between the two nodes. */
function dialsOf(random: Random, seed: number): Dials {
  const dials = drawDials(random, 2, setupOfSeed(seed, { quorum: "twoNode", fencing: "power" }, 2));
  return {
    ...dials,
    // Nobody changes anything, or asks for a fence.
    changeIntervalMs: 1e9,
    operationIntervalMs: 1e9,
    network: { ...dials.network, lossRate: 0, lateRate: 0 },
    agents: { ...dials.agents, failRate: 0, hangRate: 0, lieRate: 0 },
    devices: { ...workingDevice(dials.devices), durationMs: random.between(20, SWITCHING_MS) },
  };
}

/** The names of the nodes that were powered off, in order. */
async function split(seed: number): Promise<{ readonly off: readonly string[]; readonly wrong: readonly string[] }> {
  const random = new Random(`split-${seed}`);
  const world = new World(random, dialsOf(random.fork("dials"), seed), allLayers, new Trace(() => undefined), {});
  const passUntil = async (untilMs: number): Promise<void> => {
    while (!world.queue.runUntil(untilMs, () => false)) await new Promise((resolve) => setImmediate(resolve));
  };
  if (world.rings !== undefined) world.rings.honest = true;
  for (const node of world.members) node.switchPower("on", "at the beginning");
  world.operators.begin();
  await passUntil(FOUNDED_MS + random.between(0, 1_000));
  assert.equal(world.counts.fences, 0, `seed ${seed}: nothing is wrong yet`);
  world.network.partition([[1], [2]]);
  const off: string[] = [];
  const { observe } = world;
  world.observe = (observation) => {
    if (observation.seen === "power" && observation.power === "off") off.push(observation.node.name);
    observe.call(world, observation);
  };
  await passUntil(world.nowMs + SPLIT_MS);
  return { off, wrong: world.violations.map(({ checker, text }) => `${checker}: ${text}`) };
}

test("of two partitioned nodes exactly one is powered off, and only once", async () => {
  for (let seed = 0; seed < SPLITS; seed += 1) {
    const { off, wrong } = await split(seed);
    assert.deepEqual(wrong, [], `seed ${seed}`);
    assert.equal(off.length, 1, `seed ${seed}: ${off.join(" and ") || "none"}`);
  }
});

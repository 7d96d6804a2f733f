// Tests the unfenced mode, in which a cluster runs without fencing: first scripted scenarios, then seeds with random
// faults. For more seeds, run `npm run sim -- --fencing none`.
//
// Tests write numbered values to a register, which is a cluster property. The value that a node ends up with shows
// whose configuration has won. `life` is the Systole process of a node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { element } from "../../runtime/kernel/cib/element.ts";
import type { ChangeOutcome } from "../../runtime/kernel/messages.ts";
import { Random } from "../../runtime/sim/random.ts";
import { REGISTER_PATH, readRegisters, registerElement, singleResources } from "./configuration.ts";
import { drawDials, reduced, withoutFaults } from "./dials.ts";
import { allLayers } from "./layers/all.ts";
import type { Observation } from "./observations.ts";
import { passTime, runSeed } from "./run.ts";
import { Trace } from "./trace.ts";
import { World } from "./world.ts";

const SETTLE_MS = 15_000;

/** A cluster whose services run. Only timings and constraints are random. */
async function running(seed: number, nodes: number) {
  const random = new Random(`unfenced-${seed}`);
  const drawn = drawDials(random.fork("dials"), nodes, {
    backend: "datagrams",
    quorum: "majority",
    fencing: "none",
  });
  // 1e9 ms means never: only the test changes the configuration, restarts a node or powers it on.
  const dials = { ...withoutFaults(reduced(drawn)), calm: false, changeIntervalMs: 1e9, operationIntervalMs: 1e9 };
  const world = new World(random, { ...dials, restartMs: 1e9, powerOnMs: 1e9 }, allLayers, new Trace(undefined), {});
  const seen: Observation[] = [];
  const { observe } = world;
  world.observe = (observation) => {
    seen.push(observation);
    observe.call(world, observation);
  };
  const settle = () => passTime(world, world.nowMs + SETTLE_MS);
  const node = (id: number) => world.nodes[id - 1] ?? assert.fail(`no node ${id}`);

  for (const member of world.members) member.switchPower("on", "at the beginning");
  world.operators.begin();
  await settle();

  const services = singleResources(dials);
  const hostsOf = (service: string) => world.members.filter((member) => member.state(service) === "running");
  return {
    world,
    seen,
    settle,
    node,
    /** The distinct numbers of nodes on which a service runs: [1] if each service runs exactly once. */
    copies: () => [...new Set(services.map((service) => hostsOf(service).length))],
    registers: () => world.members.map(({ life }) => life?.cib && readRegisters(life.cib)[0]),
    /** The nodes that have reported discarded changes. */
    discarders: () =>
      seen.flatMap((entry) =>
        entry.seen === "event" && entry.event.code === "changes-discarded" ? entry.node.name : [],
      ),
    /** Sets the register through node `id`. Returns the outcome, or the code of the refusal. */
    async write(id: number, value: number, options: { readonly acceptLoss?: true } = {}) {
      const edits = [{ edit: "put", parent: REGISTER_PATH, element: registerElement(0, value) } as const];
      node(id).life?.input({ type: "change", request: { id: `w${value}`, who: "test", why: "", edits, ...options } });
      await passTime(world, world.nowMs + 1_000);
      const answer = seen.findLast((entry) => entry.seen === "change-answered" && entry.requestId === `w${value}`);
      return answer?.seen === "change-answered" ? codeOf(answer.outcome) : undefined;
    },
  };
}

function codeOf(outcome: ChangeOutcome): string {
  return outcome.outcome === "refused" ? outcome.code : outcome.outcome;
}

test("a node takes over after a power cut, and starts alone after a blackout", async () => {
  const { world, node, settle, copies } = await running(0, 2);
  node(1).switchPower("off", "test");
  await settle();
  assert.deepEqual(copies(), [1]);

  node(2).switchPower("off", "test");
  node(1).switchPower("on", "test");
  await settle();
  assert.deepEqual(copies(), [1]);
  assert.deepEqual(world.violations, []);
});

test("each side of a partition runs the services, and afterwards one instance stays without a restart", async () => {
  for (let seed = 0; seed < 8; seed += 1) {
    const { world, seen, settle, copies } = await running(seed, 2 + (seed % 2));
    const heal = world.network.partition([[1], [2, 3]]);
    await settle();
    assert.deepEqual(copies(), [2], `seed ${seed}`);

    const before = seen.length;
    heal();
    await settle();
    assert.deepEqual(copies(), [1], `seed ${seed}`);
    // With three nodes, a service may move to the one that had no instance.
    const starts = seen
      .slice(before)
      .flatMap((entry) => (entry.seen === "agent-call" && entry.call.verb === "start" ? entry.resource : []));
    if (world.members.length === 2) assert.deepEqual(starts, [], `seed ${seed}`);
    assert.deepEqual(world.violations, []);
  }
});

test("a lone node changes the configuration only if loss is accepted, and its peer takes the change", async () => {
  const { node, settle, write, registers, discarders } = await running(0, 2);
  node(1).switchPower("off", "test");
  await settle();
  assert.equal(await write(2, 1), "no-quorum");
  assert.equal(await write(2, 2, { acceptLoss: true }), "done");

  node(1).switchPower("on", "test");
  await settle();
  assert.deepEqual(registers(), [2, 2]);
  assert.deepEqual(discarders(), []);
});

// `writers`: the nodes that write the values 1, 2, and so on. `winner`: the value that stays.
for (const { writers, winner, loser } of [
  { writers: [2, 1], winner: 2, loser: "n2" },
  { writers: [1, 2, 2], winner: 3, loser: "n1" },
]) {
  test(`of two lone nodes the one with more changes wins, then the lower id: ${writers}`, async () => {
    const { world, settle, write, registers, discarders } = await running(0, 2);
    const heal = world.network.partition([[1], [2]]);
    await settle();
    for (const [index, id] of writers.entries()) assert.equal(await write(id, index + 1, { acceptLoss: true }), "done");

    heal();
    await settle();
    assert.deepEqual(registers(), [winner, winner]);
    assert.deepEqual(discarders(), [loser]);
  });
}

test("after a clean stop the other node changes the configuration, and no lone node can override that", async () => {
  const { node, settle, write, registers, discarders } = await running(0, 2);
  node(1).life?.input({ type: "shutdown" });
  await settle();
  node(1).switchPower("off", "test");
  assert.equal(await write(2, 1), "done");

  node(2).switchPower("off", "test");
  node(1).switchPower("on", "test");
  await settle();
  for (const value of [2, 3, 4]) assert.equal(await write(1, value, { acceptLoss: true }), "done");

  node(2).switchPower("on", "test");
  await settle();
  assert.deepEqual(registers(), [1, 1]);
  assert.deepEqual(discarders(), ["n1"]);
});

test("a node that has started alone needs a recovery as well as a confirmation, and says so", async () => {
  const { node, settle, write } = await running(0, 2);
  for (const id of [1, 2]) node(id).switchPower("off", "test");
  node(1).switchPower("on", "test");
  await settle();
  assert.doesNotMatch(node(1).life?.standing?.reason ?? "", /cib recover/);

  node(1).life?.input({ type: "request", request: { id: "off", request: "fence-confirm", node: "n2", who: "test" } });
  await settle();
  assert.equal(await write(1, 1), "no-quorum");
  assert.match(node(1).life?.standing?.reason ?? "", /systole cib recover --accept-loss/);

  // The effect of `systole cib recover --accept-loss`.
  node(1).life?.input({ type: "start-override" });
  await settle();
  assert.equal(await write(1, 2), "done");
});

test("a lone node cannot vote itself into a primary view", async () => {
  const { world, node, seen, settle } = await running(0, 2);
  node(2).switchPower("off", "test");
  await settle();

  const pair = element("nvpair", { id: "systole-cluster-voters", name: "systole-voters", value: "1:1" });
  const parent = [...REGISTER_PATH.slice(0, -1), { name: "cluster_property_set", id: "systole-cluster" }];
  const edits = [{ edit: "put", parent, element: pair } as const];
  node(1).life?.input({ type: "change", request: { id: "votes", who: "test", why: "", edits, acceptLoss: true } });
  await passTime(world, world.nowMs + 1_000);
  const answer = seen.findLast((entry) => entry.seen === "change-answered");
  assert.equal(answer && codeOf(answer.outcome), "unfenced-mode");
});

test("its guarantees hold under all faults", async () => {
  for (let seed = 0; seed < 5; seed += 1) {
    const { violations } = await runSeed({
      seed,
      minutes: 1,
      small: true,
      layer: allLayers,
      setup: { fencing: "none" },
    });
    assert.deepEqual(violations, [], `npm run sim -- --quick --fencing none --seed ${seed} --trace`);
  }
});

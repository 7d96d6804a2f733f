// Tests the return of a node to a cluster that was recovered without it.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Computer } from "./computer.ts";
import { REGISTER_PATH, readRegisters, registerElement } from "./configuration.ts";
import { Scenario, type ScenarioOptions } from "./scenario.ts";

const SETTLE_MS = 40_000;

async function pair(setup: ScenarioOptions["setup"]) {
  const scenario = await new Scenario({
    seed: 0,
    setup: { backend: "datagrams", ...setup },
    turn: (dials) => ({ ...dials, restartMs: 1e9, powerOnMs: 1e9 }),
  }).found();
  const { world } = scenario;
  const [n1, n2] = world.members;
  assert.ok(n1 && n2);

  const discards: string[] = [];
  const done = new Set<string>();
  const { observe } = world;
  world.observe = (one) => {
    if (one.seen === "event" && one.event.code === "changes-discarded")
      discards.push(`${one.node.name}: ${one.event.text.match(/value-\d/g)}`);
    if (one.seen === "change-answered" && one.outcome.outcome === "done") done.add(one.requestId);
    observe.call(world, one);
  };

  const power = (node: Computer, state: "on" | "off") => {
    node.switchPower(state, "test");
    return scenario.pass(state === "on" ? SETTLE_MS : 1_000);
  };
  const confirm = (node: Computer, { name }: Computer) => {
    const request = { id: `off-${world.nowMs}`, request: "fence-confirm", node: name, who: "test" } as const;
    node.life?.input({ type: "request", request });
    return scenario.pass(5_000);
  };
  return {
    n1,
    n2,
    discards,
    power,
    registers: () => world.members.map(({ life }) => life?.cib && readRegisters(life.cib)[0]),
    async stop(node: Computer) {
      node.life?.input({ type: "shutdown" });
      await scenario.pass(SETTLE_MS);
      await power(node, "off");
    },
    /** Starts the node without its peer. */
    async recover(node: Computer, peer: Computer) {
      await power(node, "on");
      await confirm(node, peer);
      node.life?.input({ type: "start-override" });
      await scenario.pass(10_000);
    },
    async write(node: Computer, value: number) {
      const id = `value-${value}`;
      const edits = [{ edit: "put", parent: REGISTER_PATH, element: registerElement(0, value) } as const];
      node.life?.input({ type: "change", request: { id, who: "test", why: id, edits } });
      await scenario.pass(2_000);
      assert.ok(done.has(id), `${id}: ${node.life?.standing?.reason}`);
    },
  };
}

const SETUPS: readonly ScenarioOptions["setup"][] = [
  { quorum: "twoNode", fencing: "power" },
  { quorum: "arbiter", fencing: "power" },
  { quorum: "majority", fencing: "none" },
];

for (const setup of SETUPS) {
  test(`changes after a recovery win, and the node that returns names what it loses: ${setup.quorum}`, async () => {
    const { n1, n2, stop, write, power, recover, registers, discards } = await pair(setup);
    await write(n1, 1);
    await stop(n1);
    for (const value of [2, 3, 4]) await write(n2, value);
    await power(n2, "off");

    await recover(n1, n2);
    await write(n1, 5);
    await power(n2, "on");

    assert.deepEqual(registers(), [5, 5]);
    assert.deepEqual(discards, ["n2: value-2,value-3,value-4"]);
  });
}

test("a node that is only behind a recovery loses nothing", async () => {
  const { n1, n2, write, power, recover, registers, discards } = await pair({ quorum: "majority", fencing: "none" });
  await write(n1, 1);
  await power(n1, "off");
  await power(n2, "off");

  await recover(n1, n2);
  await write(n1, 2);
  await power(n2, "on");

  assert.deepEqual([registers(), discards], [[2, 2], []]);
});

test("if both nodes were recovered, the loser names what it loses", async () => {
  const { n1, n2, write, power, recover, registers, discards } = await pair({ quorum: "majority", fencing: "none" });
  await power(n1, "off");
  await power(n2, "off");

  await recover(n1, n2);
  await write(n1, 1);
  await power(n1, "off");
  await recover(n2, n1);
  await write(n2, 2);
  await power(n1, "on");

  assert.deepEqual([registers(), discards], [[2, 2], ["n1: value-1"]]);
});

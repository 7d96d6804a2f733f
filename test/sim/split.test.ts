// Tests even splits: the side that runs the services survives, and two nodes never power each other off.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Scenario, type ScenarioOptions } from "./scenario.ts";

/** Long enough for the fenced node to restart and fence the other, if it were to do so. */
const SPLIT_MS = 45_000;
/** Long enough for the services to move, and for the head start in a fence race to pass to their node. */
const SETTLED_MS = 20_000;

const TWO_NODES = { quorum: "twoNode", fencing: "power" } as const;

const SIDES: readonly (Omit<ScenarioOptions, "seed"> & { readonly what: string; readonly seeds: number })[] = [
  { what: "in a fence race", setup: TWO_NODES, seeds: 8 },
  { what: "with Corosync's two_node", setup: { quorum: "engineTwoNode", fencing: "power" }, seeds: 4 },
  { what: "with an arbiter", setup: { quorum: "arbiter" }, seeds: 8 },
  { what: "of four nodes with an arbiter", setup: { quorum: "arbiter" }, nodes: 4, seeds: 2 },
];

for (const { what, seeds, ...options } of SIDES) {
  test(`the side that runs the services survives a split ${what}, and stops none of them`, async () => {
    for (let seed = 0; seed < seeds; seed += 1) {
      const scenario = await new Scenario({ ...options, seed }).found();
      const [active, idle] = scenario.halves();
      await scenario.standby(idle);
      await scenario.pass(SETTLED_MS);
      assert.ok(scenario.runsAllOn(active), scenario.name);

      scenario.partition(active, idle);
      await scenario.pass(SPLIT_MS, () => !scenario.runsAllOn(active));

      assert.ok(scenario.runsAllOn(active), scenario.name);
      assert.ok(
        active.every(({ life }) => life?.standing?.primary === true),
        scenario.name,
      );
      scenario.assertNoViolation();
    }
  });
}

test("exactly one of two nodes is powered off, and only once, also while services move", async () => {
  for (let seed = 0; seed < 40; seed += 1) {
    const scenario = await new Scenario({ seed, setup: TWO_NODES }).found();
    const [active, idle] = scenario.halves();
    await scenario.standby(idle);
    await scenario.pass(scenario.random.between(0, 12_000));

    scenario.partition(active, idle);
    await scenario.pass(SPLIT_MS);

    assert.equal(scenario.poweredOff.length, 1, scenario.name);
    scenario.assertNoViolation();
  }
});

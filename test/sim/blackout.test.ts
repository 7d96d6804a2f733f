// Tests which nodes resume without an operator after all have lost power, and which must not.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Computer } from "./computer.ts";
import { isPrimary } from "./operations/script.ts";
import { Scenario, type ScenarioOptions } from "./scenario.ts";

/** Covers a boot, dc-deadtime, the longest backoff of a fence, and a watchdog's timeout. */
const RESUME_MS = 120_000;

type Site = Omit<ScenarioOptions, "seed">;

const TWO_NODE_SITES: readonly Site[] = [
  { setup: { quorum: "twoNode", fencing: "power" } },
  { setup: { quorum: "twoNode", fencing: "sharedDisk" } },
  { setup: { quorum: "twoNode", fencing: "storage" } },
  { setup: { quorum: "engineTwoNode", fencing: "power" } },
];
const ARBITER_SITES: readonly Site[] = [
  { setup: { quorum: "arbiter", fencing: "watchdog" } },
  { setup: { quorum: "arbiter", fencing: "power" } },
  { setup: { quorum: "arbiter", fencing: "watchdog" }, nodes: 4 },
];

/** Yields `seeds` running clusters for each site, each with a different seed. */
async function* scenariosOf(sites: readonly Site[], seeds: number): AsyncGenerator<Scenario> {
  for (const [at, site] of sites.entries()) {
    for (let seed = at * seeds; seed < (at + 1) * seeds; seed += 1) yield new Scenario({ ...site, seed }).found();
  }
}

function switchPower(nodes: readonly Computer[], power: "on" | "off"): void {
  for (const node of nodes) node.switchPower(power, "in a blackout");
}

/** One half dies, and the other runs everything until it loses power, too. The halves stay partitioned. */
async function outlive(scenario: Scenario) {
  const [survivors, lost] = scenario.halves();
  switchPower(lost, "off");
  const repair = scenario.partition(survivors, lost);
  await scenario.pass(RESUME_MS, () => scenario.runsAllOn(survivors) && survivors.every(isPrimary));
  await scenario.pass(20_000);
  assert.ok(scenario.runsAllOn(survivors), `${scenario.name}: no failover`);

  switchPower([...survivors, ...lost], "off");
  await scenario.pass(10_000);
  return { survivors, lost, repair };
}

test("the last survivor resumes, although its peer is cut off, fencing fails at first, and the power fails again", async () => {
  for await (const scenario of scenariosOf([...TWO_NODE_SITES, ...ARBITER_SITES], 2)) {
    const { world, random, name } = scenario;
    const { survivors, lost, repair } = await outlive(scenario);

    // The power returns, and fails again at a random moment. When it is back, the fence devices fail.
    switchPower(random.chance(0.5) ? survivors : world.members, "on");
    await scenario.pass(random.between(0, 45_000));
    switchPower(survivors, "off");
    world.devices.failing = true;
    switchPower(survivors, "on");
    const before = scenario.poweredOff.length;
    await scenario.pass(50_000);
    const needsDevice = world.dials.setup.fencing !== "watchdog";
    if (needsDevice) assert.ok(!scenario.runsAllOn(survivors), `${name}: resumed without a fence`);

    world.devices.failing = false;
    await scenario.pass(RESUME_MS, () => scenario.runsAllOn(survivors));
    assert.ok(scenario.runsAllOn(survivors), `${name}: ${survivors[0]?.life?.standing?.reason}`);

    // A peer that was rebooted stays cut off, and must neither fence nor be fenced again.
    await scenario.pass(60_000);
    const cuts = scenario.poweredOff.slice(before);
    assert.ok(cuts.length <= lost.length && cuts.every((node) => lost.includes(node)), `${name}: a fence loop`);

    repair();
    for (const node of lost) node.reboot("by an operator");
    await scenario.pass(RESUME_MS, () => world.members.every(isPrimary));
    assert.ok(world.members.every(isPrimary), `${name}: the peer does not rejoin`);
    scenario.assertNoViolation();
  }
});

test("the side that went down first never starts alone, and fences nobody", async () => {
  for await (const scenario of scenariosOf([...TWO_NODE_SITES, ...ARBITER_SITES], 1)) {
    const { lost } = await outlive(scenario);

    switchPower(lost, "on");
    await scenario.pass(RESUME_MS);

    for (const node of lost) {
      const { quorate, advisesRecovery } = node.life?.standing ?? {};
      assert.deepEqual([quorate, advisesRecovery, node.active()], [false, true, []], scenario.name);
    }
    scenario.assertNoViolation();
  }
});

test("when all lose power together, one side resumes alone only with an arbiter", async () => {
  for await (const scenario of scenariosOf([...TWO_NODE_SITES, ...ARBITER_SITES], 1)) {
    const [returning] = scenario.halves();
    switchPower(scenario.world.members, "off");

    switchPower(returning, "on");
    await scenario.pass(RESUME_MS, () => scenario.runsAllOn(returning));

    assert.equal(scenario.runsAllOn(returning), scenario.world.arbiter !== undefined, scenario.name);
    scenario.assertNoViolation();
  }
});

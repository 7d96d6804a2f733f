// Tests the failover when only one of the survivors can use the fence device.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Scenario } from "./scenario.ts";

/** The kind of fencing, and how the coordinator's calls of the device fail. */
const CASES = [
  ["power", "timeout"],
  ["storage", "error"],
  ["sharedDisk", "error"],
] as const;

for (const [fencing, failure] of CASES) {
  test(`another node fences when each call of the coordinator ends in ${failure}: ${fencing}`, async () => {
    const setup = { backend: "datagrams", quorum: "majority", fencing } as const;
    const scenario = await new Scenario({ seed: 0, nodes: 3, setup }).found();
    const { members, devices, slots } = scenario.world;
    const coordinator = members.find(({ id, life }) => life?.standing?.coordinator === id);
    const others = members.filter((node) => node !== coordinator);
    // The target must run a service, so that a failover is needed.
    const target = others.find((node) => !scenario.runsAllOn(members.filter((member) => member !== node)));
    assert.ok(coordinator && target);

    const survivors = members.filter((node) => node !== target);
    devices.unreachableFrom.set(coordinator, failure);
    slots?.cutPath(coordinator.name);
    scenario.partition([target], survivors);
    await scenario.pass(120_000, () => scenario.runsAllOn(survivors));

    assert.ok(scenario.runsAllOn(survivors));
    scenario.assertNoViolation();
  });
}

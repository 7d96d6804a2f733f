// Tests changes of the membership under faults: new addresses, replaced machines, a pair that grows and shrinks, and
// changes of the quorum mode.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../runtime/sim/random.ts";
import { type Dials, NO_FAULTS, NO_OPERATIONS, type OperationKind, withModeChanges } from "./dials.ts";
import { allLayers } from "./layers/all.ts";
import { runSeed } from "./run.ts";
import { PLAIN_SETUP, type Setup } from "./setups.ts";

const SEEDS = Number(process.env["SYSTOLE_MEMBER_SEEDS"] ?? 1);
const FAULTS = { ...NO_FAULTS, partition: 2, crash: 1, "crash-at-effect": 2, "power-loss": 1, "crash-all": 1 };

/** Runs clusters whose operators do only these kinds of operation. Each kind must complete at least once. */
async function simulate(quorum: Setup["quorum"], kinds: readonly OperationKind[]): Promise<void> {
  const turn = ({ votesIntervalMs: _, ...dials }: Dials): Dials => ({
    ...(kinds.includes("mode-change") ? withModeChanges(dials, new Random("modes")) : dials),
    // The arbiter must not lose its data: with a replaced machine, two of three stores would be lost. recovery.test.ts
    // has that case.
    ...(dials.arbiter && kinds.includes("member-replace") && { arbiter: { ...dials.arbiter, forgetRate: 0 } }),
    faultIntervalMs: 40_000,
    faultWeights: FAULTS,
    operationIntervalMs: 6_000,
    operationWeights: { ...NO_OPERATIONS, ...Object.fromEntries(kinds.map((kind) => [kind, 1])) },
  });
  const completed = new Set<OperationKind>();

  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const options = { seed, minutes: 2, layer: allLayers, small: true, ordinary: true, turn };
    const { violations, operations } = await runSeed({ ...options, setup: { ...PLAIN_SETUP, quorum } });
    assert.deepEqual(violations, [], `seed ${seed}`);
    for (const kind of kinds) if (operations[kind] > 0) completed.add(kind);
  }
  assert.deepEqual(completed, new Set(kinds));
}

for (const quorum of ["twoNode", "arbiter", "majority"] as const)
  test(`addresses change and machines are replaced, with ${quorum}`, () =>
    simulate(quorum, ["member-address", "member-replace"]));

test("a pair grows and shrinks", () => simulate("twoNode", ["member-add", "member-remove"]));

for (const quorum of ["twoNode", "autoTieBreaker"] as const)
  test(`the quorum mode changes, beginning with ${quorum}`, () => simulate(quorum, ["mode-change"]));

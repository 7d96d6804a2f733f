// Seeds draw every combination of backend, quorum mode and fencing kind that the product accepts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../runtime/sim/random.ts";
import { drawDials } from "./dials.ts";
import {
  BACKENDS,
  FENCING_KINDS,
  fitsSize,
  matches,
  QUORUM_MODES,
  REFUSED,
  SETUPS,
  setupName,
  setupOfSeed,
  smallestSize,
} from "./setups.ts";

test("any run of as many seeds as there are setups draws each combination that is not refused", () => {
  const accepted = BACKENDS.flatMap((backend) =>
    QUORUM_MODES.flatMap((quorum) => FENCING_KINDS.map((fencing) => ({ backend, quorum, fencing }))),
  ).filter((setup) => !REFUSED.some((refused) => matches(setup, refused)));
  for (const first of [0, 17, 123_456_789]) {
    const drawn = SETUPS.map((_, index) => setupName(setupOfSeed(first + index, {}, undefined)));
    assert.deepEqual(drawn.sort(), accepted.map(setupName).sort());
  }
});

test("the simulation of a setup has its parts, and a size that suits its quorum mode", () => {
  for (const setup of SETUPS) {
    assert.ok(fitsSize(setup, smallestSize(setup)));
    for (let seed = 0; seed < 20; seed += 1) {
      const { nodes, rings, arbiter } = drawDials(new Random(`${seed}`), undefined, setup);
      assert.ok(fitsSize(setup, nodes), `${setupName(setup)} with ${nodes} nodes`);
      assert.equal(rings !== undefined, setup.backend === "engine");
      assert.equal(arbiter !== undefined, setup.quorum === "arbiter");
      assert.equal((rings?.votes?.device ?? 0) > 0, setup.quorum === "quorumDevice");
    }
  }
});

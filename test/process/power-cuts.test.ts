// Runs a sample of `npm run soak -- power-cuts`: real nodes start on stores left by simulated power cuts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PROGRAM } from "../lab/cluster.ts";
import { cutsOf, powerCuts } from "../soak/power-cuts.ts";

const SAMPLE = 6;

test("a node starts after a power cut, and has every acknowledged change", async () => {
  const { cuts, problems, acknowledged } = await powerCuts({
    cuts: SAMPLE,
    firstSeed: 7,
    together: 2,
    program: PROGRAM,
  });
  assert.deepEqual(problems, []);
  assert.equal(cuts, SAMPLE);
  assert.ok(acknowledged > SAMPLE, `${acknowledged} acknowledged changes`);
});

test("the disk images are distinct and cover every kind", async () => {
  const cuts = await cutsOf(3);
  assert.equal(new Set(cuts.map((cut) => cut.kind)).size, 5);
  assert.ok(cuts.length > 30, `${cuts.length}`);
});
